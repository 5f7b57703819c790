"""What can be seen of a run that has no result: one that is still going, or has failed."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

MAX_PRINTED_BYTES = 2**18
"""Of a run's output, the last ones are kept."""


class NewOutput(NamedTuple):
    """What a run has printed since the last look."""

    content: bytes = b""
    is_first: bool = False
    """Whether it takes the place of what came before."""


class Look(NamedTuple):
    """Where a run stands."""

    step: int
    """Steps that it has completed."""
    stack: Callable[[], str]
    """Returns its stack, in any process of its machine. It can be pickled."""
    printed: NewOutput = NewOutput()


@dataclass(frozen=True)
class Evidence:
    """What a failed run has left."""

    step: int = 0
    stack: str = ""
    """Where it stood, if it was stopped."""
    files: Mapping[str, bytes] = field(default_factory=dict)
    """What it has printed and written, by relative path."""


class SeparateProcess(ABC):
    """A `Simulation` whose model runs in another process."""

    @abstractmethod
    def look(self) -> Look:
        """Say where the run stands. Another thread calls this while it advances."""

    @abstractmethod
    def evidence(self) -> Evidence:
        """Return what the run has left, after `advance` has raised an error."""
