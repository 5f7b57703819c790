"""Choose the metrics that a question is about, and make a `Column` of each.

A verdict depends on much more than the values of two points. Whether a constant is exact depends on
the other metrics, and whether a time counts depends on how it was measured. This module inspects
the complete records once, and stores such facts in the column. Verdicts, rankings and effects then
need only the column.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping, Sequence

import numpy as np

from quorumlab.sim_core.inference.cautions import resource_cautions
from quorumlab.sim_core.inference.column import Column
from quorumlab.sim_core.inference.pairing import (
    EndedRuns,
    Key,
    RunValues,
    values_by_point,
)
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.results.means.intervals import (
    is_binary_metric,
)
from quorumlab.sim_core.results.means.measurements import (
    PEAK,
    is_measured,
    per_measurement,
    resources_behind,
    shared_measurements,
)
from quorumlab.sim_core.results.means.survivors import has_mean
from quorumlab.sim_core.results.records.chance import replicates_differ, uses_no_randomness
from quorumlab.sim_core.results.records.courses import Course
from quorumlab.sim_core.results.records.record import (
    RunRecord,
    meanings_of,
    metric_names,
    with_metrics,
)
from quorumlab.sim_core.results.records.run_warnings import are_copies
from quorumlab.sim_core.runs.records.stored import LAST_COLLECTED
from quorumlab.sim_core.settings.design import TradeOffConfig
from quorumlab.sim_core.settings.metrics.meanings import Direction, Meanings, directed
from quorumlab.sim_core.settings.metrics.names import RESOURCES
from quorumlab.sim_core.settings.metrics.outcomes import Outcome
from quorumlab.sim_core.text.messages import expect_known


def metrics_of(records: Sequence[RunRecord], question: Question) -> list[str]:
    """Return the metrics to compare: the chosen outcomes and the requested metrics, or else the main ones.

    Raises:
        UserError: a metric is unknown.
    """
    known = metric_names(records)
    meanings = meanings_of(records)
    asked = directed(question.metrics)
    raced = directed([question.race.metric] if question.race and known else [])
    expect_known("metric", [*asked, *question.smallest.absolute, *question.smallest.shares], known)
    priced = _priced(question.tradeoff, meanings)
    expect_known("metric", priced, known, "comparison.tradeoff")
    requested = [*(asked or raced), *priced]
    if not meanings.outcomes:
        return list(dict.fromkeys([*(asked or raced or meanings.main(known)), *priced]))
    wanted = {*meanings.told(known), *meanings.main(known), *requested}
    outcomes = [outcome.name for outcome in meanings.outcomes if outcome.name in wanted]
    return list(dict.fromkeys([*outcomes, *requested]))


def columns_of(
    records: Sequence[RunRecord], labels: Sequence[str], question: Question, metrics: Sequence[str]
) -> Iterator[Column]:
    """Yield a column for each metric.

    Args:
        records: The runs of the experiment.
        labels: The labels of the points that the columns contain.
        question: The options of the comparison.
        metrics: The names of the metrics.
    """
    if not metrics:
        return
    meanings = meanings_of(records)
    differ = replicates_differ(records)
    asked = directed(question.metrics)
    raced = directed([question.race.metric] if question.race else [])
    # Results that differ for one seed, such as timings, do not show that the seed has an effect.
    has_chance = differ and all(
        record.details.get("reproducible") is not False for record in records
    )
    is_exact = (question.is_deterministic and not has_chance) or uses_no_randomness(records)
    are_identical = are_copies(records)
    priced = _priced(question.tradeoff, meanings)
    # Place 0 gives a metric that the user has named or described its full part of the error rate.
    places = {
        outcome.name: 0
        if {outcome.name, outcome.metric} & meanings.declared.keys()
        or meanings.is_asked_for(outcome.name)
        else place
        for place, outcome in enumerate(meanings.outcomes)
        if not outcome.is_minor
    }
    ended = EndedRuns(records, labels)
    with_courses = [record for record in records if record.courses and record.state == "finished"]
    for metric in metrics:
        meaning = meanings.of(metric)
        better = asked.get(metric) or raced.get(metric) or priced.get(metric)
        meaning = meaning._replace(better=better or meaning.better)
        units = per_measurement(records, metric)
        measured = is_measured(records, metric)
        shared = shared_measurements(records, metric)
        points = (
            ended.values(metric) if units is records else values_by_point(units, labels, metric)
        )
        # An exact test of events would count copies of one run as independent evidence.
        is_binary = is_binary_metric(units, metric) and not (are_identical and _differ(points))
        courses: dict[str, dict[Key, Course]] = {}
        for record in with_courses:
            if metric in record.courses:
                courses.setdefault(record.label, {})[record.pairing] = record.courses[metric]
        withheld = {
            label: runs
            for label, runs in points.items()
            if not has_mean(runs.array, metric, meanings)
        }
        yield Column(
            metric,
            meaning,
            points | {label: runs.without_values() for label, runs in withheld.items()},
            question.alpha,
            withheld=withheld,
            is_binary=is_binary and not is_exact,
            has_chance=has_chance,
            is_exact=is_exact and metric not in RESOURCES and not measured,
            are_copies=are_identical and not (is_exact or metric in RESOURCES or measured),
            cautions=tuple(resource_cautions(records, metric)),
            courses=courses,
            outcome=meanings.outcome(metric) or Outcome(metric, metric),
            place=places.get(metric) if meanings.outcomes else 0,
            n_folds=question.n_folds,
            expects_all_seeds=question.expects_all_seeds,
            is_measured=measured,
            batch_sizes={
                label: sum(map(len, measurements)) / len(measurements)
                for label, measurements in shared.items()
            },
            timed_by=_timed_by(records, metric) if measured else {},
            last_collected=_last_collected(records, labels, metric),
            is_told=meanings.is_told(metric),
            drawing=meanings.drawing(metric),
        )


def _differ(points: Mapping[str, RunValues]) -> bool:
    """Return whether the runs have several values. "Lost" and "undefined" each count as one."""
    values = np.concatenate([runs.array[~runs.is_lost] for runs in points.values()])
    return len(np.unique(values)) + any(runs.n_lost for runs in points.values()) > 1


def _last_collected(
    records: Sequence[RunRecord], labels: Sequence[str], metric: str
) -> Mapping[str, RunValues]:
    if not any(metric in record.details.get(LAST_COLLECTED, ()) for record in records):
        return {}
    earlier = with_metrics(records, lambda run: run.details.get(LAST_COLLECTED, {}))
    return values_by_point(earlier, labels, metric)


def _timed_by(records: Sequence[RunRecord], metric: str) -> dict[str, dict[Key, Hashable]]:
    commands: dict[str, dict[Key, Hashable]] = {}
    for record in records if resources_behind(records, metric) - {PEAK} else ():
        if record.state == "finished":
            commands.setdefault(record.label, {})[record.pairing] = record.timing.commands
    return commands


def _priced(tradeoff: TradeOffConfig | None, meanings: Meanings) -> dict[str, Direction]:
    """Return the cost and the effect of a trade-off with their directions."""
    named = directed([tradeoff.cost, tradeoff.effect] if tradeoff else [])
    directions = {}
    for (name, given), usual in zip(
        named.items(), (Direction.LOWER, Direction.HIGHER), strict=False
    ):
        declared = meanings.of(name).better
        directions[name] = given or (usual if declared == Direction.NEITHER else declared)
    return directions
