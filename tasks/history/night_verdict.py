"""The verdict on a scheduled experiment, as stored in `regression.json` and as shown to users."""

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
"""Largest replicate count to recommend. More is impractical for a study that runs every night."""


class Status(StrEnum):
    """The result of a scheduled experiment's regression test."""

    PASSED = "passed"
    WORSE = "worse"
    ACCEPTED = "accepted"


class Night(BaseModel, frozen=True):
    """The verdict on one scheduled experiment (a *night*) of a study."""

    name: str
    study: str
    status: Status = Status.PASSED
    reference: str | None = None
    """The last experiment that passed or was accepted, or None for the study's first experiment.

    That experiment is the reference for every result, except those listed in `held` in that
    experiment's verdict.
    """
    changes: tuple[str, ...] = ()
    """The files, libraries and settings that differ from `reference`."""
    worse: tuple[str, ...] = ()
    others: tuple[str, ...] = ()
    """The remaining verdicts, significant ones first."""
    notes: tuple[str, ...] = ()
    undecided: tuple[str, ...] = ()
    """The results that may or may not be worse, because there are too few replicates to tell."""
    replicates_needed: int | None = None
    """The approximate number of replicates needed to decide `undecided`, if it can be estimated."""
    held: tuple[Held, ...] = ()
    """The results that keep an earlier experiment as their reference.

    If the user accepts this experiment, it becomes the reference for these results too.
    """
    slower: tuple[str, ...] = ()
    """Sentences on points that run slower than the reference. They do not affect `status`."""
    speed: tuple[str, ...] = ()
    """The remaining sentences about speed."""
    speed_undecided: tuple[str, ...] = ()
    """The points for which there was too little time to confirm or rule out a slowdown."""
    speed_held: dict[str, str] = {}
    """For each point that keeps an earlier speed reference, the name of that experiment.

    If the user accepts this experiment, it becomes the speed reference instead.
    """
    decided_at: float = Field(default_factory=time.time)
    outcomes: tuple[Outcome, ...] = ()
    """The outcomes that quorumlab chose. The next scheduled experiment also compares them."""

    @property
    def outcome(self) -> str:
        """The status as text, with a qualifier if results are undecided or runs are slower."""
        words = str(self.status)
        if self.undecided and self.status == Status.PASSED:
            words += ", but too few replicates to know"
        if self.slower:
            words += ", and slower"
        return words

    @property
    def headline(self) -> str:
        """A summary that names the changes, the first worsened result and any undecided results."""
        if self.reference is None:
            return "This is the study's first experiment. The next will be compared with it."
        if self.changes:
            sentences = [f"Since {self.reference}: {listed(self.changes)}"]
        else:
            sentences = [f"Nothing has changed since {self.reference}, so nothing was simulated"]
        sentences += self._result_sentences()
        if self.slower:
            sentences.append(_first_with_count(self.slower))
        if self.speed_undecided:
            points = some(self.speed_undecided)
            sentences.append(f"There was too little time to know the speed of {points}")
        return " ".join(f"{sentence}." for sentence in sentences)

    def _result_sentences(self) -> list[str]:
        sentences = [_first_with_count(self.worse)] if self.worse else []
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
        """The advice to show when the results are worse."""
        return f"If this is intended, run: quorumlab accept {self.name}"

    def to_markdown(self) -> str:
        """Return the verdict as a Markdown page."""
        parts = [f"# {self.name}: {self.outcome}", for_markdown(self.headline)]
        if self.status == Status.WORSE:
            parts.append(for_markdown(self.advice))
        sections = {
            "Worse": self.worse,
            "Notes": self.notes,
            "Speed": (*self.slower, *self.speed),
            "Other results": self.others,
            "References that stay": self._reference_lines(),
        }
        for title, lines in sections.items():
            items = [f"- {for_markdown(line)}" for line in lines[:MAX_SENTENCES]]
            if len(lines) > MAX_SENTENCES:
                items.append(f"- more in {FILE}")
            if items:
                parts += [f"## {title}", "\n".join(items)]
        return "\n\n".join(parts)

    def _reference_lines(self) -> tuple[str, ...]:
        if self.status != Status.PASSED:
            return ()
        results: dict[str, list[str]] = {}
        for result in self.held:
            results.setdefault(result.night, []).append(f"{result.metric} of {result.point}")
        for point, night in self.speed_held.items():
            results.setdefault(night, []).append(f"the speed of {point}")
        return tuple(f"{night}: {listed(names)}" for night, names in results.items())


def _first_with_count(sentences: tuple[str, ...]) -> str:
    first, *others = sentences
    return f"{first}, and {len(others)} more" if others else first
