"""The process of a temporary Prefect server. Commands wait for it, so it imports little of ours.

python -m quorumlab.flows.services.temporary_server HOST PORT
"""

from __future__ import annotations

import gc
import os
import signal
import sys
import threading
from importlib import import_module


def _serve(host: str, port: str) -> None:
    """Run Prefect's server until the process that started this one is gone."""

    def watch() -> None:
        sys.stdin.buffer.read()
        os.kill(os.getpid(), signal.SIGTERM)

    gc.set_threshold(100_000, 20, 20)  # importing the server takes a second less
    from quorumlab.flows.services.server_process import serve

    import_module("prefect.server.api.server")
    if not sys.stdin.buffer.readline():  # until then, nothing is written
        return
    threading.Thread(target=watch, daemon=True).start()
    serve("--host", host, "--port", port, "--no-ui", "--no-scheduler", "--no-late-runs")


if __name__ == "__main__":
    _serve(*sys.argv[1:])
