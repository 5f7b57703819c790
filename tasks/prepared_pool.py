"""Let a child process import a slow library and call it, while the driver does something else.

Great Expectations takes seconds to import, and vl-convert holds the interpreter's lock while it draws.
In the driver, either would stall the scheduler, and then the answer. So:

    DRAWING = PreparedPool(start_engine, most=4)
    DRAWING.start()                          # early: each helper calls `start_engine`
    png = DRAWING.call(as_png, svg)          # later: a free helper does the work

Such a process is a *helper*. Helpers exist only where they can be forks. A new interpreter would
import more than it saves, and a notebook keeps its imports for the next call anyway.
Without a helper, `call` does the work itself.
"""

from __future__ import annotations

import atexit
import gc
import logging
import os
import queue
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, ParamSpec, TypeVar, cast

from quorumlab.sim_core.errors import QuorumlabError
from quorumlab.sim_core.system.machine.operating_system import usable_processors
from quorumlab.tasks.child_process import ChildProcess, from_parent
from quorumlab.tasks.fork_servers import fork_server

LOG = logging.getLogger("quorumlab.experiment")
NICE = 5
"""Runs get three times as much of a processor. With a still lower priority, other programs could starve it."""
P = ParamSpec("P")
Result = TypeVar("Result")


class PreparedPool:
    """A few processes that are prepared in the same way. They end with the command."""

    def __init__(self, prepare: Callable[[], object], most: int = 1) -> None:
        """Start nothing yet. There will be at most one helper for each processor."""
        self._prepare = prepare
        self._most = most
        self._free = queue.SimpleQueue[ChildProcess | None]()
        """None stands for a helper that has ended."""
        self.n_started = 0

    def start(self) -> None:
        """Start the helpers, unless they have been started or cannot be forks."""
        while fork_server() and self.n_started < min(self._most, usable_processors()):
            try:
                helper = ChildProcess(__name__)
                helper.connection.send(self._prepare)
            except OSError as error:
                LOG.info("no helper starts, so the command does its work: %s", error)
                return
            atexit.register(helper.close)  # or it would first finish its import
            self._free.put(helper)
            self.n_started += 1

    def call(self, work: Callable[P, Result], *arguments: P.args, **options: P.kwargs) -> Result:
        """Return the result of a function, which a helper calls if there is one. Any thread may ask.

        Raises:
            QuorumlabError: the function has raised it.
        """
        if self.n_started and (answer := self._ask((work, arguments, options))) is not None:
            result, error = answer
            if error is not None:
                raise error
            return cast("Result", result)
        return work(*arguments, **options)

    def _ask(self, request: object) -> tuple[Any, QuorumlabError | None] | None:
        helper = self._free.get()
        answer = None
        try:
            if helper is not None:
                helper.connection.send(request)
                answer = helper.connection.recv()
        except (EOFError, OSError):  # as for lack of memory. A bug will show in the command, too
            assert helper is not None
            LOG.info("the command does the work of a helper, whose %s", helper.cause_of_death())
        finally:
            if helper is not None and answer is None:  # after Ctrl-C, its answer would come later
                helper.close()
            self._free.put(None if answer is None else helper)
        return answer


def main() -> None:
    """Prepare, and then answer each call with its result and its error."""
    os.nice(NICE)
    with suppress(OSError):  # Linux may share the processors among sessions first, and ours is new
        Path("/proc/self/autogroup").write_text(str(NICE), "ascii")
    gc.set_threshold(100_000, 20, 20)  # collecting garbage takes an eighth of the time of imports
    command, _ = from_parent()
    with suppress(EOFError, ConnectionError):  # the command has ended
        command.recv()()
        while True:
            work, arguments, options = command.recv()
            answer: tuple[object, QuorumlabError | None]
            try:
                answer = work(*arguments, **options), None
            except QuorumlabError as error:
                answer = None, error
            command.send(answer)
            del work, arguments, options, answer  # they may be large


if __name__ == "__main__":
    main()
