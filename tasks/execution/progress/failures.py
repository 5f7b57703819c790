"""Report run failures as they occur, with the point, the error and a command for debugging."""

from __future__ import annotations

import threading
from pathlib import Path

from quorumlab.sim_core.ledger.row_checks import label_of
from quorumlab.sim_core.model_interface.project import Project
from quorumlab.sim_core.model_interface.registry import stored_model
from quorumlab.sim_core.runs.execution import Execution
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.schema import ModelSettings
from quorumlab.sim_core.system.machine import shell
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.text.causes import cause_of
from quorumlab.tasks.monitoring.logs import Log
from quorumlab.tasks.session import Session

MAX_TOLD = 10


class BatchHasFailures(Exception):
    """Raised so that the orchestrator marks a batch as failed if any of its runs has failed.

    The exception carries the batch's result.
    """

    def __init__(self, done: dict[str, Execution]) -> None:
        super().__init__("a batch has failed runs")
        self.done = done


class Failures:
    """Reports each distinct error once, up to `MAX_TOLD` errors."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._reported = set[str]()
        self._lock = threading.Lock()

    def tell(self, spec: RunSpec, error: str, log: Log) -> None:
        """Report a run's error to `log` and to the session's listener.

        Do nothing if the same error was already reported, or if `MAX_TOLD` errors have been.
        """
        session = self._session
        cause = cause_of(error)
        with self._lock:
            if cause in self._reported or len(self._reported) >= MAX_TOLD:
                return
            self._reported.add(cause)
        (row,) = session.ledger.runs_of(session.name, keys=[spec.run_key])
        text = f"run {spec.run_key[:12]} ({label_of(session.experiment(), row)}) failed: {error}"
        if can_debug(spec.config):
            text += f"\nTo debug it: {debug_command(spec.run_key, session.workspace.folder)}"
        log.error("%s", text)
        session.listener.failed(text)


def can_debug(settings: ModelSettings) -> bool:
    """Return whether the debugger can show a failure of a run with these settings."""
    return Project.of(stored_model(settings.model)).can_debug(settings)


def debug_command(run_key: str, workspace: Path) -> str:
    """Return the command that opens the debugger at a run's failure."""
    folder = relative_name(workspace)
    command = f"quorumlab replay {run_key[:12]} --pdb"
    if folder != "workspace":
        command += f" --workspace {shell.quote(folder)}"
    return command
