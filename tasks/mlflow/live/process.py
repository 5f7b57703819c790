"""The process that talks to MLflow, so that a driver never waits for it or for its import.

    python -P -m quorumlab.tasks.mlflow.live.process REMINDER

Its standard input is a socket. It answers each `Update` there with a line, which is empty or says what
went wrong. When the driver hangs up or dies, it ends the runs of the reminder.
"""

from __future__ import annotations

import gc
import os
import socket
import sys
from contextlib import suppress
from pathlib import Path

from quorumlab.sim_core.errors import QuorumlabError
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.tasks.mlflow.client import RETRIES, TIMEOUT
from quorumlab.tasks.mlflow.live.display import Display, end_runs
from quorumlab.tasks.mlflow.live.tally import Tally
from quorumlab.tasks.mlflow.messenger import Update

IMPATIENT = {RETRIES: "0", TIMEOUT: "15"}
"""The next update tries again, and other commands of the workspace wait for MLflow meanwhile."""


def main(reminder: Path) -> None:
    """Serve the driver, and then end the runs."""
    gc.set_threshold(100_000, 20, 20)  # as in the driver
    os.environ.update(IMPATIENT)
    try:
        with opened(reminder.parent) as (_, ledger):
            with socket.socket(fileno=os.dup(0)) as driver, suppress(ConnectionError):
                _serve(driver, ledger, reminder)
            end_runs(ledger, reminder)
    except QuorumlabError as error:
        sys.exit(_one_line(error))
    finally:
        gc.freeze()  # a last collection would take longer than the driver waits


def _serve(driver: socket.socket, ledger: Ledger, reminder: Path) -> None:
    display = None
    for line in driver.makefile("rb"):
        if not line.endswith(b"\n"):
            return
        update, problem = Update.model_validate_json(line), ""
        if display is None:
            tally = Tally(ledger, update.name, has_means=update.has_means)
            display = Display(tally, update.tracking, reminder)
        try:
            display.update(update.changed, update.n_planned)
        except QuorumlabError as error:
            problem = _one_line(error)
        driver.sendall(f"{problem}\n".encode(errors="replace"))


def _one_line(error: Exception) -> str:
    return " ".join(str(error).split())


if __name__ == "__main__":
    main(Path(sys.argv[1]))
