"""The Ray service of `quorumlab up`: a head node that listens on localhost and needs a token.

    python -m quorumlab.flows.services.ray_service WORKSPACE DASHBOARD_PORT

All experiments of a workspace share this Ray instance, and therefore share the CPUs. The head node
runs in a child process, because a failing Ray instance terminates the process that started the
instance. The parent then kills the remaining processes of that instance, and starts a new instance.
Whenever the state changes, the parent writes a `SharedRay` record to the workspace. From that
record, commands read either Ray's address or the reason why Ray is unavailable.
"""

from __future__ import annotations

import multiprocessing
import os
import secrets
import shutil
import signal
import sys
import time
import traceback
from contextlib import suppress
from pathlib import Path

import psutil

from quorumlab.sim_core.system.folders.temporary import SHORT, TemporaryFolder
from quorumlab.sim_core.system.machine.gpus import usable_gpus
from quorumlab.sim_core.system.machine.operating_system import (
    MIB,
    usable_memory_mb,
    usable_processors,
)
from quorumlab.sim_core.system.machine.pipes import Connection
from quorumlab.tasks.executors.ray.calls import first_line, job_named
from quorumlab.tasks.executors.ray.quiet_ray import folder_for_sockets, start_head
from quorumlab.tasks.executors.ray.shared_ray import RAY_LOGIN_FILE, SharedRay
from quorumlab.tasks.services.service_processes import HOST, STOP_SECONDS, write_secret

DEFAULTS = {
    # Each command has separate workers. They stay alive while other commands use the CPUs, and they
    # end with their command.
    "RAY_idle_worker_killing_time_threshold_ms": "600000",
    "RAY_enable_worker_prestart": "0",
    "RAY_prestart_worker_first_driver": "0",
    "RAY_ROTATION_MAX_BYTES": str(10 * MIB),  # per log file; the default is 512 MiB
}
OBJECT_STORE_MB = 256
"""The size of Ray's object store. Results stay there only briefly, and whatever does not fit spills
to disk."""
START_SECONDS = 120.0
WATCH_SECONDS = 1.0
RETRY_SECONDS = 30.0
FIRST_TRIES = 3
"""The maximum number of attempts to start Ray for the first time. On a busy machine, Ray's startup
can time out."""


def keep_running(workspace: Path, port: int) -> None:
    """Start Ray, and restart it whenever a component dies. Give up only if Ray never started."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    (workspace / RAY_LOGIN_FILE).unlink(missing_ok=True)
    write_secret(workspace / RAY_LOGIN_FILE, secrets.token_hex(32))
    if not any(_run_once(workspace, port) for _ in range(FIRST_TRIES)):
        sys.exit(1)
    while (workspace / RAY_LOGIN_FILE).exists():  # until the workspace is moved or deleted
        if not _run_once(workspace, port):
            time.sleep(RETRY_SECONDS)


def _run_once(workspace: Path, port: int) -> bool:
    """Run a head node until it dies, and return whether it had started."""
    parent = os.environ.get("RAY_TMPDIR") or folder_for_sockets(len(f"/{SHORT}-123456-12345678"))
    Path(parent).mkdir(parents=True, exist_ok=True)
    parent_end, child_end = multiprocessing.Pipe()
    with parent_end, TemporaryFolder(Path(parent), SHORT) as temporary:
        folder = str(temporary)
        head = multiprocessing.get_context("fork").Process(
            target=_run_head, args=(SharedRay(workspace), port, folder, child_end)
        )
        try:
            with child_end:
                head.start()
            state = SharedRay(workspace, trouble="it did not finish starting")
            with suppress(EOFError):
                state = parent_end.recv() if parent_end.poll(START_SECONDS) else state
            _announce(state, folder)
            if state.address:
                while head.is_alive():  # `join` would wait for Ray's processes too
                    time.sleep(WATCH_SECONDS)
                _announce(
                    SharedRay(workspace, trouble="it has died, and is starting again"), folder
                )
        finally:
            _kill_other_processes(os.getpid())
    return bool(state.address)


def _announce(state: SharedRay, folder: str) -> None:
    message = state.trouble or f"it runs at {state.address}, with its own logs in {folder}"
    print(time.strftime("%F %T"), "Ray:", message, flush=True)
    if state.workspace.exists():
        state.write()


def _run_head(shared: SharedRay, port: int, folder: str, service: Connection) -> None:
    """Start Ray, and send its address or the error to the parent process through `service`.

    If Ray has started, return when the parent or one of Ray's processes has ended.
    """
    environment = DEFAULTS | shared.environment() | {"RAY_TMPDIR": folder, "TMPDIR": folder}
    os.environ.clear()
    os.environ.update(environment)
    os.chdir(folder)  # so that no project file can shadow a library
    parent = psutil.Process(os.getppid())
    try:
        address = start_head(
            num_cpus=usable_processors(),
            num_gpus=len(usable_gpus()),
            _memory=int(usable_memory_mb() * MIB),
            object_store_memory=OBJECT_STORE_MB * MIB,
            include_dashboard=True,
            dashboard_host=HOST,
            dashboard_port=port,
            job_config=job_named("quorumlab up"),
        )
    except Exception as error:  # noqa: BLE001 - Ray also raises plain `Exception`
        traceback.print_exc()
        service.send(SharedRay(shared.workspace, trouble=first_line(error)))
        return
    watched = [parent, *psutil.Process().children()]
    service.send(SharedRay(shared.workspace, address, gpus=usable_gpus()))
    with suppress(psutil.NoSuchProcess):
        while all(process.status() != psutil.STATUS_ZOMBIE for process in watched):
            time.sleep(WATCH_SECONDS)
    if os.getppid() != parent.pid:  # the service was killed
        _kill_other_processes(parent.pid)
        shutil.rmtree(folder)


def _kill_other_processes(session: int) -> None:
    """Kill the other processes of the service's session, and their descendants."""
    processes = set[psutil.Process]()
    for process in psutil.process_iter():
        with suppress(ProcessLookupError, PermissionError, psutil.NoSuchProcess):
            if os.getsid(process.pid) == session:
                processes |= {process, *process.children(recursive=True)}
    processes.discard(psutil.Process())
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            process.kill()
    psutil.wait_procs(processes, timeout=STOP_SECONDS)


if __name__ == "__main__":
    keep_running(Path(sys.argv[1]), int(sys.argv[2]))
