"""The process of a temporary Prefect server.

It builds Prefect's application at once, which takes seconds and writes nothing. It opens the database
and the port when the command says so, and ends when the command does.

Building takes as long as the trial of the model, so it starts before the settings are checked. The
database waits for that check, because a refused command must leave no file.
"""

from __future__ import annotations

import gc
import os
import signal
import threading
from contextlib import suppress
from multiprocessing.connection import Connection

from quorumlab.tasks.child_process import from_parent


def main() -> None:
    """Run Prefect's server until the process that started this one is gone."""
    gc.set_threshold(100_000, 20, 20)  # importing the server takes a second less
    command, (host, port) = from_parent()
    from prefect.context import refresh_global_settings_context

    refresh_global_settings_context()  # a fork has the settings of the command
    import uvicorn
    from prefect.server.api.server import create_app
    from prefect.settings import temporary_settings

    from quorumlab.flows.services.server_process import wait_while_busy

    wait_while_busy()
    application = create_app(final=True)
    gc.freeze()
    try:
        must_migrate = command.recv()
    except EOFError:  # the command has refused its settings
        return
    threading.Thread(target=_end_with, args=[command], daemon=True).start()
    with temporary_settings({"server.database.migrate_on_start": must_migrate}):
        uvicorn.run(application, host=host, port=int(port), log_level="warning")


def _end_with(command: Connection) -> None:
    with suppress(EOFError, OSError):
        command.recv()
    os.kill(os.getpid(), signal.SIGTERM)


if __name__ == "__main__":
    main()
