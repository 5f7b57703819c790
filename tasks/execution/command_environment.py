"""Give Ray's workers on this machine the variables, folder, limits and processors of a command.

    python -I command_environment.py SOCKET [ARGUMENTS OF PYTHON]

Variables may be secrets, and Ray shows, logs and distributes a runtime environment. So Ray gets only
the path of a private Unix socket, which no other machine can reach. A Ray worker serves one command.
This file imports only the standard library, because it also runs as a script.
"""

from __future__ import annotations

import json
import os
import resource
import shlex
import socket
import sys
import tempfile
import threading
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

SOCKET = "QUORUMLAB_COMMAND_SOCKET"
MACHINE = "QUORUMLAB_COMMAND_MACHINE"
RAYS_OWN = ("RAY_", "__RAY_", "SPT_NOENV")
"""Starts of the names of variables that a worker keeps, unless the command has them too."""
CONNECTION = ("RAY_AUTH_", "RAY_ADDRESS", "RAY_JOB_", "RAY_NODE_", "RAY_RAYLET_", "__RAY_")
"""Those that tie a process to one Ray. A worker never takes them from the command."""
LIMITS = ("RLIMIT_STACK", "RLIMIT_CORE", "RLIMIT_FSIZE", "RLIMIT_CPU", "RLIMIT_DATA", "RLIMIT_AS")
"""What `ulimit` sets for a model. Ray keeps its own limit of open files."""


def offer(path: Path, variables: Mapping[str, str], nice: int) -> None:
    """Serve the variables and the present folder until this process ends. Call it before threads start."""
    umask = os.umask(0o077)  # the only way to read it is to set it
    os.umask(umask)
    folder = os.open(".", getattr(os, "O_PATH", os.O_RDONLY))  # it may be renamed later
    passed = {name: value for name, value in variables.items() if not name.startswith(CONNECTION)}
    found = {
        "variables": passed,
        "umask": umask,
        "nice": os.nice(0) + nice,
        "limits": {name: resource.getrlimit(getattr(resource, name))[0] for name in LIMITS},
        "processors": sorted(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else None,
    }
    content = json.dumps(found).encode()
    server = socket.create_server(str(path), family=socket.AF_UNIX, backlog=socket.SOMAXCONN)

    def serve() -> None:
        while True:
            with server.accept()[0] as worker, suppress(ConnectionError):  # it was killed
                socket.send_fds(worker, [b"."], [folder])
                worker.sendall(content)

    threading.Thread(target=serve, daemon=True).start()


def for_this_machine(path: Path) -> dict[str, Any]:
    """Return a runtime environment whose workers start in this Python, as the command's children would."""
    return {"py_executable": shlex.join([sys.executable, "-I", "-S", __file__, str(path)])}


def for_a_cluster(path: Path, variables: Mapping[str, str]) -> dict[str, Any]:
    """Return a runtime environment for nodes that have their own Python. All nodes get `variables`."""
    return {
        "env_vars": {**variables, SOCKET: str(path), MACHINE: _machine()},
        "worker_process_setup_hook": f"{__name__}.{adopt_on_node.__name__}",
    }


def adopt_on_node() -> None:
    """Adopt the command's environment in a new worker of a cluster, if this is the command's machine."""
    path = Path(os.environ[SOCKET])
    if os.environ[MACHINE] != _machine() or not os.access(path, os.W_OK):
        return
    of_node = [entry for entry in _search_path() if "runtime_resources" not in entry]
    shipped = [entry for entry in _search_path() if entry not in of_node]
    _adopt(path)
    sys.path[:] = [*shipped, *_search_path(), *(each for each in sys.path if each not in of_node)]
    tempfile.tempdir = None
    time.tzset()


def _search_path() -> list[str]:
    entries = os.environ.get("PYTHONPATH", "").split(os.pathsep)
    return [os.path.abspath(entry) for entry in entries if entry]  # noqa: PTH100 - as Python does


def _machine() -> str:
    """Identify this user on this machine. A container, which sees other files, is another machine."""
    mounts = Path("/proc/self/ns/mnt")
    if not mounts.exists():  # macOS, where a Ray cluster has one machine
        return str(os.getuid())
    return f"{os.getuid()} {os.uname().nodename} {mounts.readlink()}"


def _adopt(path: Path) -> None:
    if path.parent.lstat().st_uid != os.getuid():
        raise PermissionError(f"{path.parent} belongs to another user")
    with socket.socket(socket.AF_UNIX) as command:
        command.connect(str(path))
        _, (folder,), _, _ = socket.recv_fds(command, 1, 1)
        with command.makefile("rb") as stream:
            found = json.load(stream)
    os.fchdir(folder)
    os.close(folder)
    os.umask(found["umask"])
    os.nice(max(0, found["nice"] - os.nice(0)))
    for name, wanted in found["limits"].items():
        most = resource.getrlimit(getattr(resource, name))[1]
        finite = (each for each in (wanted, most) if each != resource.RLIM_INFINITY)
        with suppress(ValueError):  # macOS refuses some
            resource.setrlimit(getattr(resource, name), (min(finite, default=most), most))
    if found["processors"]:
        with suppress(OSError):  # Ray may use none of them
            os.sched_setaffinity(0, found["processors"])
    for name in [name for name in os.environ if not name.startswith(RAYS_OWN)]:
        del os.environ[name]
    os.environ.update(found["variables"])


if __name__ == "__main__":
    _adopt(Path(sys.argv[1]))
    os.execv(sys.executable, [sys.executable, *sys.argv[2:]])  # noqa: S606
