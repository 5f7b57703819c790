"""An installed package brings a detector, an adversary and a traffic source of its own."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.commands.program import Program
from tests.support.docs.pages import ROOT, links_of

EXAMPLE = Path(__file__).parent / "example_package"
SMALL = (
    "experiment.replicates=1", "simulation.nodes=10", "checkpoint.every=4",
    "orchestrator=none", "tracking=off", "output.plots=false",
)  # fmt: skip
OWN = ("traffic=bursts", "traffic.every=3", "adversary=saboteur", "detector=distance")


@pytest.fixture
def package(tmp_path: Path) -> Path:
    """Return the example package, installed by pip into a folder of this test."""
    folder = tmp_path / "site"
    offline = ("--quiet", "--no-index", "--no-deps", "--no-build-isolation")
    install = [sys.executable, "-m", "pip", "install", *offline, "--target", folder, EXAMPLE]
    subprocess.run(install, check=True)
    return folder / "quorumlab_example"


@pytest.fixture
def environment(package: Path) -> dict[str, str]:
    paths = [str(package.parent), os.environ.get("PYTHONPATH", "")]
    return {"PYTHONPATH": os.pathsep.join(filter(None, paths)), "PYTHONDONTWRITEBYTECODE": "1"}


@pytest.fixture
def program(tmp_path: Path, environment: dict[str, str]) -> Iterator[Program]:
    made = Program(tmp_path, environment)
    yield made
    made.stop_all()


def change(file: Path, old: str, new: str) -> None:
    text = file.read_text()
    assert old in text
    file.write_text(text.replace(old, new))


def run(program: Program, name: str, *overrides: str) -> Any:
    """Run an experiment of one run, and return that."""
    done = program.run("run", *SMALL, *OWN, f"experiment.name={name}", *overrides)
    assert done.returncode == 0, done.stderr
    summary = program.workspace / "experiments" / name / "summary.json"
    (found,) = json.loads(summary.read_text())["runs"]
    return found


@pytest.mark.nightly
def test_own_kinds_run_everywhere_and_changed_code_makes_new_runs(program: Program, package: Path):
    first = run(program, "one", "executor=inline", "simulation.steps=4")
    resumed = run(
        program, "one", "executor=ray_local", "executor.min_nodes=1", "simulation.steps=8"
    )
    assert resumed["run_id"] == first["run_id"]
    assert resumed["resumed_from_step"] == 4
    change(package / "detector.py", ".max(axis=2)", ".mean(axis=2)")
    changed = run(program, "two", "executor=inline", "simulation.steps=8")
    assert changed["run_id"] != first["run_id"]
    shutil.rmtree(package.parent)
    assert program.run("verify").returncode == 0, "a ledger outlives the package of its runs"


def test_guide_shows_or_links_each_file_of_the_package():
    page = ROOT / "docs" / "built-in" / "plugins.md"
    linked = {(page.parent / link).resolve() for link in links_of(page)}
    files = {*EXAMPLE.glob("*.toml"), *EXAMPLE.glob("*/[!_]*.py")} - linked
    assert [file.name for file in files if file.read_text() not in page.read_text()] == []
