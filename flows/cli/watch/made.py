"""Track the experiments that `--watch` creates, and keep only the first one and the last two."""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from pathlib import Path

from rich.console import Console

from quorumlab.flows.clean_up import frozen_in, versions_in_use
from quorumlab.flows.cli.commands.delete import delete_parts
from quorumlab.flows.services.prefect_server import expect_server, logged_in
from quorumlab.flows.terminal.findings import show_warning
from quorumlab.sim_core.errors import QuorumlabError, ServiceUnavailable
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.experiment_locks import is_at_work
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.text.messages import without_logins
from quorumlab.sim_core.versions.store import VersionStore

LAST_KEPT = 2


@dataclass
class _Made:
    """The state of an experiment at the end of its most recent round.

    The timestamps identify the experiment, because they stay the same if it is renamed.
    """

    workspace: Path
    created_at: float
    updated_at: float = 0.0
    has_answer: bool = False
    flow_runs: list[str] = field(default_factory=list)
    versions: set[str] = field(default_factory=set)

    def find(self) -> Experiment | None:
        """Return the experiment's row in the ledger.

        Return None if another command has changed or deleted the experiment, or is running it.
        """
        if not Workspace(self.workspace).has_ledger:
            return None
        with opened(self.workspace) as (_, ledger):
            for experiment in ledger.experiments():
                if (experiment.created_at, experiment.updated_at) == (
                    self.created_at,
                    self.updated_at,
                ):
                    return None if is_at_work(ledger.engine, experiment.name) else experiment
        return None


class MadeExperiments:
    """Tracks the experiments that `--watch` created, and deletes the intermediate ones."""

    def __init__(self) -> None:
        self._made: list[_Made] = []
        self._first: _Made | None = None
        self._began = time.time()

    def begin_round(self) -> None:
        """Stop tracking the experiments that another command has changed."""
        self._made = [made for made in self._made if made.find()]
        self._began = time.time()

    def add(self, workspace: Path, name: str, flow_run: str | None, *, has_answer: bool) -> None:
        """Track this round's experiment, unless another command created it earlier.

        Args:
            workspace: The workspace folder.
            name: The name of the experiment.
            flow_run: The ID of the round's Prefect flow run, if there is one.
            has_answer: Whether the round produced an answer.
        """
        with opened(workspace) as (_, ledger):
            row = ledger.experiment(name)
        if row is None:
            return
        known = next((made for made in self._made if made.created_at == row.created_at), None)
        if known is None and row.created_at < self._began:
            return
        made = known or _Made(workspace, row.created_at)
        made.updated_at = row.updated_at
        made.has_answer = made.has_answer or has_answer
        made.flow_runs += filter(None, [flow_run])
        made.versions |= frozen_in([row])
        self._made = [*(other for other in self._made if other is not made), made]
        self._first = self._first or (made if has_answer else None)

    def names(self) -> list[str]:
        """Return the current names of the tracked experiments, the oldest first."""
        return [row.name for made in self._made if (row := made.find())]

    def thin_out(self, console: Console) -> None:
        """Delete the intermediate experiments.

        The latest experiment is always kept. Among the experiments that have an answer, the first
        one and the last two are kept as well.
        """
        answered = [made for made in self._made if made.has_answer]
        kept = [self._first, *answered[-LAST_KEPT:], *self._made[-1:]]
        for made in [candidate for candidate in self._made if candidate not in kept]:
            self._made.remove(made)
            if (row := made.find()) is not None:
                try:
                    _delete(made, row, console)
                except QuorumlabError as error:
                    show_warning(
                        f"{error}. To delete the rest: quorumlab clean {row.name}", console
                    )
                _delete_flow_runs(made.flow_runs, console)
        for made in self._made:
            _delete_flow_runs(made.flow_runs[1:-1], console)
            del made.flow_runs[1:-1]


def _delete(made: _Made, row: Experiment, console: Console) -> None:
    with opened(made.workspace) as (workspace, ledger):
        delete_parts(workspace, ledger, row.name, row, console, is_for_good=True)
        VersionStore(made.workspace).remove(made.versions - versions_in_use(ledger))


def _delete_flow_runs(ids: list[str], console: Console) -> None:
    if not ids:
        return
    import httpx

    from quorumlab.tasks.prefect.flow_run_states import delete_flow_runs

    try:
        with logged_in():
            expect_server()
            delete_flow_runs(ids)
    except (httpx.HTTPError, ServiceUnavailable) as error:
        show_warning(
            f"cannot remove the Prefect flow run of a deleted experiment: {without_logins(str(error))}",
            console,
        )
