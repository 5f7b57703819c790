"""The verdict on a night, as `regression.json` stores it and as people read it."""

from __future__ import annotations

import time
from enum import StrEnum

from pydantic import BaseModel, Field

from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.references import Held
from quorumlab.sim_core.analysis.regression import NO_DIRECTION
from quorumlab.sim_core.metrics.outcomes import Outcome
from quorumlab.sim_core.text.escaping import for_markdown
from quorumlab.sim_core.text.messages import listed

FILE = "regression.json"
MAX_SENTENCES = 200
MOST_REPLICATES = 1_000
"""More replicates are no practical advice for a study that runs every night."""


class Status(StrEnum):
    """How a night has ended."""

    PASSED = "passed"
    WORSE = "worse"
    ACCEPTED = "accepted"


class Night(BaseModel, frozen=True):
    """The verdict on one dated experiment of a study."""

    name: str
    study: str
    status: Status = Status.PASSED
    reference: str | None = None
    """The last night that had passed or was accepted; None for the first. It is the reference of
    every result that it does not list in `held`."""
    changes: tuple[str, ...] = ()
    """Files, libraries and settings that differ from those of `reference`."""
    worse: tuple[str, ...] = ()
    others: tuple[str, ...] = ()
    """The remaining verdicts, significant ones first."""
    notes: tuple[str, ...] = ()
    undecided: tuple[str, ...] = ()
    """The results that have too few replicates to show or to rule out that they are worse."""
    replicates_needed: int | None = None
    """About how many would decide them, if that can be told."""
    held: tuple[Held, ...] = ()
    """The results whose reference stays an earlier night, unless this one is accepted."""
    slower: tuple[str, ...] = ()
    """The points whose runs take longer than in the reference's version. They leave `status` alone."""
    speed: tuple[str, ...] = ()
    """The remaining sentences about speed."""
    speed_undecided: tuple[str, ...] = ()
    """The points for which there was too little time to show or to rule out a slowdown."""
    speed_held: dict[str, str] = {}
    """The earlier night that stays the reference of a point's speed, unless this one is accepted."""
    decided_at: float = Field(default_factory=time.time)
    outcomes: tuple[Outcome, ...] = ()
    """The outcomes that quorumlab has chosen, which the next night compares too."""

    @property
    def outcome(self) -> str:
        """The status in words, which do not call a night passed without saying what is open."""
        words = str(self.status)
        if self.undecided and self.status == Status.PASSED:
            words += ", but too few replicates to know"
        if self.slower:
            words += ", and slower"
        return words

    @property
    def headline(self) -> str:
        """What has changed, the first thing that got worse, and what is not known."""
        if self.reference is None:
            return "This is the first night of the study. The next will be compared with it."
        if self.changes:
            sentences = [f"Since {self.reference}: {listed(self.changes)}"]
        else:
            sentences = [f"Nothing has changed since {self.reference}, so nothing was simulated"]
        sentences += self._on_results()
        if self.slower:
            sentences.append(_first_of(self.slower))
        if self.speed_undecided:
            points = some(self.speed_undecided)
            sentences.append(f"There was too little time to know the speed of {points}")
        return " ".join(f"{sentence}." for sentence in sentences)

    def _on_results(self) -> list[str]:
        sentences = [_first_of(self.worse)] if self.worse else []
        if self.undecided:
            verb = "is" if len(self.undecided) == 1 else "are"
            text = (
                f"There are too few replicates to know whether {some(self.undecided)} {verb} worse"
            )
            if self.replicates_needed is not None and self.replicates_needed <= MOST_REPLICATES:
                text += f"; about {self.replicates_needed:,} would tell"
            sentences.append(text)
        if sentences or not (self.changes or self.others):
            return sentences
        if not self.others:
            return ["No result could be compared"]
        undirected = [note for note in self.notes if note.startswith(NO_DIRECTION)]
        return ["No result is worse by more than the smallest effect", *undirected]

    @property
    def advice(self) -> str:
        """What to do about a worse night."""
        return f"If this is intended, run: quorumlab accept {self.name}"

    def to_markdown(self) -> str:
        """Return the verdict as a page."""
        parts = [f"# {self.name}: {self.outcome}", for_markdown(self.headline)]
        if self.status == Status.WORSE:
            parts.append(for_markdown(self.advice))
        sections = {
            "Worse": self.worse,
            "Notes": self.notes,
            "Speed": (*self.slower, *self.speed),
            "Other results": self.others,
            "References that stay": self._on_references(),
        }
        for title, lines in sections.items():
            items = [f"- {for_markdown(line)}" for line in lines[:MAX_SENTENCES]]
            if len(lines) > MAX_SENTENCES:
                items.append(f"- more in {FILE}")
            if items:
                parts += [f"## {title}", "\n".join(items)]
        return "\n\n".join(parts)

    def _on_references(self) -> tuple[str, ...]:
        if self.status != Status.PASSED:
            return ()
        results: dict[str, list[str]] = {}
        for each in self.held:
            results.setdefault(each.night, []).append(f"{each.metric} of {each.point}")
        for point, night in self.speed_held.items():
            results.setdefault(night, []).append(f"the speed of {point}")
        return tuple(f"{night}: {listed(names)}" for night, names in results.items())


def _first_of(sentences: tuple[str, ...]) -> str:
    first, *others = sentences
    return f"{first}, and {len(others)} more" if others else first
