"""Pass Python's audit events to their listeners, through one hook.

Python calls every audit hook for every event, also for each `id()` and each `frame.f_code`, and cannot
remove a hook. With one hook for each listener, `copy.deepcopy` took four times as long. So there is only one.
It is a plain function, since Python looks for an attribute of each hook, and a bound method is slow to deny it.

This runs before a user's script, so it imports no module that the script's folder could replace.
"""

from __future__ import annotations

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from typing import Any

_listeners: dict[str, list[Callable[[str, tuple[Any, ...]], object]]] = {}


def listen(events: Iterable[str], listener: Callable[[str, tuple[Any, ...]], object]) -> None:
    """Call a function with the name and the arguments of each of these events, until the process ends."""
    if not _listeners:
        sys.addaudithook(_hook)
    for event in set(events):
        _listeners.setdefault(event, []).append(listener)


def source_of_event() -> Any:
    """Return the frame that has raised the present event. Only a listener itself may call this."""
    return sys._getframe(2).f_back  # noqa: SLF001


def _hook(event: str, arguments: tuple[Any, ...]) -> None:
    if event in _listeners:
        for listener in _listeners[event]:
            listener(event, arguments)
