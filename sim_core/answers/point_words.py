"""Name a point by its values. Its label stays in files, commands and frames, where programs look it up.

A sweep makes labels such as `burnt_delivery_interval-5_reorder_threshold-2`. A table cannot be sorted by
that, and a sentence with three of them cannot be read. So a label is taken apart again, into the name that
the user has given and the swept values:

    in a sentence     (burnt, delivery_interval 5, reorder_threshold 2)
    in a table        the columns `part`, `delivery_interval` and `reorder_threshold`

A name that all points share is left out. A label that does not spell out its point's values is the
user's own name, such as `five-vote`, and stays as it is. The exception is a label that
`experiment.labels` has made for a point of a grid. Such a point is named by its part and by the
values that vary in the part.

The analyses write their sentences with labels, and `PointWords.in_answer` rewords them at the end. So no
analysis needs to know how a point is shown, and a new one gets the words without any work.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise
from typing import Any, NamedTuple

from quorumlab.sim_core.answers.statements import Answer
from quorumlab.sim_core.inference.factors import (
    Factor,
    PointResult,
    factors_of,
    points_of,
    varying_factors,
    with_formulas,
)
from quorumlab.sim_core.results.records.record import RunRecord

MAY_BE_LABEL = re.compile(r"""(?<![=\w/'".+-])(?<!--baseline )\w[\w.+/-]*\w""")
"""A word of a sentence. An option's value is excluded, since users may paste that command."""
NUMBERED = re.compile(r"\b[pt]\d+\b")
"""The label of a point that a design or a search has made."""
NOT_IN_LABELS = re.compile(r"[^A-Za-z0-9_.-]+")


class Pieces(NamedTuple):
    """A label split into a name and swept values."""

    name: str
    values: tuple[tuple[int, str], ...] = ()
    """The place of each swept factor among those that vary, and its value in words."""


class PointWords:
    """The words for the points of an experiment."""

    def __init__(self, points: Sequence[PointResult]) -> None:
        self._points = points
        self._varying = varying_factors(points)
        self.places = {point.label: place for place, point in enumerate(points)}
        """The place of each point among the values of a factor."""

    @classmethod
    def of(cls, records: Sequence[RunRecord]) -> PointWords:
        """Return the words for the points of some runs."""
        examples = {run.label: run for run in records}
        return cls(points_of(list(examples), list(examples.values())))

    @cached_property
    def pieces(self) -> dict[str, Pieces]:
        """The pieces of each label."""
        by_label = {label: self._pieces_at(place) for label, place in self.places.items()}
        if len({pieces.name for pieces in by_label.values()}) == 1:
            by_label = {
                label: pieces._replace(name="")
                for label, pieces in by_label.items()
                if pieces.values
            }
        uses = Counter(by_label.values())
        return {
            label: by_label[label] if uses[by_label.get(label, Pieces(""))] == 1 else Pieces(label)
            for label in self.places
        }

    def _pieces_at(self, place: int) -> Pieces:
        point = self._points[place]
        part = point.parts[0] if point.parts else ""
        swept = self._swept_in.get(part, [])
        pieces = _pieces_of(point.label, self._varying, place, part, swept)
        if not pieces.values and swept and not NUMBERED.search(point.label):
            values = (
                (axis, self._varying[axis].text(self._varying[axis].values[place]))
                for axis in swept
            )
            pieces = Pieces(part, tuple(values))
        is_shared = bool(pieces.values) and pieces.name == part
        return pieces._replace(name="+".join(point.parts)) if is_shared else pieces

    @cached_property
    def _swept_in(self) -> dict[str, list[int]]:
        """The places of the factors that vary within each part."""
        members: dict[str, list[PointResult]] = {}
        for point in self._points:
            for part in point.parts:
                members.setdefault(part, []).append(point)
        places = {factor.name: place for place, factor in enumerate(self._varying)}
        return {
            part: [
                places[factor.name]
                for factor in factors_of(with_formulas(points))
                if factor.name in places
            ]
            for part, points in members.items()
        }

    @cached_property
    def swept(self) -> list[Factor]:
        """The factors that labels spell out, in that order."""
        places = dict.fromkeys(
            place for pieces in self.pieces.values() for place, _ in pieces.values
        )
        return [self._varying[place] for place in places]

    @cached_property
    def factors(self) -> list[Factor]:
        """The factors that tell the points apart."""
        if self.swept and not any(NUMBERED.search(pieces.name) for pieces in self.pieces.values()):
            return self.swept
        return [
            *self.swept,
            *(factor for factor in factors_of(self._points) if factor not in self.swept),
        ]

    def words(self, label: str) -> str:
        """Return the words for a point, such as `burnt, rain 2`."""
        name, values = self.pieces.get(label, Pieces(label))
        words = (f"{self._varying[place].short_name} {text}" for place, text in values)
        return ", ".join(filter(None, [name, *words]))

    def in_text(self, text: str) -> str:
        """Return a sentence with words in place of labels. Brackets keep several values together."""

        def reworded(match: re.Match[str]) -> str:
            name, values = self.pieces.get(match[0], Pieces(match[0]))
            words = self.words(match[0])
            is_in_brackets = f"({match[0]})" in text[max(0, match.start() - 1) : match.end() + 1]
            return words if bool(name) + len(values) == 1 or is_in_brackets else f"({words})"

        return MAY_BE_LABEL.sub(reworded, text) if self.swept else text

    def in_answer(self, answer: Answer) -> Answer:
        """Return an answer with words in place of labels."""
        statements = tuple(
            statement._replace(
                claim=self.in_text(statement.claim),
                caution=self.in_text(statement.caution),
                lead=self.in_text(statement.lead),
                aside=self.in_text(statement.aside),
                reference=self.in_text(statement.reference),
            )
            for statement in answer.statements
        )
        return replace(
            answer,
            heading=self.in_text(answer.heading),
            statements=statements,
            notes=tuple(map(self.in_text, answer.notes)),
            legend=self.in_text(answer.legend),
        )


def _pieces_of(
    label: str, factors: Sequence[Factor], point: int, part: str, swept: Sequence[int]
) -> Pieces:
    """Take a label apart, or leave it whole if it says anything but the values of its point.

    Args:
        label: The point's label.
        factors: All factors that vary.
        point: The place of the point among the values of a factor.
        part: The name of the point's part, if it has one.
        swept: The places of the factors that vary within that part.
    """
    after_part = len(part) + 1 if label.startswith(f"{part}_") else 0
    padded = f"_{label.replace('/', '_')}_"
    # By where a piece starts: the place of its factor, and where its value starts.
    by_start: dict[int, tuple[int, int]] = {}
    taken: set[int] = set()
    # A longer key goes first, since `_rate-` also occurs in `_birth_rate-`. Of `birth.rate` and
    # `death.rate`, the one that the part sweeps goes first.
    for place in sorted(
        range(len(factors)), key=lambda axis: (-len(_key_of(factors[axis])), axis not in swept)
    ):
        factor = factors[place]
        value = factor.values[point]
        for match in re.finditer(f"_(?:then-)?{re.escape(_key_of(factor))}-", padded):
            if match.end() not in taken and _spells(padded[match.end() :], value):
                by_start[match.start()] = place, match.end()
                taken.add(match.end())
                break
    if not by_start:
        return Pieces(label)
    keyed = {place for place, _ in by_start.values()}
    for place, factor in enumerate(factors):  # the option of a config group stands alone
        start = padded.find(f"_{factor.values[point]}_", after_part)
        if place not in keyed and isinstance(factor.values[point], str) and start >= 0:
            by_start.setdefault(start, (place, start + 1))
    values = []
    for start, end in pairwise([*sorted(by_start), len(padded) - 1]):
        place, begin = by_start[start]
        factor = factors[place]
        if not _is_spelling(padded[begin:end], factor.values[point]):
            return Pieces(label)
        values.append((place, factor.text(factor.values[point])))
    return Pieces(label[: max(0, min(by_start) - 1)], tuple(values))


def _key_of(factor: Factor) -> str:
    return NOT_IN_LABELS.sub("-", factor.name.rpartition(".")[2]).strip("_-")


def _spells(rest: str, value: Any) -> bool:
    """Return whether the rest of a label begins with a value."""
    return any(_is_spelling(rest[: match.start()], value) for match in re.finditer("_", rest))


def _is_spelling(text: str, value: Any) -> bool:
    if value is None or isinstance(value, bool):
        return text.lower() == {None: "null", True: "true", False: "false"}[value]
    if not isinstance(value, int | float):
        return text == NOT_IN_LABELS.sub("-", str(value)).strip("-")
    is_number = re.fullmatch(r"-?(inf|(\d+\.?\d*|\.\d+)(e-?\d+)?)", text, re.IGNORECASE)
    return bool(is_number) and math.isclose(float(text), value, rel_tol=1e-11)
