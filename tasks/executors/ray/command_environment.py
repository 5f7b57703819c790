"""Give local Ray workers the command's environment variables, folder, limits and processors.

    python -I command_environment.py SOCKET [ARGUMENTS OF PYTHON]

Environment variables may hold secrets. Passing them in Ray's `runtime_env` would be unsafe, because
Ray displays, logs and distributes the contents of `runtime_env`. Ray therefore gets only the path
of a private Unix socket, which no other machine can reach. The worker reads the environment from
that socket. Each Ray worker serves only one command.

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
"""Prefixes of Ray's environment variables. A worker keeps these unless the command sets them."""
CONNECTION = ("RAY_AUTH_", "RAY_ADDRESS", "RAY_JOB_", "RAY_NODE_", "RAY_RAYLET_", "__RAY_")
"""Prefixes of the variables that tie a process to one Ray instance.

A worker never takes these variables from the command.
"""
LIMITS = ("RLIMIT_STACK", "RLIMIT_CORE", "RLIMIT_FSIZE", "RLIMIT_CPU", "RLIMIT_DATA", "RLIMIT_AS")
"""The `ulimit` limits that are passed on to a model.

The limit on open files stays as Ray set it.
"""


def offer(path: Path, variables: Mapping[str, str], nice: int) -> None:
    """Serve this process's environment to workers until the process exits.

    Call this before any thread starts.

    Args:
        path: The path of the Unix socket to create.
        variables: The environment variables for the workers.
        nice: The amount to add to this process's nice value for the workers.
    """
    umask = os.umask(0o077)  # the umask can only be read by setting it
    os.umask(umask)
    folder = os.open(".", getattr(os, "O_PATH", os.O_RDONLY))  # the folder may be renamed later
    passed = {name: value for name, value in variables.items() if not name.startswith(CONNECTION)}
    environment = {
        "variables": passed,
        "umask": umask,
        "nice": os.nice(0) + nice,
        "limits": {name: resource.getrlimit(getattr(resource, name))[0] for name in LIMITS},
        "processors": sorted(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else None,
    }
    content = json.dumps(environment).encode()
    server = socket.create_server(str(path), family=socket.AF_UNIX, backlog=socket.SOMAXCONN)

    def serve() -> None:
        while True:
            with server.accept()[0] as worker, suppress(ConnectionError):  # worker killed
                socket.send_fds(worker, [b"."], [folder])
                worker.sendall(content)

    threading.Thread(target=serve, daemon=True).start()


def for_this_machine(path: Path) -> dict[str, Any]:
    """Return a runtime environment whose workers start like child processes of the command.

    The workers use this Python interpreter, and read their environment from the socket at `path`.
    """
    return {"py_executable": shlex.join([sys.executable, "-I", "-S", __file__, str(path)])}


def for_a_cluster(path: Path, variables: Mapping[str, str]) -> dict[str, Any]:
    """Return a runtime environment for cluster nodes, which use their own Python interpreter.

    Args:
        path: The socket from which workers on this machine read the command's environment.
        variables: The environment variables that the workers on all nodes get.
    """
    return {
        "env_vars": {**variables, SOCKET: str(path), MACHINE: _machine_id()},
        "worker_process_setup_hook": f"{__name__}.{adopt_on_node.__name__}",
    }


def adopt_on_node() -> None:
    """In a new cluster worker, adopt the command's environment if the command is on this host."""
    path = Path(os.environ[SOCKET])
    if os.environ[MACHINE] != _machine_id() or not os.access(path, os.W_OK):
        return
    node_entries = [entry for entry in _search_path() if "runtime_resources" not in entry]
    shipped = [entry for entry in _search_path() if entry not in node_entries]
    _adopt(path)
    sys.path[:] = [
        *shipped,
        *_search_path(),
        *(entry for entry in sys.path if entry not in node_entries),
    ]
    tempfile.tempdir = None
    time.tzset()


def _search_path() -> list[str]:
    entries = os.environ.get("PYTHONPATH", "").split(os.pathsep)
    return [os.path.abspath(entry) for entry in entries if entry]  # noqa: PTH100 - as Python does


def _machine_id() -> str:
    """Identify this user on this machine.

    A container counts as a different machine, because it sees different files.
    """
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
            environment = json.load(stream)
    os.fchdir(folder)
    os.close(folder)
    os.umask(environment["umask"])
    os.nice(max(0, environment["nice"] - os.nice(0)))
    for name, soft_limit in environment["limits"].items():
        hard_limit = resource.getrlimit(getattr(resource, name))[1]
        finite = (limit for limit in (soft_limit, hard_limit) if limit != resource.RLIM_INFINITY)
        with suppress(ValueError):  # macOS rejects some limits
            resource.setrlimit(
                getattr(resource, name), (min(finite, default=hard_limit), hard_limit)
            )
    if environment["processors"]:
        with suppress(OSError):  # Ray may not be allowed to use any of these processors
            os.sched_setaffinity(0, environment["processors"])
    for name in [name for name in os.environ if not name.startswith(RAYS_OWN)]:
        del os.environ[name]
    os.environ.update(environment["variables"])


if __name__ == "__main__":
    _adopt(Path(sys.argv[1]))
    os.execv(sys.executable, [sys.executable, *sys.argv[2:]])  # noqa: S606
