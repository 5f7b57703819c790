"""Forks of the driver, from which its child processes start without importing anything again.

A sweep starts workers, Prefect's server and several helpers. As new interpreters, each would spend
seconds on importing the libraries that the driver has already. A fork has them at once. But a fork
also inherits open databases, and locks that are held by threads which it does not have. The driver
needs most children when it has both, for example to replace a dead worker.

So the driver imports the shared libraries and forks *before* it has a thread, an open database or any
of the user's code. Such a fork is a *fork server*: it waits, and forks again whenever `ChildProcess`
asks. For example, `quorumlab run` goes like this (`flows.head_start`):

    allow_forks()
    with importing_for_children():    # workers start from this server, and stay small
        import NumPy, pydantic and the worker's modules
    with importing_for_children():    # Prefect's server, MLflow and the helpers start from this one
        import SQLAlchemy, pandas and Prefect
    load the model, open the ledger, start threads

Workers have a server of their own because a run's peak memory includes that of its worker. Python's
`forkserver` would not help, because it starts a new interpreter, which imports everything again.
A server ends with the driver, even after a kill: it watches a pipe, its *lifeline*, that the driver holds.

Only the command `quorumlab` does this. A notebook, a script or Prefect's worker has run other code
before, which a fork would inherit. There, and on a Mac, each child is a new interpreter.
"""

from __future__ import annotations

import contextvars
import gc
import os
import signal
import socket
import sys
import threading
import traceback
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from pathlib import Path
from typing import Any, NoReturn

from quorumlab.sim_core.system.machine.forked import can_fork
from quorumlab.sim_core.system.machine.operating_system import STOP_SIGNALS
from quorumlab.sim_core.user_models.model_process.fork_server import serve_forks
from quorumlab.sim_core.user_models.model_process.forking import n_threads

_servers: list[socket.socket] = []
"""Where the servers take requests, in the order of their start."""
_lifelines: list[int] = []
"""Pipes that the system closes when this process ends, however it ends."""
_own_packages: set[str] | None = None
"""The packages that this command has imported by itself. None if other code may have run."""


def allow_forks() -> None:
    """Declare that this process is the command `quorumlab`, and has run no other code."""
    global _own_packages
    _own_packages = _packages() if can_fork() else None


@contextmanager
def importing_for_children(*, keeps_server: bool = True) -> Iterator[None]:
    """After the imports of this block, keep a fork server that has them, if the rule allows it.

    A package that was imported outside such a block may be a plug-in, and so the user's code.
    """
    global _own_packages
    is_clean = _own_packages is not None and _packages() <= _own_packages
    n_modules = len(sys.modules)
    yield
    _own_packages = _packages() if is_clean else None
    if is_clean and keeps_server and len(sys.modules) > n_modules and n_threads() == 1:
        with suppress(OSError):  # the system has no process to spare; a later start says so
            _keep_fork_server()


def may_fork() -> bool:
    """Return whether `importing_for_children` could still keep a fork server."""
    return _own_packages is not None and _packages() <= _own_packages


def fork_server(*, is_small: bool = False) -> socket.socket | None:
    """Return the server with the most imports, or with the fewest; None if there is none."""
    if not _servers:
        return None
    return _servers[0] if is_small else _servers[-1]


def _packages() -> set[str]:
    """Return the top-level names of the imported modules that are no part of Python."""
    names = {name.partition(".")[0] for name in list(sys.modules)}
    return {name for name in names - sys.stdlib_module_names if not name.startswith("_")}


def _keep_fork_server() -> None:
    ours, theirs = socket.socketpair(type=socket.SOCK_DGRAM)
    lifeline, held = os.pipe()
    for stream in (sys.stdout, sys.stderr):
        stream.flush()  # or the fork would hold a copy of what is still in the buffer
    gc.freeze()  # a collection in a fork would write to all shared pages, and so copy them
    if os.fork() == 0:
        _serve(theirs, lifeline)
    theirs.close()
    os.close(lifeline)
    _servers.append(ours)
    _lifelines.append(held)


def _serve(requests: socket.socket, lifeline: int) -> NoReturn:
    """Be a fork server, and then one of its children. Neither may return to the command's code."""
    exit_code = 1
    try:
        os.setsid()  # Ctrl-C must reach only the driver
        _forget_the_command(keep={requests.fileno(), lifeline})
        order, files = serve_forks(requests, lifeline)
        os.close(lifeline)
        exit_code = contextvars.Context().run(_run_module, order, files)
    except BaseException:  # noqa: BLE001 - as at the end of any program
        traceback.print_exc()
    finally:
        with suppress(OSError, ValueError):
            sys.stdout.flush()
            sys.stderr.flush()
        os._exit(exit_code)


def _forget_the_command(keep: set[int]) -> None:
    """Give up the command's files and handlers, so that the process is like a new interpreter."""
    global _own_packages
    _own_packages = None
    _servers.clear()
    # Objects of the driver still know their descriptors. If these were closed, a new file could get
    # the same number, and such an object could write to it. So they lead to the null device instead.
    nowhere = os.open(os.devnull, os.O_RDWR)
    for file in {int(path.name) for path in Path("/proc/self/fd").iterdir()} - keep - {nowhere}:
        if os.path.lexists(f"/proc/self/fd/{file}"):  # unless it was that of the listing
            os.dup2(nowhere, file, inheritable=file <= 2)
    os.close(nowhere)
    for number in (signal.SIGINT, *STOP_SIGNALS):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.SIG_DFL)
    sys.stdout = sys.__stdout__
    sys.stderr = sys.__stderr__
    sys.unraisablehook = sys.__unraisablehook__
    threading.excepthook = threading.__excepthook__
    # These are the defaults of Python, which the driver may have changed.
    sys.setswitchinterval(0.005)
    gc.set_threshold(700, 10, 10)


def _run_module(order: dict[str, Any], files: list[int]) -> int:
    """Do what `python -m MODULE CONNECTION ARGUMENTS` does, and return the exit code."""
    output, connection, *shared = files
    os.dup2(output, 1)
    os.dup2(output, 2)
    os.close(output)
    for file in (connection, *shared):
        os.set_inheritable(file, False)
    os.environ.clear()
    os.environ.update(order["environment"])
    os.chdir(order["folder"])
    if numpy_random := sys.modules.get("numpy.random"):
        numpy_random.seed()  # or all children would draw the same numbers
    with suppress(OSError):  # `ps` shows the command's line for every fork, and `top` this name
        Path("/proc/self/comm").write_text(order["module"].rpartition(".")[2][:15], "ascii")
    sys.argv = [order["module"], str(connection), *order["arguments"]]
    try:
        import_module(order["module"]).main()
    except SystemExit as end:
        if isinstance(end.code, str):
            print(end.code, file=sys.stderr)
            return 1
        return end.code or 0
    return 0
