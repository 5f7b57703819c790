"""Compare each point of an experiment with the same point of an earlier one.

The comparison shows the effects of an edit, and whether a scheduled experiment is worse than its
reference. `compare_versions` takes these steps:

1. `same_points` matches the points by their labels, or else by their swept values.
2. The old runs of a point get a label such as "rate-2 before", and become that point's baseline.
   `compare_pairs` then gives ordinary verdicts, as one family over all points and metrics. A single
   result can have an `Older` baseline (see `references.py`).
3. With more than four points, the mean over all points is compared too (`_overall`). A small loss
   at every point may be significant at none of them.
4. `_moved` notes which results differ at all, seed by seed. That needs no test, so it also works
   with a single replicate.

For example, an edit raises `wait` from 10 to 10.2 in every run. The result has moved, and its
verdict is `worse` if lower is better. But `is_worse`, which makes a scheduled experiment fail, is
false, because 2 % is less than the smallest effect.
"""

from __future__ import annotations

import json
import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from quorumlab.sim_core.inference.comparison import Comparison
from quorumlab.sim_core.inference.factors import points_of
from quorumlab.sim_core.inference.findings import FEW_POINTS
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.inference.report import compare_pairs
from quorumlab.sim_core.inference.verdicts import Verdict
from quorumlab.sim_core.ledger.earlier.numbering import NUMBERINGS, renumbered
from quorumlab.sim_core.results.means.measurements import is_measured
from quorumlab.sim_core.results.means.survivors import points_with_mean
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of, metric_names
from quorumlab.sim_core.runs.points.point_values import flatten
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.meanings import Direction, Meanings, Metric, directed
from quorumlab.sim_core.settings.metrics.names import RESOURCES
from quorumlab.sim_core.settings.metrics.outcomes import Outcome
from quorumlab.sim_core.text.messages import expect_known

# The mean of all points is tested at this share of alpha, so that it adds few false findings.
OVERALL = "the mean of all points"
OVERALL_LEVEL = 0.2
REFERENCES = "their references"
"""Stands for the experiments of the mean of all points, if any point has an `Older` baseline."""


class Older(NamedTuple):
    """The runs of a point in a third, older experiment, as the baseline for some metric."""

    experiment: str
    runs: Sequence[RunRecord]


class _Point(NamedTuple):
    """The old and the new runs of a point."""

    was: Sequence[RunRecord]
    now: Sequence[RunRecord]
    older: Mapping[str, Older]
    """The baselines that replace `was`, by metric."""

    def earlier(self, metric: str) -> Sequence[RunRecord]:
        return self.older[metric].runs if metric in self.older else self.was

    def when(self, metric: str) -> str:
        return f"in {self.older[metric].experiment}" if metric in self.older else "before"

    def baseline(self, label: str, metric: str) -> str:
        return f"{label} {self.when(metric)}"


@dataclass(frozen=True)
class Regression:
    """How the results of a study have changed."""

    comparisons: tuple[Comparison, ...] = ()
    lost: tuple[tuple[str, str], ...] = ()
    """The points and metrics that had a finite mean before, and have none now."""
    unmatched: tuple[str, ...] = ()
    """The points that only one of the two experiments has."""
    new_metrics: tuple[str, ...] = ()
    """The asked metrics that have no earlier values."""
    undirected: tuple[str, ...] = ()
    """The compared metrics for which a direction still has to be declared."""
    overall: tuple[Comparison, ...] = ()
    """Changes of the mean over many points. No single point may have enough runs to show them."""
    partners: Mapping[str, str] = field(default_factory=dict)
    """The old label of each point that is in both experiments."""
    moved: frozenset[tuple[str, str]] = frozenset()
    """The points and metrics, compared or not, in which some run's value or seed has changed."""
    other_units: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    """The old and the new unit of each metric whose declared unit or numbering of steps has changed.

    The metric's values may or may not have changed with the unit.
    """
    outcomes: tuple[Outcome, ...] = ()
    """The outcomes that were chosen for both experiments, if any."""
    repeated: frozenset[tuple[str, str]] = frozenset()
    """The compared points and metrics whose runs repeat the earlier ones, in all metrics."""
    fewer: frozenset[tuple[str, str]] = frozenset()
    """The compared points and metrics that have fewer runs than before."""

    references: Mapping[tuple[str, str], str] = field(default_factory=dict)
    """The experiment of each point and metric whose baseline is an `Older` one."""
    baselines: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    """The point and the time that the label of each baseline is made from, such as "before"."""

    def place_of(self, metric: str) -> int:
        """Return the position of a metric in the model's order."""
        return [
            *(outcome.name for outcome in self.outcomes),
            *(comparison.metric for comparison in self.comparisons),
        ].index(metric)

    @property
    def losses(self) -> list[Comparison]:
        """The significant losses beyond the smallest effect: at single points, or else overall."""
        return [*filter(is_worse, self.comparisons)] or [*filter(is_worse, self.overall)]

    @property
    def has_worsened(self) -> bool:
        """Whether any result is worse, or has no mean any more."""
        return bool(self.losses or self.lost)

    @property
    def changed(self) -> list[Comparison]:
        """The outcomes with a relevant change in either direction, the losses first."""
        found = [*filter(is_changed, (*self.comparisons, *self.overall))]
        return sorted(found, key=lambda comparison: not is_worse(comparison))


def loss_of(comparison: Comparison) -> float:
    """Return how much worse the mean is: negative for a gain, and 0 without a direction."""
    sign = {Direction.HIGHER: -1, Direction.LOWER: 1}.get(comparison.meaning.better, 0)
    return sign * (comparison.found.difference or 0.0)


def is_worse(comparison: Comparison) -> bool:
    """Return whether a loss is shown, and is larger than the smallest effect.

    A model without randomness needs no test, and infinite values do not excuse a loss.
    """
    is_shown = comparison.verdict in (Verdict.WORSE, Verdict.UNTESTED, Verdict.INCOMPLETE)
    return is_shown and loss_of(comparison) > (comparison.smallest_effect or 0)


def is_changed(comparison: Comparison) -> bool:
    """Return whether a change is shown, and is relevant.

    With a direction, it must be larger than the smallest effect. Without one, any size counts,
    since such a result keeps no older reference against which small changes would add up.
    """
    is_shown = comparison.is_finding or comparison.verdict in (Verdict.UNTESTED, Verdict.INCOMPLETE)
    has_direction = comparison.meaning.better != Direction.NEITHER
    limit = (comparison.smallest_effect or 0) if has_direction else 0
    return is_shown and abs(comparison.found.difference or 0.0) > limit


def compare_versions(
    before: Sequence[RunRecord],
    after: Sequence[RunRecord],
    question: Question,
    *,
    is_design: bool = False,
    older: Mapping[str, Mapping[str, Older]] | None = None,
) -> Regression:
    """Compare the points that are in both experiments, paired by seed.

    The metrics have the meanings of the new experiment. Holm's correction covers all points and
    metrics.

    Args:
        before: The runs of the earlier experiment.
        after: The runs of the new experiment.
        question: The metrics, significance level and smallest effects of the comparison.
        is_design: Whether the points come from a design, so that numbered labels do not identify
            them.
        older: Baselines that replace `before` for single results, by the point's label in `before`
            and then by metric.

    Raises:
        UserError: a smallest effect names an unknown metric.
    """
    meanings = meanings_of(after)
    known = metric_names([*after, *before])
    smallest = question.smallest
    expect_known("metric", [*smallest.absolute, *smallest.shares], known)
    old_meanings = meanings_of(before)
    units = {name: (old_meanings.of(name).unit, meanings.of(name).unit) for name in known}
    other_units = {
        name: (was, now) for name, (was, now) in units.items() if was and now and was != now
    }
    earlier = [before, *(each.runs for own in (older or {}).values() for each in own.values())]
    examples = [next((run for run in runs if run.metrics), None) for runs in (*earlier, after)]
    numberings = [(run.meanings, run.details) for run in examples if run]
    other_units |= dict.fromkeys(renumbered(known, numberings), NUMBERINGS)
    question = Question(
        metrics=tuple(
            metric
            for metric in question.metrics
            or dict.fromkeys([*meanings.main(known), *meanings.told(known)])
            if directed([metric]).keys().isdisjoint(other_units)
        ),
        alpha=question.alpha,
        smallest=smallest,
        is_deterministic=question.is_deterministic,
    )
    old = _by_label(before)
    new = _by_label(after)
    partners = same_points(before, after, is_design=is_design)
    asked = directed(question.metrics)
    pairs = {
        label: _Point(old[was], new[label], (older or {}).get(was, {}))
        for label, was in partners.items()
    }
    candidates = [*meanings.main(known), *meanings.beyond_limit(known), *meanings.added]
    # The outcomes stand for these: unused candidates, and metrics such as the last value of a cycle.
    replaced = {name for name in candidates if meanings.outcomes and not meanings.outcome(name)}
    metrics = [metric for metric in question.metrics if replaced.isdisjoint(directed([metric]))]
    question = replace(question, metrics=tuple(metrics))
    comparisons = _compared(pairs, question)
    lost = [
        (label, name)
        for label, (was, now, _) in pairs.items()
        for name in sorted(_with_mean(was, asked) - _with_mean(now, asked) - {*meanings.added})
    ]
    moved = frozenset(
        (label, name)
        for label, point in pairs.items()
        for name in _moved(point.was, point.now) - replaced
    )
    undirected = {
        comparison.metric
        for comparison in comparisons
        if _lacks_direction(comparison.metric, meanings, comparison.meaning)
    }
    references = {
        (label, metric): baseline.experiment
        for label, point in pairs.items()
        for metric, baseline in point.older.items()
    }
    references |= {(OVERALL, metric): REFERENCES for _, metric in references}
    return Regression(
        comparisons=comparisons,
        lost=tuple(lost),
        unmatched=tuple(sorted((old.keys() - partners.values()) | (new.keys() - partners))),
        new_metrics=tuple(sorted(asked.keys() - defined(before) - {*meanings.added})),
        undirected=tuple(sorted(undirected)),
        overall=_overall(pairs, question),
        partners=partners,
        moved=moved,
        other_units=other_units,
        outcomes=meanings.outcomes,
        references=references,
        baselines={
            each.baseline: (each.point, pairs[each.point].when(each.metric)) for each in comparisons
        },
        repeated=_repeated(pairs, comparisons),
        fewer=frozenset(
            (comparison.point, comparison.metric)
            for comparison in comparisons
            if len(pairs[comparison.point].now)
            < len(pairs[comparison.point].earlier(comparison.metric))
        ),
    )


def _lacks_direction(name: str, meanings: Meanings, meaning: Metric) -> bool:
    """Return whether a direction still has to be declared.

    This is false for the time of a peak if the underlying metric has a direction.
    """
    outcome = meanings.outcome(name)
    metric_meaning = meanings.of(outcome.metric) if outcome else meaning
    return meaning.better == metric_meaning.better == Direction.NEITHER


def same_points(
    before: Sequence[RunRecord], after: Sequence[RunRecord], *, is_design: bool
) -> dict[str, str]:
    """Return the old label of each new point, matched by name or else by swept values."""
    old, new = ({run.label: run for run in runs} for runs in (before, after))
    swept = sorted({key for run in (*old.values(), *new.values()) for key in run.point})

    def values_of(run: RunRecord) -> str:
        settings = flatten(run.config) | run.point
        return json.dumps([settings.get(key) for key in swept], sort_keys=True)

    # A numbered label of a design, such as p3, need not have the same values in both experiments.
    named = old.keys() & new.keys()
    if is_design:
        points = points_of(list(new), list(new.values()))
        named -= {point.label for point in points if point.coordinates.number}
    others = {values_of(run): label for label, run in old.items() if label not in named}
    matches = {
        label: label if label in named else others.pop(values_of(run), None)
        for label, run in new.items()
    }
    return {label: old_label for label, old_label in matches.items() if old_label is not None}


def _compared(pairs: Mapping[str, _Point], question: Question) -> tuple[Comparison, ...]:
    records: list[RunRecord] = []
    requests = []
    asked = directed(question.metrics)
    for label, point in pairs.items():
        common_metrics = defined(point.was) & defined(point.now)
        baselines = {f"{label} before": point.was}
        for metric in (metric for metric in asked if metric in common_metrics):
            baselines[point.baseline(label, metric)] = point.earlier(metric)
            requests.append((label, point.baseline(label, metric), metric))
        new_meanings = meanings_of(point.now)
        for name, runs in baselines.items():
            records += [replace(run, label=name, meanings=new_meanings) for run in runs]
        records += point.now
    return compare_pairs(records, requests, question) if requests else ()


def _repeated(
    pairs: Mapping[str, _Point], comparisons: Sequence[Comparison]
) -> frozenset[tuple[str, str]]:
    """Return the results that an edit has not changed. No test could show this for a single run."""
    is_repeated: dict[str, bool] = {}
    for comparison in comparisons:
        if comparison.baseline not in is_repeated:
            point = pairs[comparison.point]
            moved = _moved(point.earlier(comparison.metric), point.now)
            is_repeated[comparison.baseline] = moved <= {*RESOURCES}
    return frozenset(
        (comparison.point, comparison.metric)
        for comparison in comparisons
        if is_repeated[comparison.baseline] and comparison.metric not in RESOURCES
    )


def _overall(pairs: Mapping[str, _Point], question: Question) -> tuple[Comparison, ...]:
    complete = [point for point in pairs.values() if defined(point.was) and defined(point.now)]
    if len(complete) <= FEW_POINTS:
        return ()
    metrics = [
        name for name in directed(question.metrics) if not is_measured(complete[0].now, name)
    ]
    was, now = (
        _averaged(runs, metrics) for runs in zip(*(point[:2] for point in complete), strict=True)
    )
    older = {
        name: Older(REFERENCES, _averaged([point.earlier(name) for point in complete], [name]))
        for name in metrics
        if any(name in point.older for point in complete)
    }
    comparisons = _compared({OVERALL: _Point(was, now, older)}, question)
    level = OVERALL_LEVEL * question.alpha
    return tuple(
        comparison
        for comparison in comparisons
        if comparison.is_finding
        and comparison.p_adjusted is not None
        and comparison.p_adjusted < level
    )


def _averaged(points: Sequence[Sequence[RunRecord]], metrics: Sequence[str]) -> list[RunRecord]:
    """Return a run for each replicate, with the means over all points.

    The points share their random numbers, so only the replicates are independent.
    """
    averaged = []
    for runs in zip(*points, strict=False):
        means = dict.fromkeys(runs[0].metrics)
        for name in metrics:
            values = [value for run in runs if (value := _value(run, name)) is not None]
            if len(values) == len(runs):
                means[name] = sum(value / len(values) for value in values)
        averaged.append(replace(runs[0], label=OVERALL, metrics=means, courses={}, details={}))
    return averaged


def _moved(before: Sequence[RunRecord], after: Sequence[RunRecord]) -> set[str]:
    old = {run.pairing: run for run in before if run.state == State.FINISHED}
    pairs = [
        (old[run.pairing], run)
        for run in after
        if run.state == State.FINISHED and run.pairing in old
    ]
    old_seeds, new_seeds = ({run.pairing for run in runs} for runs in (before, after))
    has_other_seeds = not (pairs and (old_seeds <= new_seeds or new_seeds <= old_seeds))
    return {
        name
        for name in {*metric_names(before)} & {*metric_names(after)}
        if has_other_seeds or any(_value(was, name) != _value(now, name) for was, now in pairs)
    }


def _by_label(records: Sequence[RunRecord]) -> dict[str, list[RunRecord]]:
    points: dict[str, list[RunRecord]] = {}
    for record in records:
        points.setdefault(record.label, []).append(record)
    return points


def _value(run: RunRecord, name: str) -> float | None:
    value = run.metrics.get(name) if run.state == State.FINISHED else None
    return None if value is None or math.isnan(value) else value


def _with_mean(runs: Sequence[RunRecord], names: Iterable[str]) -> set[str]:
    """Return those of some metrics that have a mean and a finite value in the runs of a point."""
    return {name for name in defined(runs).intersection(names) if points_with_mean(runs, name)}


def defined(records: Sequence[RunRecord]) -> set[str]:
    """Return the metrics that have a finite value in any finished run."""
    return {
        name
        for run in records
        for name in run.metrics
        if (value := _value(run, name)) is not None and math.isfinite(value)
    }
