"""The program dies, stops or runs out of disk at each named point; the same command finishes it."""

from __future__ import annotations

import signal
from pathlib import Path
from typing import Any

import pytest

from tests.support.commands.program import Program, is_stopped
from tests.support.faults.experiment import (
    assert_nothing_torn,
    assert_undisturbed,
    command,
    end_with,
    expected_heads,
    heads,
    resume,
    start_with,
)

pytestmark = pytest.mark.timeout(1_200)
DRIVER_DIES = [
    "checkpoint.write:3",
    "checkpoint.rename:3",
    "commit.after:3",
    "write.begin:1",
    "write.file:6",
    "commit.rows:3",
    "publish.begin:1",
    "publish.created:1",
    "publish.logged:1",
    "validate.begin:1",
    "validate.end:1",
]


@pytest.mark.parametrize("point", DRIVER_DIES)
def test_driver_that_is_killed_goes_on(
    program: Program, undisturbed: dict[str, Any], point: str
) -> None:
    assert end_with(program, f"{point}:kill")[0] == -signal.SIGKILL
    assert_nothing_torn(program)
    resume(program, undisturbed)


def test_driver_that_is_killed_again_and_again_goes_on(
    program: Program, undisturbed: dict[str, Any]
) -> None:
    """Deaths before the first commit do not count as failures of a run."""
    for point in ("commit.rows:1", "commit.begin:1", "checkpoint.rename:1", "commit.rows:3"):
        assert end_with(program, f"{point}:kill")[0] == -signal.SIGKILL
    resume(program, undisturbed)


def test_plots_that_were_not_uploaded_are_uploaded_by_the_next_start(program: Program) -> None:
    """MLflow has the runs, but not the files that a later command makes."""
    without_files = program.run(*command(program, "output.plots=false", "output.tables=false"))
    assert without_files.returncode == 0, without_files.stderr
    assert end_with(program, "publish.logged:1:kill")[0] == -signal.SIGKILL
    again = program.run(*command(program))
    assert again.returncode == 0, again.stdout + again.stderr
    folder = program.workspace / "experiments" / "matrix"
    made = {
        path.name for ending in ("png", "parquet", "csv") for path in folder.rglob(f"*.{ending}")
    }
    assert made
    assert made <= {path.name for path in (program.workspace / "mlartifacts").rglob("*")}


@pytest.mark.parametrize("call", [7, 37])
def test_worker_that_is_killed_in_a_step_costs_nothing(
    program: Program, undisturbed: dict[str, Any], tmp_path: Path, call: int
) -> None:
    """The same command continues from the last checkpoint."""
    once = tmp_path / "once"
    code, errors = end_with(program, f"step:{call}:kill:{once}")
    assert code == 0, errors
    assert once.exists()
    assert_undisturbed(program, undisturbed)


def test_run_that_always_dies_fails_alone(program: Program, undisturbed: dict[str, Any]) -> None:
    """It fails after three attempts, and the other run finishes."""
    code, errors = end_with(program, "segment.0:1:kill")
    assert code == 1, errors
    states = {run["replicate"]: run["state"] for run in program.summary()["runs"]}
    assert states == {0: "failed", 1: "finished"}
    resume(program, undisturbed)


@pytest.mark.parametrize(
    ("point", "action"), [("checkpoint.write", "full"), ("checkpoint.rename", "broken")]
)
def test_disk_that_fails_interrupts_the_experiment(
    program: Program, undisturbed: dict[str, Any], point: str, action: str
) -> None:
    code, errors = end_with(program, f"{point}:4:{action}")
    assert code == 1, errors
    assert "Traceback" not in errors
    assert program.query("SELECT state FROM experiment") == [("interrupted",)]
    resume(program, undisturbed)


def test_damaged_checkpoint_is_refused_and_the_one_before_used(program: Program) -> None:
    """A longer run starts ten steps earlier and reaches the same head."""
    assert program.run(*command(program)).returncode == 0
    query = "SELECT run_key, name FROM checkpointfile JOIN run ON run.id = run WHERE step = 60"
    damaged, name = min(program.query(query))
    path = program.workspace / "checkpoints" / name
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)
    longer = program.run(*command(program, "simulation.steps=80"))
    assert longer.returncode == 0, longer.stderr
    resumed = {run["run_id"]: run["resumed_from_step"] for run in program.summary()["runs"]}
    assert resumed.pop(damaged) == 50
    assert set(resumed.values()) == {60}
    assert heads(program) == expected_heads("simulation.steps=80")


def test_stopped_driver_that_wakes_up_changes_nothing(
    program: Program, undisturbed: dict[str, Any]
) -> None:
    """Its lock is lost, so another command has finished the experiment in the meantime."""
    first = start_with(program, "checkpoint.write:3:stop")
    program.wait_for(first, lambda: is_stopped(first))
    if (program.workspace / "ledger.db").exists():
        (program.workspace / "drivers/matrix.turn").unlink()
    else:
        assert program.query(
            "SELECT pg_terminate_backend(pid) FROM pg_locks JOIN pg_database AS d ON d.oid = database "
            "WHERE locktype = 'advisory' AND datname = current_database()"
        )
    second = program.run(*command(program))
    assert second.returncode == 0, second.stderr
    first.send_signal(signal.SIGCONT)
    _, errors = first.communicate(timeout=1_000)
    assert first.returncode == 130, errors
    assert_undisturbed(program, undisturbed)


def test_same_experiment_twice_at_once_has_one_owner_per_run(
    program: Program, undisturbed: dict[str, Any]
) -> None:
    both = [program.start(*command(program)) for _ in range(2)]
    for process in both:
        _, errors = process.communicate(timeout=1_000)
        assert process.returncode == 0, errors
    assert_undisturbed(program, undisturbed)
