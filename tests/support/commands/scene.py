"""Ledgers and in-process experiments for provoking errors."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.errors import QuorumlabError, RunFailed
from quorumlab.sim_core.ledger.database.engine import open_engine
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.settings import LedgerConfig, PostgresLedger, SqliteLedger
from tests.support.commands.direct import run_experiment
from tests.support.commands.inline import OutcomeListener

PLAIN = (
    "profile=edge",
    "experiment.name=e",
    "experiment.replicates=1",
    "simulation.nodes=8",
    "simulation.steps=30",
)


@dataclass
class Scene:
    """The resources needed to provoke an error."""

    folder: Path
    request: pytest.FixtureRequest
    caplog: pytest.LogCaptureFixture
    patch: pytest.MonkeyPatch
    _ledgers: list[Ledger] = field(default_factory=list)

    @property
    def file(self) -> Path:
        """The ledger of this scene, if it is one in SQLite."""
        return self.folder / "ledger.db"

    def fixture(self, name: str) -> Any:
        """Return a fixture by its name."""
        return self.request.getfixturevalue(name)

    def ledger(self, settings: LedgerConfig | None = None) -> Ledger:
        """Reopen the scene's ledger, with two attempts for retryable errors."""
        settings = settings or SqliteLedger(lock_timeout_seconds=0.01)
        engine = open_engine(self.file, settings)
        self._ledgers.append(Ledger(engine, CheckpointFolder(self.folder / "files"), attempts=2))
        return self._ledgers[-1]

    def postgres(self, **settings: Any) -> Ledger:
        """Return a new ledger in PostgreSQL, with an experiment."""
        url = self.fixture("postgres").create()
        return self.with_experiment(self.ledger(PostgresLedger(url=url, **settings)))

    def with_experiment(self, ledger: Ledger) -> Ledger:
        """Return the ledger with an experiment `experiment` of one run in it."""
        self.fixture("register")(ledger, self.fixture("make_spec")())
        return ledger

    def run(self, *overrides: str, listener: OutcomeListener | None = None) -> OutcomeListener:
        """Run a small experiment in this process and return its listener."""
        listener = listener or OutcomeListener()
        config, points = compose_experiment([*PLAIN, *overrides, f"workspace={self.folder}"])
        with suppress(RunFailed):
            run_experiment(config, points, listener=listener)
        return listener

    def close(self) -> None:
        """Close all ledgers."""
        for ledger in self._ledgers:
            ledger.dispose()


def caught(work: Callable[[], object]) -> QuorumlabError:
    """Return the error that `work` raises."""
    with pytest.raises(QuorumlabError) as found:
        work()
    return found.value


class Cause(NamedTuple):
    """A real cause of an error."""

    kind: type[QuorumlabError]
    happen: Callable[[Scene], QuorumlabError | str]
    """Provokes the error and returns it, or the warning if the experiment continues."""


CAUSES: list[Cause] = []


def causes(kind: type[QuorumlabError]) -> Callable[[Any], Any]:
    """Register a function as a cause of an error."""

    def enter(happen: Any) -> Any:
        CAUSES.append(Cause(kind, happen))
        return happen

    return enter
