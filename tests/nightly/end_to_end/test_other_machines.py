"""Situations on other people's machines: what a command inherits has no influence on its experiment."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest

from tests.support.commands.program import COMMAND, Program, ray_workers

TINY = (
    "experiment.name=tiny", "simulation.nodes=8", "simulation.steps=10", "experiment.replicates=2",
    "executor=inline", "output.tables=false",
)  # fmt: skip
ALONE = ("orchestrator=none", "tracking=off", "output.plots=false")
FOLDER = "José's R&D #2 (neu), a=b"
INHERITED = {
    "HTTP_PROXY": "http://127.0.0.1:9",
    "HTTPS_PROXY": "http://127.0.0.1:9",
    "ALL_PROXY": "socks5://127.0.0.1:9",
    "no_proxy": "",
    "NO_PROXY": "",
    "PYTHONIOENCODING": "ascii",
    "MPLBACKEND": "module://backend_of_a_notebook",
}
HIDING = ("flows", "tasks", "timeit", "unittest")
"""Modules of this program and of libraries that files in the current folder have the names of."""
ENDS_SECONDS = 100
NOTEBOOK = """
import sys, ray
from quorumlab import run
from quorumlab.tasks.executors.ray.quiet_ray import quiet_ray
with quiet_ray():
    ray.init(num_cpus=1, include_dashboard=False, log_to_driver=False, object_store_memory=80_000_000)
mine = ray.put("mine")
done = run(*sys.argv[2:], workspace=sys.argv[1], quiet=True)
assert done.state == "finished"
assert ray.get(mine) == "mine"
"""


@pytest.fixture
def program(tmp_path: Path) -> Iterator[Program]:
    """Return the program in a folder with files that must not be imported."""
    for name in HIDING:
        (tmp_path / f"{name}.py").write_text(f"raise ImportError('{name}.py of the user')")
    for name in ("flows", "tasks"):
        (package := tmp_path / "library" / name).mkdir(parents=True)
        (package / "__init__.py").write_text(f"raise ImportError('{name} of the user')")
    made = Program(tmp_path, {"PYTHONPATH": f"{package.parent}:{os.environ['PYTHONPATH']}"})
    yield made
    made.stop_all()


def test_inherited_settings_have_no_influence(program: Program, prefect_api: str) -> None:
    program.folder /= FOLDER
    program.folder.mkdir()
    program.environment |= INHERITED | {"PREFECT_API_URL": prefect_api.removesuffix("api")}
    done = program.run("run", *TINY)
    assert done.returncode == 0, done.stderr
    assert done.stdout.isascii()
    assert program.summary()["state"] == "finished"
    assert (program.workspace / "experiments" / "tiny" / "plots" / "outcomes.png").is_file()
    assert (program.workspace / "mlflow.db").is_file()
    program.environment["TMPDIR"] = str(program.folder)  # too long for Ray's sockets
    examined = program.run("doctor")
    assert examined.returncode == 0, examined.stdout
    assert prefect_api in examined.stdout


@pytest.mark.parametrize("output", [">&-", ">/dev/full", "| head -n 1"])
def test_an_experiment_finishes_if_its_output_is_lost(program: Program, output: str) -> None:
    arguments = [str(COMMAND), "run", *TINY, *ALONE, f"workspace={program.workspace}"]
    done = subprocess.run(
        ["bash", "-c", f'set -o pipefail; "$@" {output}', "bash", *arguments],
        cwd=program.folder, capture_output=True, text=True, timeout=ENDS_SECONDS, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr
    assert "Traceback" not in done.stderr
    assert program.summary()["state"] == "finished"


def test_the_ray_of_a_notebook_is_used_and_left_alone(program: Program) -> None:
    arguments = [*TINY, *ALONE, "validation=off", "executor=ray_local", "executor.min_nodes=1"]
    done = subprocess.run(
        [sys.executable, "-P", "-c", NOTEBOOK, str(program.workspace), *arguments],
        env=os.environ | {"RAY_AUTH_MODE": "disabled"},
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(
    ("executor", "number"),
    [
        ("inline", signal.SIGUSR1),
        ("inline", signal.SIGUSR2),
        ("processes", signal.SIGHUP),
        ("ray_local", signal.SIGTERM),
    ],
)
def test_one_signal_ends_long_runs_at_once(
    program: Program, executor: str, number: signal.Signals
) -> None:
    long = ("simulation.steps=100000", "checkpoint.every=100000", "limits.max_seconds=100000")
    where = (f"executor={executor}", "executor.min_nodes=1", "executor.num_cpus=1")
    process = program.start("run", *TINY, *ALONE, *long, *where)

    def is_at_work() -> bool:
        if executor == "ray_local":  # whose workers take some seconds to import libraries
            return any(worker.cpu_times().user > 5 for worker in ray_workers(process))
        return bool(program.query("SELECT 1 FROM run WHERE claimed_at IS NOT NULL"))

    program.wait_for(process, is_at_work)
    family = psutil.Process(process.pid).children(recursive=True)
    if executor == "ray_local":  # any other address may change, as with a VPN
        assert "--node_ip_address=127.0.0.1" in ray_workers(process)[0].parent().cmdline()
    process.send_signal(number)
    _, errors = process.communicate(timeout=ENDS_SECONDS)
    assert process.returncode == 130, errors
    _, alive = psutil.wait_procs(family, timeout=ENDS_SECONDS)
    assert alive == []
    assert program.query("SELECT state FROM experiment") == [("interrupted",)]
    assert program.query("SELECT DISTINCT state, tries FROM run") == [("planned", 0)]


def test_a_second_ctrl_c_does_not_wait(program: Program) -> None:
    """The first one waits for a transaction, which stands still."""
    small = ("checkpoint.every=2", "ledger.segments_at_once=1", "executor=processes")
    program.environment["QUORUMLAB_FAULT"] = "commit.begin:2:hang"
    process = program.start("run", *TINY, *ALONE, *small)
    program.wait_for(process, lambda: bool(program.query("SELECT 1 FROM run WHERE steps > 0")))
    family = psutil.Process(process.pid).children(recursive=True)
    process.send_signal(signal.SIGINT)
    program.wait_for(process, lambda: ignores(process.pid, signal.SIGTERM))
    process.send_signal(signal.SIGINT)
    _, errors = process.communicate(timeout=ENDS_SECONDS)
    assert process.returncode == 130, errors
    assert psutil.wait_procs(family, timeout=ENDS_SECONDS)[1] == []
    del program.environment["QUORUMLAB_FAULT"]
    assert program.run("run", *TINY, *ALONE, *small).returncode == 0


def ignores(pid: int, number: signal.Signals) -> bool:
    """Return whether a process ignores a signal."""
    status = Path(f"/proc/{pid}/status").read_text()
    mask = int(status.partition("SigIgn:")[2].split()[0], 16)
    return bool(mask >> (number - 1) & 1)
