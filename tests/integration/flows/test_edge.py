"""The profile `edge` gives the same results without any service, in little memory and at low priority."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from quorumlab import load
from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.runs.planning.plan import plan_runs
from quorumlab.sim_core.runs.simulate import simulate
from quorumlab.tasks.monitoring.sampling import read_resources

OVERRIDES = (
    "profile=edge",
    "experiment.name=small",
    "simulation.steps=20",
    "experiment.replicates=2",
)
MAX_MB = 512
HEAVY = {"prefect", "ray", "mlflow", "great_expectations", "mesa", "pandas", "altair"}
COMMAND = (
    "import atexit; atexit.register(report); from quorumlab.flows.cli.main import main; main()"
)
REPORT = """
import json, os, sys
def report():
    print(os.nice(0), file=sys.stderr)
    print(json.dumps(sorted({name.partition(".")[0] for name in sys.modules})), file=sys.stderr)
"""


def packages_of(folder: Path, code: str, *argv: str) -> tuple[int, set[str]]:
    """Run a program in a process of its own; return its priority and the packages that it has imported."""
    program = [sys.executable, "-c", REPORT + code, *argv]
    done = subprocess.run(program, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    nice, packages = done.stderr.splitlines()[-2:]
    return int(nice), set(json.loads(packages))


@pytest.mark.nightly
def test_edge_reaches_the_same_heads_without_any_service(tmp_path: Path) -> None:
    nice, packages = packages_of(tmp_path, COMMAND, "run", *OVERRIDES)
    assert nice >= 10
    assert not packages & HEAVY
    samples = read_resources(tmp_path / "workspace" / "experiments" / "small")
    assert samples["process_tree_rss_megabytes"].max() < MAX_MB
    found = load("small", workspace=tmp_path / "workspace")
    plan = plan_runs(*compose_experiment(OVERRIDES))
    expected = {run.spec.run_key: list(simulate(run.spec))[-1].head.hex() for run in plan.runs}
    assert dict(zip(found.runs["run_id"], found.runs["ledger_head"], strict=True)) == expected


def test_import_of_the_package_imports_no_large_library(tmp_path: Path) -> None:
    _, packages = packages_of(tmp_path, "import quorumlab; report()")
    assert not packages & {*HEAVY, "numpy", "hydra"}
