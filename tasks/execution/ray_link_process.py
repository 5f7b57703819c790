"""The child of a `RayLink`: the process that is connected to Ray, and serves `RayCalls` to its command.

Each call has its own connection to a socket in a private folder. The process exits when the command
hangs up. Keep the imports few, because the command waits for them.
"""

from __future__ import annotations

import logging
import os
import shutil
import socket
import sys
import threading
import traceback
from contextlib import closing, suppress
from importlib import import_module
from multiprocessing.connection import Connection, Listener
from pathlib import Path
from typing import Any

from quorumlab.sim_core.errors import QuorumlabError
from quorumlab.sim_core.text.messages import shortened
from quorumlab.tasks.child_process import from_parent
from quorumlab.tasks.execution.command_environment import offer
from quorumlab.tasks.execution.ray_calls import RayCalls, job_named

CALLS = "calls"
OFFER = "environment"
LEAVE_SECONDS = 1.0


def main() -> None:
    """Import Ray, join it, try a worker, and answer calls. After each step, send None or its failure."""
    command, (private, name) = from_parent()
    folder = Path(private)
    try:
        address, runtime_env, variables, nice, wants_trial = command.recv()
    except EOFError:  # the command has given up
        shutil.rmtree(folder)
        return
    offer(folder / OFFER, variables, nice)
    threading.Thread(target=_end_with, args=(command, folder), daemon=True).start()
    listener = Listener(str(folder / CALLS), backlog=socket.SOMAXCONN)
    try:
        import_module("ray")
        command.send(None)
        _join(address, name, runtime_env)
        if wants_trial:
            command.send(None)
            _try_worker()
    except Exception as error:  # noqa: BLE001 - Ray also raises plain `Exception`
        traceback.print_exc()
        command.send(shortened(" ".join(str(error).split()).rstrip(".") or repr(error), 300))
        return
    calls = RayCalls()
    command.send(None)
    while True:
        threading.Thread(target=_serve, args=(calls, listener.accept()), daemon=True).start()


def _join(address: str, name: str, runtime_env: dict[str, Any]) -> None:
    import ray

    if token := os.environ.get("RAY_AUTH_TOKEN_PATH"):
        os.environ["RAY_AUTH_TOKEN_PATH"] = str(Path(token).absolute())
    # Ray puts the current folder first on the workers' search path, where a file could hide a library.
    os.chdir("/")
    ray.init(
        address,
        job_config=job_named(name),
        runtime_env=runtime_env,
        log_to_driver=False,
        logging_level=logging.ERROR,
    )


def _try_worker() -> None:
    """Start a worker, which then stays for the first batch."""
    import ray

    def start_worker() -> None:
        pass

    trial: Any = ray.remote(num_cpus=0, max_retries=0)(start_worker)
    ray.get(trial.remote())


def _serve(calls: RayCalls, call: Connection) -> None:
    """Send a method's result or error. Each part of a stream follows a True, and False ends it."""
    with call, suppress(EOFError, ConnectionError):  # the command needs no more of it
        method, *arguments = call.recv()
        try:
            answer = getattr(calls, method)(*arguments)
            if method == "within":
                with answer as value:
                    call.send(value)
                    call.poll(None)  # until the command closes the connection
                return
            if method == "stream":
                with closing(answer):
                    for part in answer:
                        call.send(obj=True)
                        call.send_bytes(part)
                answer = False
        except Exception as error:  # noqa: BLE001 - the command raises it
            cause = getattr(error, "cause", error)
            is_ours = type(error).__module__ == QuorumlabError.__module__
            answer = error if is_ours else RuntimeError(f"in Ray: {cause!r}\n{error}")
        call.send(answer)


def _end_with(command: Connection, folder: Path) -> None:
    command.poll(None)
    shutil.rmtree(folder, ignore_errors=True)
    threading.Timer(LEAVE_SECONDS, os._exit, [0]).start()  # a dead Ray does not answer
    if shutdown := getattr(sys.modules.get("ray"), "shutdown", None):
        shutdown()  # or the dashboard shows the last tasks as failed
    os._exit(0)


if __name__ == "__main__":
    main()
