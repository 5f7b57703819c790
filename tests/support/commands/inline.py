"""Experiments and commands in this process, without Prefect, Ray or MLflow unless a test asks for them."""

from __future__ import annotations

import os
import sqlite3
import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager, redirect_stderr, redirect_stdout, suppress
from dataclasses import asdict
from io import StringIO
from pathlib import Path
from types import SimpleNamespace
from typing import Any, NamedTuple

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.cli import main
from quorumlab.sim_core.built_in.engine.entries import KINDS
from quorumlab.sim_core.errors import RunFailed
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.session import ProgressListener, Session
from tests.support.commands.direct import run_experiment

QUICK = {
    "executor": "inline",
    "orchestrator": "none",
    "tracking": "off",
    "validation.mode": "off",
    "output.tables": "false",
    "output.plots": "false",
}
"""Settings of `run_inline`, unless its overrides have the same keys."""
FORKED = (
    "experiment.name=forked",
    "experiment.replicates=2",
    "simulation={nodes: 12, flows_per_node: 10, steps: 24}",
    "checkpoint.every=5",
    "ledger.detail=all",
    "intervention.step=16",
    "+points.as_before=['consensus@intervention.consensus=majority']",
    "+points.bft=['consensus@intervention.consensus=bft']",
    "+points.attack=['adversary@intervention.adversary=poisoner','intervention.adversary.share=0.4']",
)
"""An experiment of six runs that share their steps before an intervention."""


@contextmanager
def own_environment() -> Iterator[None]:
    """Ignore the user's servers and settings, and restore the environment afterwards."""
    prefixes = ("PREFECT_", "MLFLOW_", "OTEL_", "QUORUMLAB_")
    before = dict(os.environ)
    for name in before:
        if name.startswith(prefixes) and name not in ("QUORUMLAB_DATA", "QUORUMLAB_SCREENSHOTS"):
            del os.environ[name]
    try:
        yield
    finally:
        token = {k: v for k, v in os.environ.items() if k.startswith("RAY_AUTH_")}
        os.environ.clear()
        os.environ.update(before | token)  # Ray reads its token once in a process


class OutcomeListener(ProgressListener):
    """Keeps the warnings and the outcome of an experiment."""

    def __init__(self) -> None:
        """Start without an outcome."""
        self.warnings: list[str] = []
        self.outcome: Outcome | None = None

    def warn(self, text: str) -> None:
        """Keep a warning."""
        self.warnings.append(text)

    def finished(self, outcome: Outcome, session: Session) -> None:
        """Keep the outcome."""
        del session
        self.outcome = outcome


def run_inline(
    workspace: Path, *overrides: str, listener: OutcomeListener | None = None
) -> Outcome:
    """Run an experiment; return its outcome, whose state is `failed` where runs have failed."""
    given = {override.partition("=")[0] for override in overrides}
    quick = [f"{key}={value}" for key, value in QUICK.items() if key not in given]
    config, points = compose_experiment([*quick, *overrides, f"workspace={workspace}"])
    listener = listener or OutcomeListener()
    with suppress(RunFailed):
        run_experiment(config, points, listener=listener)
    assert listener.outcome is not None
    return listener.outcome


def runs_with_work(outcome: Outcome) -> list[SimpleNamespace]:
    """Return the fields of each run's record, together with those of the command's work on it.

    As in summary.json, the `details` have the model's warnings as sentences.
    """
    runs = []
    for record in outcome.results.all_runs.each():
        run = SimpleNamespace(
            **record._asdict(), **asdict(outcome.effort.on(record.run_id)), label=record.label
        )
        run.metrics = dict(record.metrics)
        if record.model_warnings:
            run.details = record.details | {"warnings": list(map(str, record.model_warnings))}
        runs.append(run)
    return runs


def heads(outcome: Outcome) -> dict[str, str]:
    """Return the ledger head of each run, by run key."""
    return {record.run_id: record.stored.ledger_head for record in outcome.results.all_runs.each()}


def ledger_rows(workspace: Path) -> dict[str, list[Any]]:
    """Return everything in the ledger about steps and results, without times."""
    queries = [
        "SELECT id, run_key, steps, head, detail FROM run",
        "SELECT run, horizon, head, metrics FROM summary",
        "SELECT run, max(step), sha256 FROM checkpointfile GROUP BY run",
        *(f"SELECT * FROM {kind}" for kind in ("block", *KINDS)),
    ]
    with closing(sqlite3.connect(workspace / "ledger.db")) as database:
        return {query: sorted(database.execute(query), key=repr) for query in queries}


class Done(NamedTuple):
    """Exit code and output of a command."""

    code: int
    out: str
    err: str


def call(*arguments: str, columns: int = 200) -> Done:
    """Run the command line in this process."""
    out, err = StringIO(), StringIO()
    with pytest.MonkeyPatch.context() as patch, redirect_stdout(out), redirect_stderr(err):
        patch.setattr(sys, "argv", ["quorumlab", *arguments])
        patch.setattr("signal.signal", lambda *_: None)
        patch.setattr(threading, "excepthook", threading.excepthook)
        patch.setenv("COLUMNS", str(columns))
        with pytest.raises(SystemExit) as ended:
            main.main()
    return Done(int(ended.value.code or 0), out.getvalue(), err.getvalue())
