"""State that all stages of an experiment share: its plan, ledger, telemetry and progress listener."""

from __future__ import annotations

import logging
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from quorumlab.sim_core.analysis.comparison.report import Report
from quorumlab.sim_core.analysis.optimisation.report import Optimisation
from quorumlab.sim_core.analysis.optimisation.trials import Aim, Trial
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import OwnershipLost
from quorumlab.sim_core.ledger.engine import open_engine
from quorumlab.sim_core.ledger.experiment_locks import present
from quorumlab.sim_core.ledger.row_checks import kept_kinds
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.operations import Operations
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.workspace import Workspace, remember_ledger
from quorumlab.tasks.execution.utilisation import Occupancy
from quorumlab.tasks.machine import describe_environment
from quorumlab.tasks.monitoring.logs import Log, LogTarget
from quorumlab.tasks.monitoring.telemetry import Telemetry

LOG = logging.getLogger("quorumlab.experiment")


@dataclass(frozen=True)
class Outcome:
    """Final state and results of an experiment."""

    name: str
    key: str
    state: str
    """`finished`, or `failed` if a run has no valid result."""
    counts: dict[str, int]
    findings: ExperimentResults
    validation: dict[str, Any] | None
    environment: dict[str, Any]
    wall_seconds: float
    comparison: Report | None = None
    """Comparison with the baseline; None for a single point or without `output.tables`."""
    optimisation: Optimisation | None = None
    """Result of the search, if the experiment is an optimisation."""


class ProgressListener:
    """Receives the progress of an experiment; this one ignores it."""

    def stage(self, text: str) -> None:
        """A stage begins."""

    def planned(self, plan: Plan, committed: dict[str, int]) -> None:
        """The runs are known, and how many steps of each are in the ledger."""

    def committed(self, run_key: str, steps: int) -> None:
        """Steps of a run were committed."""

    def ended(self, run_key: str, error: str | None) -> None:
        """A run has ended."""

    def tried(self, aim: Aim, trials: Sequence[Trial], wanted: int, seconds: float) -> None:
        """Trials of an optimisation have ended; the others take about so many seconds."""

    def warn(self, text: str) -> None:
        """Something went wrong, and the experiment continues."""

    def finished(self, outcome: Outcome, run: ExperimentRun) -> None:
        """The experiment has ended."""


LISTENER: ContextVar[ProgressListener] = ContextVar("listener", default=ProgressListener())  # noqa: B039
"""Listener of the experiments in this context, since the parameters of a flow are stored."""


class ExperimentRun:
    """One experiment while it runs. Not a dataclass, since Prefect would copy what it contains."""

    def __init__(self, config: ExperimentConfig, plan: Plan, workspace: Workspace) -> None:
        """Open the ledger.

        Raises:
            WorkspaceError: it cannot be opened.
        """
        self.config, self.plan, self.workspace = config, plan, workspace
        self.checkpoints = CheckpointFolder(workspace.checkpoints)
        remember_ledger(workspace, config.ledger)
        self.ledger = Ledger(
            open_engine(workspace.database, config.ledger),
            self.checkpoints,
            operations=Operations() if config.monitoring.enabled else None,
        )
        self.adjustments: list[dict[str, Any]] = []
        self.occupancy = Occupancy(operations=self.ledger.operations)
        self.listener = LISTENER.get()
        self.telemetry = Telemetry(
            plan.name,
            config.monitoring,
            config.alerts,
            self.ledger.operations,
            show=self.warn,
            folder=workspace.experiment(plan.name),
        )
        self.log: Log = LOG
        self.log_target = LogTarget(
            settings=config.logging, folder=workspace.folder / "logs", experiment=plan.name
        )
        version = load_model(config.model).version()
        self.environment = describe_environment() | {"model_version": version}
        self.began = time.monotonic()
        self.n_executed = 0
        """Runs that this command executes or has executed."""
        self.validated: dict[int, str] = {}
        """Fingerprints of runs that this command has found valid, by their numbers."""
        with ExitStack() as opened:
            opened.callback(self.ledger.dispose)
            opened.enter_context(present(self.ledger.engine, plan.name))
            self.close = opened.pop_all().close
            """Closes the ledger, and says that no process works on the experiment any more."""

    @property
    def folder(self) -> Path:
        """Folder of the experiment's files."""
        return self.workspace.experiment(self.plan.name)

    @property
    def page(self) -> Path | None:
        """Page that compares the points; None for a single point or without `output.tables`."""
        is_made = self.config.output.tables and len(self.plan.labels) > 1
        return self.folder / "report.html" if is_made else None

    @contextmanager
    def closing(self) -> Iterator[None]:
        """Close the ledger after a block, and record an interruption."""
        try:
            yield
        except OwnershipLost:  # another process sets the state
            raise
        except BaseException:
            self.ledger.set_experiment(self.plan.name, was="running", state="interrupted")
            raise
        finally:
            self.close()

    def expect_experiment(self) -> None:
        """Stop with `OwnershipLost` if the experiment was deleted meanwhile."""
        if not self.ledger.has_experiment(self.plan.name):
            name = self.plan.name
            raise OwnershipLost(f"experiment {name} was deleted, so this command stops")

    @contextmanager
    def stage(self, name: str, text: str) -> Iterator[None]:
        """Announce a stage, and measure how long it takes.

        Raises:
            OwnershipLost: the experiment was deleted meanwhile.
        """
        self.expect_experiment()
        self.listener.stage(text)
        LOG.info("%s", text)
        began = time.monotonic()
        try:
            with self.telemetry.stage(name):
                yield
        finally:
            LOG.info("%s took %.3f s", name, time.monotonic() - began)

    def warn(self, text: str) -> None:
        """Show a warning, and log it."""
        self.listener.warn(text)
        self.log.warning("%s", text)

    def log_figures(self) -> None:
        """Log how busy workers were, and what went through the queue of the ledger."""
        if (utilisation := self.occupancy.utilisation()) is not None:
            self.log.info("%s", utilisation)
        self.log.info("queue ledger: %s", self.telemetry.queue_counts())

    def announce_plan(self) -> list[RunSpec]:
        """Tell the listener which runs there are, and how many of their steps are committed.

        Returns:
            The runs that have no result yet, or rows of too little detail.
        """
        found = {row.run_key: row for row in self.ledger.runs_of(self.plan.name)}
        committed = {key: row.steps_done for key, row in found.items()}
        self.telemetry.runs["planned"] = len(self.plan.runs)
        self.listener.planned(self.plan, committed)
        missing = []
        for run in self.plan.runs:
            row, model = found[run.spec.run_key], run.spec.model
            kept = model.kept(run.spec.detail) <= kept_kinds(model, run.spec.run_key, row.detail)
            if not row.has_result or not kept:
                missing.append(run.spec)
        return missing
