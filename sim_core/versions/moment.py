"""One look at the project for all points of an experiment, however long composing them takes."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import Path

from quorumlab.sim_core.versions.version import Version


@dataclass(frozen=True)
class Moment:
    """The versions that were frozen for one experiment."""

    workspace: Path | None = None
    """The workspace, if it was chosen apart from the composed values."""
    versions: dict[str, Version] = field(default_factory=dict)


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
