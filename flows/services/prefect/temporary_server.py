"""The process of a temporary Prefect server.

The process immediately builds Prefect's application, which takes seconds and writes nothing. When
the quorumlab command that started the process sends the last settings, the process opens the database and
the port. It exits when that command ends.

Building the application takes as long as the short test of the user's model, so the build starts
before the settings are checked. The database is opened only after that check, because a command
with invalid settings must not create any file.
"""

from __future__ import annotations

import gc
import os
import signal
import threading
from contextlib import suppress

from quorumlab.sim_core.system.machine.pipes import Connection
from quorumlab.tasks.processes.child_process import from_parent


def main() -> None:
    """Run Prefect's server until the parent process has ended."""
    # This makes importing the server a second faster.
    gc.set_threshold(100_000, 20, 20)
    command, (host, port) = from_parent()
    from prefect.context import refresh_global_settings_context

    refresh_global_settings_context()  # a forked process inherits the command's settings
    import uvicorn
    from prefect.server.api.server import create_app
    from prefect.settings import temporary_settings

    from quorumlab.flows.services.prefect.server_process import wait_while_busy

    wait_while_busy()
    application = create_app(final=True)
    gc.freeze()
    try:
        settings = command.recv()
    except EOFError:  # the command ended because its settings are invalid
        return
    threading.Thread(target=_terminate_on_disconnect, args=[command], daemon=True).start()
    with temporary_settings(settings):
        uvicorn.run(application, host=host, port=int(port), log_level="warning")


def _terminate_on_disconnect(command: Connection) -> None:
    with suppress(EOFError, OSError):
        command.recv()
    os.kill(os.getpid(), signal.SIGTERM)


if __name__ == "__main__":
    main()
