"""Which point is best: the best mean, and the points that cannot be ruled out.

Subset selection after Nelson, Swann, Goldsman and Song (2001): a point is ruled out if another
beats it in a one-sided test at the level alpha / (k - 1).
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from quorumlab.sim_core.analysis.comparison.cautions import (
    MANY_MISSING,
    Evidence,
    lacking,
    shape_caution,
)
from quorumlab.sim_core.analysis.comparison.differences import p_of_lead
from quorumlab.sim_core.analysis.comparison.effects import Effect
from quorumlab.sim_core.analysis.comparison.formatting import apart, percent, some
from quorumlab.sim_core.analysis.comparison.pairing import Outcomes, as_values, sample
from quorumlab.sim_core.analysis.events import Values, are_events, is_constant, scale_of
from quorumlab.sim_core.analysis.selection import Race, select_best
from quorumlab.sim_core.metrics.meanings import Direction, Metric

MIN_POINTS = 3
MAX_TESTS = 10_000
"""With more pairs, points are only tested against the leaders, which rules out fewer."""
MAX_DOUBTED = 3
MAX_SHAPES = 2
"""Points whose shape is checked, the closest that are ruled out. Each adds false alarms."""


class Standing(NamedTuple):
    """A point in a ranking."""

    label: str
    n: int
    n_missing: int
    mean: float
    can_be_best: bool
    behind: float | None
    """Its mean difference from the leader, on the seeds that they share."""
    low: float | None
    high: float | None

    @property
    def status(self) -> str:
        """What is known of the point."""
        text = "could be best" if self.can_be_best else "ruled out"
        return f"{text}; {self.n_missing} missing" if self.n_missing else text


@dataclass(frozen=True)
class Ranking:
    """The points in one metric, from the best mean to the worst."""

    metric: str
    meaning: Metric
    standings: tuple[Standing, ...]
    claim: str
    caution: str
    effects: tuple[Effect, ...] = ()

    @property
    def best(self) -> list[str]:
        """The points that could be the best, best mean first."""
        return [standing.label for standing in self.standings if standing.can_be_best]

    @property
    def means(self) -> list[str]:
        """The means as text."""
        return apart([standing.mean for standing in self.standings])

    @property
    def lead(self) -> str:
        """The start of the sentence."""
        most = "highest" if self.meaning.better == Direction.HIGHER else "lowest"
        value = f"{self.means[0]} {self.meaning.unit}".rstrip()
        is_partial = any(s.n_missing for s in self.standings) and not self.standings[0].n_missing
        among = " among the points with all values" if is_partial else ""
        verb = "shares" if self.standings[0].mean == self.standings[1].mean else "has"
        return f"{self.standings[0].label} {verb} the {most} mean {self.metric} ({value}){among}"

    @property
    def sentence(self) -> str:
        """The answer, with its caution."""
        return f"{self.lead}{self.claim}" + (f". Caution: {self.caution}" if self.caution else "")


def rank_points(
    points: Mapping[str, Outcomes],
    metric: str,
    meaning: Metric,
    alpha: float,
    race: Race | None = None,
) -> Ranking | None:
    """Return the ranking of points, or None if fewer than two have a value.

    With `race`, the runs are those of a sequential selection, which then decides.
    """
    field = _Field(points, 1 if meaning.better == Direction.HIGHER else -1, alpha)
    if len(field.finite) < 2:
        return None
    order = field.ordered()
    best, claim = (_of_race(field, order, race) if race else None) or _of_subset(field, order)
    order = [best[0], *(label for label in order if label != best[0])]
    standings, possible = [], set(best)
    shapes: list[str] = []
    for label in order:
        evidence = Evidence.of(points, (label, order[0]), alpha, is_binary=field.is_binary)
        values = field.finite[label]
        found, n_missing = evidence.found, len(points[label]) - len(values)
        ends = (found.ci_low, found.ci_high) if label != order[0] else (None, None)
        is_possible = label in possible
        standings.append(
            Standing(
                label, len(values), n_missing, _mean(values), is_possible, found.difference, *ends
            )
        )
        if not is_possible and len(shapes) < MAX_SHAPES and evidence.n > 1:
            shapes.append(shape_caution(evidence))
    cautions = [*_missing(field), next(filter(None, shapes), "")]
    return Ranking(metric, meaning, tuple(standings), claim, "; ".join(filter(None, cautions)))


class _Field:
    """The competing points. `sign` is 1 if higher is better, and -1 if lower is."""

    def __init__(self, points: Mapping[str, Outcomes], sign: int, alpha: float) -> None:
        self.points, self.sign, self.alpha = points, sign, alpha
        self.values = {label: as_values(own.values()) for label, own in points.items()}
        finite = {label: values[np.isfinite(values)] for label, values in self.values.items()}
        self.finite = {label: values for label, values in finite.items() if len(values)}
        self.is_binary = all(map(are_events, self.finite.values()))
        self.hopeless = {x for x in self.finite if (sign * self.values[x] == -math.inf).any()}
        self.unknown = {
            label
            for label in self.finite
            if np.isinf(self.values[label]).any()
            or np.isnan(self.values[label]).mean() >= MANY_MISSING
        }

    def ordered(self) -> list[str]:
        """Return the points by their means, those with too few values for a mean last.

        A point with fewer replicates gains nothing from lucky seeds: it is measured against the
        point with the most, on the seeds that they share.
        """
        finite = self.finite
        reference = max(finite, key=lambda x: (len(finite[x]), self.sign * _mean(finite[x])))

        def place(label: str) -> tuple[bool, bool, float]:
            part = sample(self.points[label], self.points[reference])
            own, other = part.values, part.baseline
            if not len(own):
                own, other = finite[label], finite[reference]
            gap = self.sign * (_mean(other) - _mean(own))
            return label in self.hopeless, label in self.unknown, gap

        return sorted(finite, key=place)

    def beats(self, winner: str, loser: str) -> bool:
        """Return whether one point rules out another."""
        if winner in self.unknown or loser in self.unknown:
            return loser in self.hopeless and winner not in self.unknown
        higher, lower = (winner, loser) if self.sign > 0 else (loser, winner)
        part = sample(self.points[higher], self.points[lower])
        p = p_of_lead(
            part.values, part.baseline, is_paired=part.is_paired, is_binary=self.is_binary
        )
        return p < self.alpha / (len(self.finite) - 1)


def _mean(values: Values) -> float:
    scale = scale_of(values)
    return float((values / scale).mean()) * scale


def _of_subset(field: _Field, order: Sequence[str]) -> tuple[list[str], str]:
    """Return the points that cannot be ruled out, and the end of the sentence about them."""
    leaders = order[: max(MIN_POINTS, MAX_TESTS // len(order))]
    best = [
        label
        for place, label in enumerate(order)
        if not any(field.beats(leader, label) for leader in leaders[:place])
    ]
    if len(best) == 1:
        return best, f" and is the best, with {percent(1 - field.alpha)} confidence"
    if len(best) < len(order):
        return best, f"; {some(best[1:])} could also be the best"
    if all(len(values) < 2 for values in field.finite.values()):
        return best, ", but nothing could be tested: each point needs at least two replicates"
    if not field.is_binary and all(map(is_constant, field.finite.values())):
        return best, (
            ", but nothing could be tested: all replicates of each point are identical. "
            "Check that the seed has an effect"
        )
    return best, ", but no point can be ruled out as the best"


def _of_race(field: _Field, order: Sequence[str], race: Race) -> tuple[list[str], str] | None:
    """Return the points that remain in a selection, and the end of the sentence about them."""
    labels = list(field.points)
    scores = [
        {
            replicate: field.sign * value
            for (_, replicate), value in own.items()
            if value is not None
        }
        for own in field.points.values()
    ]
    selection = select_best(scores, race)
    remaining = {labels[point] for point in selection.remaining}
    if not (best := [label for label in order if label in remaining]):
        return None
    rivals = f"; {some(best[1:])} could also be the best" if best[1:] else ""
    if selection.waiting:
        late = some([labels[point] for point in selection.waiting])
        return best, f"{rivals}. The selection is undecided, because runs of {late} have no result"
    if rivals:
        return best, (
            f"{rivals}. The selection is undecided at the maximum of {race.maximum:,} replicates: "
            "raise experiment.until.maximum or experiment.until.within"
        )
    level = percent(1 - race.alpha)
    return best, f" and is the best or within {race.within:g} of it, with {level} confidence"


def _missing(field: _Field) -> Iterator[str]:
    gaps = [label for label, values in field.values.items() if not np.isfinite(values).all()]
    for label in gaps[:MAX_DOUBTED]:
        values = field.values[label]
        yield lacking(label, values, "finite value" if np.isinf(values).any() else "value")
    if gaps[MAX_DOUBTED:]:
        yield f"values are also missing for {some(gaps[MAX_DOUBTED:])}"
    if late := [label for label, values in field.values.items() if not len(values)]:
        yield f"there are no results yet for {some(late)}"
