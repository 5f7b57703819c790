"""Name a point by its values. Its label stays in files, commands and frames, where programs look it up.

A sweep makes labels such as `burnt_delivery_interval-5_reorder_threshold-2`. A table cannot be sorted by
that, and a sentence with three of them cannot be read. So a point is shown by its `Coordinates`, which are
the name that the user has given and the swept values:

    in a sentence     (burnt, delivery_interval 5, reorder_threshold 2)
    in a table        the columns `part`, `delivery_interval` and `reorder_threshold`

A name that all points share is left out. A label that has only names and choices, such as
`five-vote` or `ring_majority`, stays as it is. The exception is a point in a part, such as one that
`experiment.labels` has labelled. It is named by its part and by the values that vary in the part.

The analyses write their sentences with labels, and `PointWords.in_answer` rewords them at the end. So no
analysis needs to know how a point is shown, and a new one gets the words without any work.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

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
from quorumlab.sim_core.runs.points.point_values import plain_name

MAY_BE_LABEL = re.compile(r"""(?<![=\w/'".+-])(?<!--baseline )\w[\w.+/-]*\w""")
"""A word of a sentence. An option's value is excluded, since users may paste that command."""


class Pieces(NamedTuple):
    """The name and the swept values by which a point is shown."""

    name: str
    values: tuple[tuple[int, str], ...] = ()
    """The place of each swept factor among those that vary, and its value in words."""


class PointWords:
    """The words for the points of an experiment."""

    def __init__(self, points: Sequence[PointResult]) -> None:
        self._points = points
        self._varying = varying_factors(points)
        self._axes = {factor.name: axis for axis, factor in enumerate(self._varying)}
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
        name, axes = self._spelled_at(place)
        if not axes and swept and not point.is_numbered:
            name, axes = part, swept
        factors = [self._varying[axis] for axis in axes]
        texts = (factor.text(factor.values[place]) for factor in factors)
        pieces = Pieces(name if axes else point.label, tuple(zip(axes, texts, strict=True)))
        is_shared = bool(pieces.values) and pieces.name == part
        return pieces._replace(name="+".join(point.parts)) if is_shared else pieces

    def _spelled_at(self, place: int) -> tuple[str, list[int]]:
        """Return a point's name, and the places of the factors that its label spells out."""
        point = self._points[place]
        name = point.coordinates.name
        keys = point.coordinates.spelled
        if all(key in point.coordinates.choices for key in keys):
            return name, []
        # A named point that is called like its choice, such as `fifo`, is shown as that choice.
        chosen = [key for key in point.coordinates.implied if point.values.get(key) == name]
        if chosen and not point.parts:
            name, keys = "", (*chosen[:1], *keys)
        return name, [self._axes[key] for key in map(plain_name, keys) if key in self._axes]

    @cached_property
    def _swept_in(self) -> dict[str, list[int]]:
        """The places of the factors that vary within each part."""
        members: dict[str, list[PointResult]] = {}
        for point in self._points:
            for part in point.parts:
                members.setdefault(part, []).append(point)
        return {
            part: [
                self._axes[factor.name]
                for factor in factors_of(with_formulas(points))
                if factor.name in self._axes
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
        has_numbers = any(
            self.pieces[point.label].name == point.coordinates.number != ""
            for point in self._points
        )
        if self.swept and not has_numbers:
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
