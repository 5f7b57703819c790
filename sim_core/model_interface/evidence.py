"""What can be seen of a run that has no result: one that is still going, or has failed."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

MAX_PRINTED_BYTES = 2**18
"""Only so many bytes from the end of a run's printed output are kept."""


class NewOutput(NamedTuple):
    """What a run has printed since the last look."""

    content: bytes = b""
    is_first: bool = False
    """Whether the content replaces the output so far. Otherwise it continues that output."""


class Look(NamedTuple):
    """Where a run stands."""

    step: int
    """The number of steps that the run has completed."""
    stack: Callable[[], str]
    """Returns the run's stack. It can be pickled, and called in any process of the run's
    machine."""
    printed: NewOutput = NewOutput()
    logged: tuple[tuple[str, float], ...] = ()
    """The latest value of some names that the run has logged to a tracker."""


@dataclass(frozen=True)
class Evidence:
    """What a failed run has left."""

    step: int = 0
    stack: str = ""
    """Where the run stood, if it was stopped."""
    files: Mapping[str, bytes] = field(default_factory=dict)
    """What the run has printed and written, by relative path."""


class SeparateProcess(ABC):
    """A `Simulation` whose model runs in another process."""

    @abstractmethod
    def look(self) -> Look:
        """Say where the run stands. Another thread calls this while it advances."""

    @abstractmethod
    def evidence(self) -> Evidence:
        """Return what the run has left, after `advance` has raised an error."""
