"""Start the process of a user's model in a fork that has imported the worker, and Mesa if needed.

This applies to commands in the test's own process. The fork is no descendant of that process, and
the worker does not see the import of Mesa and its libraries. A module that tests either
has the mark `cold_models`.
"""

import atexit
import re
import sys
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from unittest.mock import patch

from quorumlab.sim_core.system.machine.processes import start_tree
from quorumlab.sim_core.user_models.process.control import handle as process
from tests.support.commands import warm

PRELOAD = f"""
import ctypes, sys
sys.modules["quorumlab_worker"] = type(sys)("quorumlab_worker")
sys.modules["quorumlab_worker"].__path__ = [{str(process.WORKER.parent)!r}]
import quorumlab_worker.serving.server, quorumlab_worker.serving.watcher
"""
MAIN = (
    "import sys; del sys.path[0]; sys.modules['quorumlab_worker.serving.server'].main(sys.argv[1])"
)
OF_A_MODEL = {
    "PYTHONHASHSEED": "0",
    "PYTHONPYCACHEPREFIX": "",
    "OMP_NUM_THREADS": "1",
    "OPENBLAS_NUM_THREADS": "1",
    "NUMBA_NUM_THREADS": "1",
}
IMPORTS_MESA = re.compile(rb"(?m)^(import (\w+, )*|from (quorumlab\.)?)mesa\b")


@contextmanager
def warm_models():
    with patch.object(process, "start_tree", _start):
        yield


def _start(argv, *, env, ends_with_parent, **options):
    *command, program = argv
    is_usual = (
        command == [sys.executable, "-u", str(process.WORKER)]
        and OF_A_MODEL.items() <= env.items()
        and warm.read_at_start(env) == warm.read_at_start(warm.USUAL | OF_A_MODEL)
    )
    if not (warm.IS_POSSIBLE and is_usual):
        return start_tree(argv, env=env, ends_with_parent=ends_with_parent, **options)
    return _interpreter(_needs_mesa(program)).start("-c", MAIN, program, env=env, **options)


def _needs_mesa(program):
    file = Path(program.rpartition(":")[0])
    if file.suffix == ".py" and file.is_file():
        return bool(IMPORTS_MESA.search(file.read_bytes()))
    return program.startswith("mesa.")


@cache
def _interpreter(with_mesa):
    variables = warm.USUAL | OF_A_MODEL | process.DEFAULTS | {"PYTHONUNBUFFERED": "1"}
    python = warm.WarmPython(PRELOAD + "import mesa" * with_mesa, variables)
    atexit.register(python.close)
    return python
