"""What the stages of an experiment work with: ledger, clock, log and progress display.

Nearly every stage needs all of these, so each gets one immutable `Session`. A stage returns what it
finds out, and never stores it in the session.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import OwnershipLost
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.findings.tables import ReportTable
from quorumlab.sim_core.ledger.engine import open_engine
from quorumlab.sim_core.ledger.experiment_locks import Presence, present
from quorumlab.sim_core.ledger.operations import Operations
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.system.folders import temporary
from quorumlab.sim_core.system.folders.workspace import Workspace, open_workspace, remember_ledger
from quorumlab.sim_core.versions import copies
from quorumlab.tasks.monitoring.logs import Log, LogTarget, open_log
from quorumlab.tasks.monitoring.telemetry import Telemetry
from quorumlab.tasks.outcome import Outcome

LOG = logging.getLogger("quorumlab.experiment")


class ProgressListener:
    """Receives the progress of an experiment; this one ignores it."""

    def stage(self, text: str) -> None:
        """A stage begins."""

    def registered(self, session: Session) -> None:
        """The experiment is in the ledger."""

    def planned(self, plan: Plan, committed: dict[str, int]) -> None:
        """The runs are known, and how many steps of each need not be simulated again."""

    def handed_out(self, spec: RunSpec, steps: int) -> None:
        """A run goes into a batch, perhaps not its first. `planned` has counted so many of its steps."""

    def went_back(self, run_key: str, step: int) -> None:
        """A run repeats its steps from this one on."""

    def committed(self, run_key: str, steps: int) -> None:
        """Steps of a run were committed."""

    def ended(self, run_key: str, error: str | None) -> None:
        """A run has ended."""

    def failed(self, text: str) -> None:
        """A run has failed in a new way. The text has its point and the model's line."""

    def reused(self, run_key: str) -> None:
        """Another command has finished a run."""
        self.ended(run_key, None)

    def provisional(self, table: Callable[[], ReportTable | None]) -> None:
        """There may be new means. Calling `table` reads them, which takes time."""

    def note(self, text: str) -> None:
        """Something is worth knowing, and nothing is wrong."""

    def warn(self, text: str) -> None:
        """Something went wrong, and the experiment continues."""

    def changed(self, found: Findings, session: Session) -> None:
        """The results are compared with those from before an edit. `compared` follows."""

    def compared(self, outcome: Outcome) -> None:
        """The results are validated and compared. Charts and MLflow are still to come."""

    def finished(self, outcome: Outcome, session: Session) -> None:
        """The experiment has ended."""


@dataclass(frozen=True)
class Session:
    """An experiment's settings and open services. Stages pass on their results as values."""

    name: str
    config: ExperimentConfig
    workspace: Workspace
    ledger: Ledger
    checkpoints: CheckpointFolder
    listener: ProgressListener
    telemetry: Telemetry
    log: Log
    log_target: LogTarget
    elapsed: Callable[[], float]
    """Returns the seconds since the session was opened."""
    presence: Presence
    as_submitted: Mapping[str, Any] = field(default_factory=dict)
    """Sections of the user's settings that a SLURM job has adapted to its nodes. The ledger keeps
    the user's, such as `executor=slurm`. Otherwise `resume` would fill the login host with workers."""

    @property
    def folder(self) -> Path:
        """Folder of the experiment's files."""
        return self.workspace.experiment(self.name)

    def experiment(self) -> Experiment:
        """Return the experiment's row.

        Raises:
            OwnershipLost: the experiment was deleted meanwhile.
        """
        found = self.ledger.experiment(self.name)
        if found is None:
            raise self._deleted()
        return found

    def _deleted(self) -> OwnershipLost:
        return OwnershipLost(f"experiment {self.name} was deleted, so this command stops")

    @contextmanager
    def stage(self, name: str, text: str) -> Iterator[None]:
        """Announce a stage, and measure how long it takes.

        Raises:
            OwnershipLost: the experiment was deleted meanwhile.
        """
        if not self.ledger.has_experiment(self.name):
            raise self._deleted()
        self.listener.stage(text)
        LOG.info("%s", text)
        began = self.elapsed()
        try:
            with self.telemetry.stage(name):
                yield
        finally:
            LOG.info("%s took %.3f s", name, self.elapsed() - began)

    def note(self, text: str) -> None:
        """Show a note, and log it."""
        self.listener.note(text)
        self.log.info("%s", text)

    def warn(self, text: str) -> None:
        """Show a warning, and log it."""
        _warn(self.listener, self.log, text)


def _warn(listener: ProgressListener, log: Log, text: str) -> None:
    listener.warn(text)
    log.warning("%s", text)


def _remove_what_kills_left(workspace: Workspace, name: str) -> None:
    copies.remove_abandoned()
    temporary.remove_abandoned()
    temporary.remove_abandoned(workspace.folder)
    temporary.remove_abandoned(workspace.experiment(name))


@contextmanager
def open_session(
    name: str,
    config: ExperimentConfig,
    *,
    listener: ProgressListener | None = None,
    log: Log = LOG,
    clock: Callable[[], float] = time.monotonic,
) -> Iterator[Session]:
    """Open workspace, ledger and log, and show other processes that this one is at work.

    Raises:
        WorkspaceError: the workspace or its ledger cannot be opened.
    """
    began = clock()
    listener = listener or ProgressListener()
    workspace = open_workspace(config.workspace)
    remember_ledger(workspace, config.ledger)
    _remove_what_kills_left(workspace, name)
    checkpoints = CheckpointFolder(workspace.checkpoints)
    ledger = Ledger(
        open_engine(workspace.database, config.ledger),
        checkpoints,
        operations=Operations() if config.monitoring.enabled else None,
    )
    target = LogTarget(settings=config.logging, folder=workspace.folder / "logs", experiment=name)
    with ExitStack() as stack:
        stack.callback(ledger.dispose)
        presence = stack.enter_context(present(ledger.engine, name))
        stack.enter_context(open_log(target))
        telemetry = Telemetry(
            name,
            config.monitoring,
            config.alerts,
            ledger.operations,
            show=partial(_warn, listener, log),
            folder=workspace.experiment(name),
        )
        try:
            yield Session(
                name=name,
                config=config,
                workspace=workspace,
                ledger=ledger,
                checkpoints=checkpoints,
                listener=listener,
                telemetry=telemetry,
                log=log,
                log_target=target,
                elapsed=lambda: clock() - began,
                presence=presence,
            )
        except BaseException as error:
            LOG.error("experiment stops: %s", str(error) or type(error).__name__)  # noqa: TRY400
            LOG.debug("traceback", exc_info=error)
            raise
