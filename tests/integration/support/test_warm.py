"""A program in a fork of a warm interpreter behaves as it does in a new one."""

import os
import signal
import subprocess
import sys
from contextlib import closing

import pytest

from tests.support.commands.warm import WarmPython

PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
PROGRAMS = {
    "surroundings": "print(sys.argv, os.getcwd(), os.environ['WORD'], input(), __name__)",
    "exit code": "print('sorry', file=sys.stderr); sys.exit(3)",
    "exit handler": "import atexit; atexit.register(print, 'last')",
    "signal": "os.kill(os.getpid(), 15)",
    "children": "print(os.system('exit 2'), os.getsid(0) == os.getpid())",
}


@pytest.fixture(scope="module")
def warm():
    with closing(WarmPython("import decimal", os.environ)) as python:
        yield python


@pytest.mark.parametrize("name", PROGRAMS)
def test_fork_ends_as_a_new_interpreter_does(warm, name, tmp_path):
    argv = ("-c", f"import os, sys; {PROGRAMS[name]}", "two words")
    options = {"cwd": tmp_path, "env": os.environ | {"WORD": "late"}, **PIPES}
    cold = subprocess.Popen([sys.executable, *argv], start_new_session=True, **options)
    fork = warm.start(*argv, **options)
    assert fork.communicate(b"typed\n") == cold.communicate(b"typed\n")
    assert fork.returncode == cold.returncode


def test_fork_has_the_imports_and_can_be_killed(warm):
    code = "import os, sys; print('decimal' in sys.modules, os.getpid(), flush=True); input()"
    fork = warm.start("-c", code, text=True, **PIPES)
    assert fork.stdout.readline() == f"True {fork.pid}\n"
    fork.kill()
    fork.communicate()
    assert fork.returncode == -signal.SIGKILL
