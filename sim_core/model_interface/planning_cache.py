"""A cache that lasts while one experiment is planned, so that all its points see the same files.

The engine asks a model about each point separately. To answer, the model may have to store the
user's project or try the user's code, which is slow. And if the user saved a file in between, two
points of one experiment would get different answers. So the caller opens `planning_cache` around
the whole work, and the model asks `current_planning_cache().once(key, find)`.

The cache is a context variable, because the public methods of `Model` have no argument for it. It
ends with its block, so the next experiment of a long-lived process, such as a notebook, sees the
user's edits. Outside such a block, nothing is cached.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar, cast

Fact = TypeVar("Fact")


@dataclass(frozen=True)
class PlanningCache:
    """What models have found out for one experiment."""

    workspace: Path | None = None
    """The workspace, if it was chosen apart from the composed values."""
    facts: dict[str, Any] = field(default_factory=dict)
    experiment: str | None = None
    """The name of the experiment, once that is known."""

    def once(self, key: str, find: Callable[[], Fact]) -> Fact:
        """Return what `find` returned the first time that this key was asked for."""
        if key not in self.facts:
            self.facts[key] = find()
        return cast("Fact", self.facts[key])


_current: ContextVar[PlanningCache] = ContextVar("planning_cache")


@contextmanager
def planning_cache(
    workspace: Path | None, experiment: str | None = None, facts: dict[str, Any] | None = None
) -> Iterator[None]:
    """Share one cache within a block. Blocks that are given the same `facts` share them too."""
    token = _current.set(PlanningCache(workspace, {} if facts is None else facts, experiment))
    try:
        yield
    finally:
        _current.reset(token)


def current_planning_cache() -> PlanningCache:
    """Return the cache of the enclosing `planning_cache`, or a new one."""
    return _current.get(PlanningCache())
