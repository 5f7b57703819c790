"""One look at the project for all points of an experiment, however long composing them takes."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar, cast

Fact = TypeVar("Fact")


@dataclass(frozen=True)
class Moment:
    """What was found out for one experiment."""

    workspace: Path | None = None
    """The workspace, if it was chosen apart from the composed values."""
    facts: dict[str, Any] = field(default_factory=dict)

    def once(self, key: str, find: Callable[[], Fact]) -> Fact:
        """Return what `find` returned the first time that this key was asked for."""
        if key not in self.facts:
            self.facts[key] = find()
        return cast("Fact", self.facts[key])


_current: ContextVar[Moment] = ContextVar("moment")


@contextmanager
def one_moment(workspace: Path | None) -> Iterator[None]:
    """Freeze each model at most once in a block."""
    token = _current.set(Moment(workspace))
    try:
        yield
    finally:
        _current.reset(token)


def current_moment() -> Moment:
    """Return the moment of the enclosing `one_moment`, or a new one."""
    return _current.get(Moment())
