"""Notice that a run has changed a variable of a library, which the next run of this process would find.

For example, a library's `_next_id += 1` is reported as `library._next_id`. All later runs then get new
interpreters. That may be needless, but no comparison of a few runs could show that the change never matters.

The libraries that the model's code imports are looked through: the variables of their modules, the
attributes of the classes and objects in these variables, and what their containers hold. The caches of
`functools` do not count. The large numerical libraries and Python's own would take too long. In them,
only a replaced function of the top-level module is noticed.
"""

from __future__ import annotations

import itertools
import sys
from collections import deque
from collections.abc import Iterator
from types import FunctionType, ModuleType
from typing import Any

from .libraries import copy, is_well_known
from .protocol import PACKAGE_FOLDER

LOOKED_THROUGH = ("mesa", "simpy")
"""These well-known libraries are small, and models build on their classes. Their own caches and counters
of events change in each run and affect no result, so only what is replaced in them counts."""
PLAIN = frozenset((int, float, str, bytes, bool, type(None)))
CONTAINERS = (list, tuple, set, deque)
MAX_ITEMS = 10_000
MAX_DEPTH = 5
"""Of a larger container only the length counts, and of a deeper one only its identity."""


class LibraryChanges:
    """What the variables of the model's libraries were before the first run."""

    def __init__(self, model_module: str) -> None:
        packages = {*copy().get("modules", ()), model_module.partition(".")[0]} - {""}
        self._shallow = {name for name in packages - {*LOOKED_THROUGH} if is_well_known(name)}
        self._deep = packages - self._shallow
        self._first: dict[str, dict[str, object]] = {}
        self._n_libraries = 0

    def take_as_unchanged(self, libraries: set[str]) -> list[str]:
        """Note the present state of the modules that are new among these. Return those that are watched."""
        if len(libraries) == self._n_libraries:
            return []
        self._n_libraries = len(libraries)
        new = libraries - self._first.keys()
        watched = [n for n in new if n in self._shallow or n.partition(".")[0] in self._deep]
        self._first.update({name: self._state_of(name) for name in watched})
        return sorted(watched)

    def first_change(self, libraries: set[str]) -> str | None:
        """Return a variable that has changed, or a module that a run has imported and may have changed."""
        for name, first in self._first.items():
            now = self._state_of(name)
            keys = first if name in self._shallow else {**first, **now}
            if now != first and (key := next((k for k in keys if now.get(k) != first.get(k)), "")):
                return f"{name}.{key}"
        new = self.take_as_unchanged(libraries)
        return next((name for name in new if not is_well_known(name.partition(".")[0])), None)

    def _state_of(self, name: str) -> dict[str, object]:
        variables = getattr(sys.modules.get(name), "__dict__", {})
        if name in self._shallow:
            return {key: id(value) for key, value in list(variables.items()) if callable(value)}
        mark_of = _identity_of if name.partition(".")[0] in LOOKED_THROUGH else _content_of
        return {place: mark_of(value) for place, value in _places(variables, name)}


def _places(variables: dict[str, Any], module: str) -> Iterator[tuple[str, object]]:
    for key, value in list(variables.items()):
        kind = type(value)
        if key.startswith("__") or issubclass(kind, ModuleType):
            continue
        yield key, value
        if issubclass(kind, type) and getattr(value, "__module__", None) == module:
            for name, part in _attributes_of(value).items():
                if name != "__slotnames__":  # copying an object adds it to the class
                    yield f"{key}.{name}", part


def _attributes_of(value: Any) -> dict[str, Any]:
    """Return an object's attributes without running its code, which could do anything in a proxy."""
    try:
        return dict(object.__getattribute__(value, "__dict__"))
    except AttributeError:
        return {}


def _identity_of(value: Any) -> object:
    """Return something that differs if a value was replaced, except by a function of this package."""
    while type(value) is FunctionType and value.__code__.co_filename.startswith(PACKAGE_FOLDER):
        value = getattr(value, "__wrapped__", None)
    return repr(value) if type(value) in PLAIN else id(value)


def _content_of(value: Any, depth: int = 0) -> object:
    """Return something that differs if a value was replaced or changed."""
    kind = type(value)
    if kind in PLAIN or kind is itertools.count:
        return repr(value)
    if depth == MAX_DEPTH or issubclass(kind, (type, FunctionType, ModuleType)):
        return id(value)
    if kind.__name__ == "ndarray":
        return hash(value.tobytes())
    if issubclass(kind, (dict, *CONTAINERS)):
        if len(value) > MAX_ITEMS:
            return len(value)
        items = itertools.chain(value, value.values()) if issubclass(kind, dict) else value
        return [_content_of(item, depth + 1) for item in items]
    if kind.__module__ == "logging":  # a logger remembers which levels it was asked about
        return id(value)
    return id(value), _content_of(_attributes_of(value), depth + 1)
