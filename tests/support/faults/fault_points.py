"""What happens at the fault points of the program: it dies, stops, or runs out of disk.

    QUORUMLAB_FAULT=commit.rows:3:kill

makes the third call of `fault_point("commit.rows")` in a process kill it. A fourth part names a file: the
fault happens only while it does not exist, and makes it, so that it happens once among all
processes. Call 0 is each of them. Several faults are separated by commas. Programs that tests start load
this file, see `tests/support/faults/startup`. With QUORUMLAB_FAULT_ONLY_HERE=1, the programs that they
start in turn do not.
"""

from __future__ import annotations

import errno
import os
import signal
import threading
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

VARIABLE = "QUORUMLAB_FAULT"


class Fault(NamedTuple):
    """What happens at which call of which point."""

    point: str
    call: int
    action: str
    once: str | None


def _fail(code: int) -> None:
    raise OSError(code, os.strerror(code))


_LEAKED: list[bytearray] = []


def _leak() -> None:
    _LEAKED.append(bytearray(256 << 10))


def _delay() -> None:
    until = time.perf_counter() + 0.02
    while time.perf_counter() < until:
        pass


ACTIONS: dict[str, Callable[[], object]] = {
    "kill": lambda: os.kill(os.getpid(), signal.SIGKILL),
    "interrupt": lambda: os.kill(os.getpid(), signal.SIGINT),
    # After `os.kill`, this thread would go on until the main thread has taken the signal.
    "stop": lambda: signal.raise_signal(signal.SIGSTOP),
    "full": lambda: _fail(errno.ENOSPC),
    "broken": lambda: _fail(errno.EIO),
    "hang": lambda: threading.Event().wait(),
    "leak": _leak,
    "delay": _delay,
}
"""What may happen at a point."""


def parse_faults(text: str) -> tuple[Fault, ...]:
    """Return the faults that a text asks for.

    Raises:
        ValueError: it is no list of POINT:CALL:ACTION[:FILE].

    >>> parse_faults("commit.rows:3:kill")
    (Fault(point='commit.rows', call=3, action='kill', once=None),)
    """
    faults = []
    for part in filter(None, text.split(",")):
        point, call, action, once = (*part.split(":", 3), "", "", "", "")[:4]
        if not call.isdecimal() or action not in ACTIONS:
            raise ValueError(f"{VARIABLE}={part!r} is no POINT:CALL:ACTION[:FILE]")
        faults.append(Fault(point, int(call), action, once or None))
    return tuple(faults)


_FAULTS = parse_faults(os.environ.get(VARIABLE, ""))
_CALLS: Counter[str] = Counter()


def fault_point(point: str) -> None:
    """Say that the program is at a point."""
    _CALLS[point] += 1
    for fault in _FAULTS:
        if fault.point == point and fault.call in (0, _CALLS[point]):
            if fault.once is not None:
                try:
                    Path(fault.once).touch(exist_ok=False)
                except FileExistsError:
                    continue
            ACTIONS[fault.action]()
