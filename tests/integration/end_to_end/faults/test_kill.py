"""Kill -9 of a worker in a step, and of the command while it publishes its results."""

from __future__ import annotations

import signal
from pathlib import Path

import pytest

from tests.support.commands.program import Program
from tests.support.faults.experiment import command, end_with, expected_heads, heads, published

PLAIN = ("orchestrator=none", "output.plots=false", "output.tables=false")


def test_killed_experiment_is_published_once(tmp_path: Path) -> None:
    program = Program(tmp_path)
    once = tmp_path / "once"
    code, _ = end_with(program, f"step:37:kill:{once},publish.created:1:kill", *PLAIN)
    assert code == -signal.SIGKILL
    assert once.exists()
    assert heads(program) == expected_heads()
    again = program.run(*command(program, *PLAIN))
    assert again.returncode == 0, again.stderr
    assert program.summary()["counts"]["reused"] == 2
    runs = published(program.workspace / "mlflow.db")
    assert len(runs) == 2  # the experiment and its point
    assert {status for status, *_ in runs.values()} == {"FINISHED"}


@pytest.mark.nightly
@pytest.mark.parametrize(("executor", "n_deaths"), [("processes", 0), ("inline", 2)])
def test_run_that_kills_its_process_fails_alone(
    tmp_path: Path, executor: str, n_deaths: int
) -> None:
    """It is found among the replicates that advance with it, also where the driver dies with it."""
    program = Program(tmp_path)
    options = ("tracking=off", "experiment.replicates=6", "limits.attempts=1")
    for expected in [-signal.SIGKILL] * n_deaths + [1]:
        code, errors = end_with(
            program, "segment.3:1:kill", *PLAIN, *options, f"executor={executor}"
        )
        assert code == expected, errors
    states = {run["replicate"]: run["state"] for run in program.summary()["runs"]}
    assert states == dict.fromkeys(range(6), "finished") | {3: "failed"}
