"""Look into the arguments that JSON cannot hold, so that a seed is found there too."""

from __future__ import annotations

import dataclasses
from collections import deque
from typing import Any

from ..protocol import Values

MAX_PARTS = 10_000
"""An argument with more parts is data, and its further parts are not searched."""
COPIERS = ("dict", "copy", "deepcopy", "math", "inf", "float")


def default_value(default: Any) -> Any:
    """Return a default. That of a data class's field is made only if that can have no effect."""
    if not isinstance(default, dataclasses.Field):
        return default
    factory: Any = default.default_factory
    if type(getattr(factory, "__self__", None)) is dict and factory.__name__ == "copy":
        return factory()
    code = getattr(factory, "__code__", None)
    if code is None or code.co_freevars or code.co_argcount:
        return default
    values = (factory.__globals__.get(name) for name in code.co_names if name not in COPIERS)
    return factory() if all(type(each) in (dict, int, float, str) for each in values) else default


def integers_in(value: Any, name: str) -> Values:
    """Return the integers in a dictionary, a record or another object, by their dotted places.

    >>> from types import SimpleNamespace
    >>> integers_in(SimpleNamespace(rate=0.5, run={"seed": 3}), "config")
    {'config.run.seed': 3}
    """
    found = {}
    seen = {}
    pending = deque([(name, value)])
    for _ in range(MAX_PARTS):
        if not pending:
            break
        path, part = pending.popleft()
        if type(part) is int:
            found[path] = part
        elif id(part) not in seen:
            seen[id(part)] = part
            pending.extend((f"{path}.{key}", each) for key, each in _named_parts(part).items())
    return found


def _named_parts(value: Any) -> Values:
    kind = type(value)
    if issubclass(kind, dict):
        return {key: part for key, part in value.items() if isinstance(key, str)}
    if issubclass(kind, tuple):
        return dict(zip(getattr(kind, "_fields", ()), value))
    if dataclasses.is_dataclass(kind):
        return {each.name: getattr(value, each.name, None) for each in dataclasses.fields(kind)}
    if kind.__name__ == "module" or callable(value):
        return {}
    named = getattr(value, "__dict__", {}).items()
    return {key: part for key, part in named if not key.startswith("_")}
