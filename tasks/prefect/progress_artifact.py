"""The progress bar of a flow run in Prefect's UI."""

from __future__ import annotations

import contextvars
import threading
import time
from typing import Any

import httpx
from prefect.artifacts import create_progress_artifact, update_progress_artifact

from quorumlab.sim_core.errors import PrefectUnseen
from quorumlab.sim_core.runs.activity import Activity
from quorumlab.sim_core.system.log import BothLoggers
from quorumlab.sim_core.text.escaping import for_markdown
from quorumlab.tasks.monitoring.logs import Log
from quorumlab.tasks.prefect.answer_artifact import PROGRESS

LOG = BothLoggers("quorumlab")
UPDATE_SECONDS = 3.0
UNWATCHED_SECONDS = 60.0
"""Replaces `UPDATE_SECONDS` for a temporary server, whose records users see only later."""
CLOSE_SECONDS = 5.0
MAX_EXECUTING = 20
MIN_LINE_SECONDS = 10.0
"""Minimum time between two progress lines in the log."""
MAX_LINE_SECONDS = 600.0
"""Maximum time between two progress lines in the log."""


class ProgressArtifact:
    """A progress bar in Prefect's UI, updated every few seconds by a thread."""

    def __init__(
        self, total_steps: int, log: Log = LOG, live: str = "", *, has_pages: bool = True
    ) -> None:
        """Start the thread.

        Args:
            total_steps: The number of steps at which the bar is full.
            log: Gets a line now and then.
            live: The URL of the results so far, if there is one.
            has_pages: Whether the server has a UI, in which a user may be watching.
        """
        self._update_seconds = UPDATE_SECONDS if has_pages else UNWATCHED_SECONDS
        self._live = live
        self._total = max(total_steps, 1)
        self._log = log
        self._percent = 0.0
        self._description = ""
        self._began = time.monotonic()
        self._next_line = MIN_LINE_SECONDS
        self._has_steps = False
        self._closed = threading.Event()
        run = contextvars.copy_context().run
        self._thread = threading.Thread(target=run, args=(self._send,), daemon=True)
        self._thread.start()

    def show(self, done_steps: int, total_steps: int | None = None) -> None:
        """Show the number of committed steps. A new round may pass a new total."""
        self._total = total_steps or self._total
        self._percent = float(100 * min(done_steps, self._total) // self._total)
        if done_steps and not self._has_steps:  # log the first steps immediately
            self._has_steps = True
            self._next_line = 0.0

    def describe(self, activity: Activity, n_failed: int) -> None:
        """Show the executing runs next to the bar, and log a summary periodically.

        The log is the first tab that the flow run's page shows.
        """
        summary = f"{n_failed:,} failed, {activity}" if n_failed else str(activity)
        runs = (
            f"run {execution.run_keys[0][:12]} {execution}"
            for execution in activity.executing[:MAX_EXECUTING]
        )
        link = f"[Results so far]({self._live}): " if self._live else ""
        self._description = "\n".join(
            [link + summary, "", *(f"- {for_markdown(run)}" for run in runs)]
        )
        if (seconds := time.monotonic() - self._began) >= self._next_line:
            self._next_line = seconds + min(max(seconds, MIN_LINE_SECONDS), MAX_LINE_SECONDS)
            self._log.info("%.0f %% of the steps are done; %s", self._percent, summary)

    def close(self) -> None:
        """Send the final value, unless the server takes too long."""
        self._description = self._description and "No run is executing any more."
        self._closed.set()
        self._thread.join(CLOSE_SECONDS)

    def _send(self) -> None:
        artifact: Any = None
        shown = (-1.0, "")
        is_last = False
        while not is_last:
            is_last = self._closed.is_set()
            percent = self._percent
            text = self._description
            try:
                if artifact is None:
                    artifact = create_progress_artifact(percent, key=PROGRESS)
                elif (percent, text) != shown:
                    update_progress_artifact(artifact, percent, text or None)
            except httpx.HTTPError as error:
                self._log.warning("%s", PrefectUnseen(what="progress", reason=repr(error)))
            except RuntimeError:  # the server took too long: the flow's client has been closed
                if not self._closed.is_set():
                    raise
            shown = percent, text
            self._closed.wait(self._update_seconds)
