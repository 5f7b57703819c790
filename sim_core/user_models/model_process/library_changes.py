"""Notice that a run has changed a variable of a library, which the next run of this process will find.

Such a change is no proof of harm, since most are caches. It only tells quorumlab when to compare a run
with one in a new interpreter (`user_models/library_check.py`). For example, a library's
`_next_id += 1` is reported as the place `library._next_id`, once.

The libraries that the model's code imports are looked through: the variables of their modules, and the
attributes of the classes and objects in these variables. The large numerical libraries and Python's own
would take too long. In them, only a replaced function of the top-level module is noticed.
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
CONTAINERS = (dict, list, set, deque)
MAX_ITEMS = 100
"""Of a larger container, only the length counts."""


class LibraryChanges:
    """What the variables of the model's libraries were when this process first saw them."""

    def __init__(self, model_module: str) -> None:
        packages = {*copy().get("modules", ()), model_module.partition(".")[0]} - {""}
        self._shallow = {name for name in packages - {*LOOKED_THROUGH} if is_well_known(name)}
        self._deep = packages - self._shallow
        self._first: dict[str, dict[str, object]] = {}
        self._n_libraries = 0
        self._reported: set[str] = set()

    def take_as_unchanged(self) -> None:
        """Make the present state the one to compare with."""
        self.new_places(set(sys.modules))

    def new_places(self, libraries: set[str]) -> list[str]:
        """Return the places that have changed and were not reported yet. A newly imported module is one."""
        places = []
        for name, first in self._first.items():
            now = self._state_of(name)
            if now != first:
                keys = first.keys() | now.keys() if name not in self._shallow else first
                places += [f"{name}.{key}" for key in keys if now.get(key) != first.get(key)]
        if len(libraries) != self._n_libraries:
            self._n_libraries = len(libraries)
            for name in libraries - self._first.keys():
                is_deep = name.partition(".")[0] in self._deep
                if is_deep or name in self._shallow:
                    self._first[name] = self._state_of(name)
                    places += [name] if is_deep else []
        new = sorted(set(places) - self._reported)
        self._reported.update(new)
        return new

    def _state_of(self, name: str) -> dict[str, object]:
        variables = getattr(sys.modules.get(name), "__dict__", {})
        if name in self._shallow:
            return {key: id(value) for key, value in list(variables.items()) if callable(value)}
        mark_of = _identity_of if name.partition(".")[0] in LOOKED_THROUGH else _mark_of
        return {place: mark_of(value) for place, value in _places(variables, name)}


def _places(variables: dict[str, Any], module: str) -> Iterator[tuple[str, object]]:
    for key, value in list(variables.items()):
        kind = type(value)
        if key.startswith("__") or issubclass(kind, ModuleType):
            continue
        yield key, value
        if issubclass(kind, type):
            has_parts = getattr(value, "__module__", None) == module
        else:
            has_parts = kind is not FunctionType
        if has_parts:
            for name, part in _attributes_of(value):
                if name != "__slotnames__":  # copying an object adds it to the class
                    yield f"{key}.{name}", part


def _attributes_of(value: Any) -> list[tuple[str, Any]]:
    """Return an object's attributes without running its code, which could do anything in a proxy."""
    try:
        return list(object.__getattribute__(value, "__dict__").items())
    except AttributeError:
        return []


def _identity_of(value: Any) -> object:
    """Return something that differs if a value was replaced, except by a function of this package."""
    while type(value) is FunctionType and value.__code__.co_filename.startswith(PACKAGE_FOLDER):
        value = getattr(value, "__wrapped__", None)
    return repr(value) if type(value) in PLAIN else id(value)


def _mark_of(value: Any) -> object:
    """Return something that differs if a value was replaced, or has other items."""
    kind = type(value)
    if kind in PLAIN or kind is itertools.count:
        return repr(value)
    if issubclass(kind, CONTAINERS):
        if len(value) > MAX_ITEMS:
            return len(value)
        items = value.values() if issubclass(kind, dict) else value
        return [repr(item) if type(item) in PLAIN else id(item) for item in items]
    if kind.__name__ == "_lru_cache_wrapper":
        return value.cache_info().currsize
    return id(value)
