"""Ctrl-C and SIGTERM end an experiment with exit code 130; the same command finishes it."""

from __future__ import annotations

import signal
from pathlib import Path

import psutil

from tests.support.commands.program import Program, is_stopped
from tests.support.faults.experiment import command, start_with

STEPS = 4_000  # any thread may get the signal, and the runs go on until the main thread next wakes
OPTIONS = (
    *("orchestrator=none", "output.plots=false", "tracking=off", "output.tables=false"),
    f"simulation.steps={STEPS}",
)


def interrupt(program: Program, number: signal.Signals) -> None:
    """Start the experiment, and send it a signal in the midst of its third transaction."""
    process = start_with(program, "commit.begin:3:stop", *OPTIONS)
    program.wait_for(process, lambda: is_stopped(process))
    children = psutil.Process(process.pid).children(recursive=True)
    process.send_signal(number)
    process.send_signal(signal.SIGCONT)
    _, errors = process.communicate(timeout=120)
    assert process.returncode == 130, errors
    assert "Traceback" not in errors
    assert psutil.wait_procs(children, timeout=30)[1] == []
    assert program.query("SELECT state FROM experiment") == [("interrupted",)]


def test_stopped_experiment_goes_on(tmp_path: Path) -> None:
    program = Program(tmp_path)
    interrupt(program, signal.SIGINT)
    interrupt(program, signal.SIGTERM)
    done = program.run(*command(program, *OPTIONS, "executor=inline"))
    assert done.returncode == 0, done.stderr
    runs = program.summary()["runs"]
    assert [run["steps"] for run in runs] == [STEPS] * 2
    assert sum(run["steps_executed"] for run in runs) <= 2 * STEPS - 40  # four transactions
