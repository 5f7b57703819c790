"""Sentences in parts, with the points that they name, so that no output has to parse a sentence."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple


class Claim(NamedTuple):
    """A sentence without its caution, or a part of one."""

    words: str
    points: tuple[str, ...] = ()
    """The labels of the points that the claim names, in that order."""
    aside: str = ""
    """The text that follows the words in brackets."""

    @property
    def text(self) -> str:
        """The words with the aside."""
        return f"{self.words} ({self.aside})" if self.aside else self.words


class Caution(NamedTuple):
    """A reason to doubt a claim."""

    gist: str
    """The first clause, which is enough to refer to the caution."""
    rest: str = ""
    """The remainder of the caution, starting with its punctuation."""
    points: tuple[str, ...] = ()
    """The labels that the gist names."""
    reasons: tuple[Caution, ...] = ()

    @property
    def text(self) -> str:
        """The whole caution."""
        because = f", because {worded(self.reasons)}" if self.reasons else ""
        return f"{self.gist}{self.rest}{because}"


Cautions = tuple[Caution, ...]
ONLY_IF_EXACT = Caution(
    "all replicates of each point are identical",
    ", so this is exact only if the model has no randomness",
)
"""One warning covers the whole report, so a sentence only notes that it is `NOT_TESTED`."""
NOT_TESTED = "not tested: identical replicates"


def worded(cautions: Iterable[Caution]) -> str:
    """Return cautions as one string."""
    return "; ".join(caution.text for caution in cautions)
