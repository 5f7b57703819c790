"""Start Python programs in forks of a process that has imported their libraries.

Imports take longer than a small experiment. A fork is still a real process in a session of its own:
it can be killed, gets signals, and starts its own workers. Tests of imports, of memory or of the
start itself need a new interpreter. `QUORUMLAB_COLD=1` gives one to every program.

Most integration tests start a model in a warm fork. Imports would take an eighth of their time. The
oracle of models, most of the nightly folder and commands in other processes still test the real
start.
"""

import atexit
import os
import signal
import socket
import subprocess
import sys
from contextlib import suppress
from functools import cache
from pathlib import Path

SCRIPT = Path(__file__).with_name("fork_server.py")
STAND_IN = SCRIPT.with_name("stand_in.py")
COMMAND = Path(sys.executable).parent / "quorumlab"
READ_AT_START = ("PYTHON", "LANG", "LC_", "LD_", "NUMBA_", "HOME", "TZ", "XDG_CACHE", "XDG_CONFIG")
"""Beginnings of the variables that a fork would get too late."""
IS_POSSIBLE = sys.platform == "linux" and not os.environ.get("QUORUMLAB_COLD")
USUAL = {}
"""The variables of the tests before any of them has run. conftest.py fills it."""


class WarmPython:
    """An interpreter that has executed `code`. A function `after_fork` in it prepares each fork."""

    def __init__(self, code, environment, python=sys.executable):
        self._channel, theirs = socket.socketpair()
        with theirs:
            self._server = subprocess.Popen(
                [python, "-P", SCRIPT, str(theirs.fileno()), code],
                env=environment,
                cwd=SCRIPT.parent,
                stdin=subprocess.PIPE,  # so that its streams are of the kind that forks get
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
                pass_fds=[theirs.fileno()],
                start_new_session=True,
            )

    def start(self, *arguments, **options):
        """Start `python SCRIPT ...` or `python -c CODE ...`, with options of `subprocess.Popen`."""
        reading, writing = os.pipe()
        passed = self._channel.fileno(), writing
        ask = [sys.executable, "-I", "-S", STAND_IN, *map(str, passed), *arguments]
        with os.fdopen(reading) as pipe:
            with os.fdopen(writing, "w"):
                stand_in = subprocess.Popen(ask, pass_fds=passed, start_new_session=True, **options)
            pid = pipe.readline()
        assert pid, f"the warm interpreter has failed: {self.close()}"
        return Fork(int(pid), stand_in)

    def close(self):
        """End the interpreter, and return what it has printed."""
        self._channel.close()
        self._server.kill()
        self._server.wait()
        with self._server:
            os.set_blocking(self._server.stderr.fileno(), False)  # a fork may still be running
            return (self._server.stderr.buffer.read() or b"").decode()


class Fork:
    """Like `subprocess.Popen`. Signals go to the fork, and all else to its stand-in."""

    def __init__(self, pid, stand_in):
        self.pid, self._stand_in = pid, stand_in

    def __getattr__(self, name):
        return getattr(self._stand_in, name)

    def send_signal(self, number):
        if self.poll() is None:
            with suppress(ProcessLookupError):  # the stand-in ends a moment later
                os.kill(self.pid, number)

    def terminate(self):
        self.send_signal(signal.SIGTERM)

    def kill(self):
        self.send_signal(signal.SIGKILL)


def start_process(argv, *, env, is_cold=False, **options):
    """Like `subprocess.Popen` with a new session. `quorumlab` and `python -c` start warm if they can."""
    argv = list(map(str, argv))
    if IS_POSSIBLE and USUAL and not is_cold and read_at_start(env) == read_at_start(USUAL):
        program = Path(argv[0])
        python = sys.executable if program.parent == COMMAND.parent else program.with_name("python")
        if argv[0].endswith("/bin/quorumlab"):
            return _with_quorumlab(python).start(*argv, env=env, **options)
        if argv[:2] == [str(python), "-c"] and program.with_name("quorumlab").is_file():
            return _with_quorumlab(python).start(*argv[1:], env=env, **options)
    return subprocess.Popen(argv, env=env, start_new_session=True, **options)


def run_process(argv, *, env=os.environ, **options):
    """Like `subprocess.run` with the output as text, through `start_process`."""
    pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    process = start_process(argv, env=env, text=True, **pipes | options)
    try:
        out, err = process.communicate()
    finally:
        process.kill()
    return subprocess.CompletedProcess(argv, process.returncode, out, err)


def read_at_start(environment):
    return {name: value for name, value in environment.items() if name.startswith(READ_AT_START)}


@cache
def _with_quorumlab(interpreter):
    preload = str(Path(__file__).with_name("preload.py"))
    code = f"import runpy; after_fork = runpy.run_path({preload!r})['preload']()"
    variables = {k: v for k, v in USUAL.items() if not k.startswith("PREFECT_")}
    python = WarmPython(code, variables, interpreter)
    atexit.register(python.close)
    return python
