"""Execute commands in the current folder, and keep a transcript that a user could type.

Commands run in this process. Those that are killed or run at once get a fork of it.
"""

import multiprocessing
import os
import shlex
import signal
import tempfile
from contextlib import chdir, contextmanager
from itertools import count
from pathlib import Path
from typing import NamedTuple

from quorumlab.sim_core.system.machine import fault_points
from quorumlab.sim_core.user_models.process import pool
from tests.support.commands.inline import Done, call
from tests.support.faults.fault_points import VARIABLE

KILLED = -signal.SIGKILL
HOLD_SECONDS = 3.0
"""How long one command waits in a run for another, which may itself be waiting for that run."""
FORKS = multiprocessing.get_context("fork")


class Kill(NamedTuple):
    """A command gets SIGKILL when it reaches a fault point for the nth time."""

    point: str
    nth: int


class Terminal:
    """The user's shell."""

    def __init__(self):
        self.transcript = []
        self.n_commands = 0

    def write(self, files):
        """Give files these texts, by name. One that has its text is not touched."""
        for name, text in files.items():
            self._write(name, text)

    def _write(self, name, text):
        file = Path(name)
        if not file.exists():
            self.transcript.append(f"cat > {name} <<'END'\n{text}END")
        elif file.read_text() == text:
            return
        else:
            pairs = enumerate(zip(file.read_text().splitlines(), text.splitlines(), strict=True), 1)
            self.transcript += [f"sed -i '{n}s/.*/{b}/' {name}" for n, (a, b) in pairs if a != b]
        file.write_text(text)

    def call(self, arguments, kill=None):
        """Execute a command. It ends as usual if it does not reach the point of its `kill`."""
        self._type(arguments, kill)
        if kill is None:
            return self._ended(_execute(arguments))
        with _forked(arguments, _killers(kill)) as wait:
            return self._ended(wait())

    def call_both(self, first, second, *, is_staggered, kill=None):
        """Execute two commands at once. `kill` is for the first.

        If they are staggered, the second starts while the first is in the middle of a run.
        """
        self._type(first, kill, " &" + "  # the next starts during its first run" * is_staggered)
        self._type(second, None, "; wait")
        first_runs, second_runs = FORKS.Semaphore(0), FORKS.Semaphore(0)

        def hold():
            first_runs.release()
            second_runs.acquire(timeout=HOLD_SECONDS)

        actions = [_at("step", 1, hold)] * is_staggered + _killers(kill)
        with _forked(first, actions, first_runs.release) as wait_for_first:
            if is_staggered:
                first_runs.acquire()
            actions = [_at("step", 1, second_runs.release)]
            with _forked(second, actions, second_runs.release) as wait_for_second:
                return [self._ended(wait_for_first()), self._ended(wait_for_second())]

    def _type(self, arguments, kill, end=""):
        fault = f"{VARIABLE}={kill.point}:{kill.nth}:kill " if kill else ""
        self.transcript.append(f"{fault}quorumlab {shlex.join(arguments)}{end}")
        self.n_commands += 1

    def _ended(self, done):
        self.transcript.append(
            f"#   exit code {done.code} {' '.join(done.err.split()):.400}".strip()
        )
        return done


@contextmanager
def empty_folder():
    """Work in a new folder. It has a parent of its own, because a run links all that lies beside it."""
    with tempfile.TemporaryDirectory() as parent:
        (folder := Path(parent, "project")).mkdir()
        with chdir(folder):
            yield


def _execute(arguments):
    try:
        return call(*arguments, columns=400)
    finally:
        while pool._loaded_models:  # a model's process ends with its command
            pool._loaded_models.popitem()[1].close()


def _at(point, nth, act):
    calls = count(1)

    def action(reached):
        if reached == point and next(calls) == nth:
            act()

    return action


def _killers(kill):
    return [_at(*kill, lambda: os.kill(os.getpid(), signal.SIGKILL))] if kill else []


@contextmanager
def _forked(arguments, actions, at_end=lambda: None):
    """Start a command with actions at its fault points. Yield a function that waits for its end."""
    receiver, sender = FORKS.Pipe(duplex=False)

    def execute():
        fault_points.actions.extend(actions)
        done = _execute(arguments)
        at_end()
        sender.send(Done(done.code, "", done.err[-2_000:]))  # so that it fits into the pipe

    def wait():
        process.join()
        assert process.exitcode in (0, KILLED), f"the command crashed with {process.exitcode}"
        return Done(KILLED, "", "") if process.exitcode else receiver.recv()

    process = FORKS.Process(target=execute)
    with receiver, sender:
        process.start()
        try:
            yield wait
        finally:
            process.kill()
            process.join()
