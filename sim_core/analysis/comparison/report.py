"""Compare all points with a baseline: the one place where a `Report` is made."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from quorumlab.sim_core.analysis.chance import replicates_differ, uses_no_randomness
from quorumlab.sim_core.analysis.comparison.cautions import (
    MEASURED_ONCE,
    Evidence,
    could_be_turned,
    missing_runs,
    resource_cautions,
)
from quorumlab.sim_core.analysis.comparison.claims import ONLY_IF_EXACT, Caution
from quorumlab.sim_core.analysis.comparison.column import Column
from quorumlab.sim_core.analysis.comparison.differences import (
    holm_with_priority,
)
from quorumlab.sim_core.analysis.comparison.effects import factor_effects
from quorumlab.sim_core.analysis.comparison.factors import (
    Factor,
    PointResult,
    baseline_hint,
    factors_of,
    points_of,
)
from quorumlab.sim_core.analysis.comparison.findings import FEW_POINTS, Question, Report
from quorumlab.sim_core.analysis.comparison.over_draws import Draws, Uncertainty, ranking_over_draws
from quorumlab.sim_core.analysis.comparison.pairing import (
    EndedRuns,
    Key,
    RunValues,
    left_out,
    values_by_point,
)
from quorumlab.sim_core.analysis.comparison.ranking import MIN_POINTS, Ranking, rank_points
from quorumlab.sim_core.analysis.comparison.sweeps.analysis import sweep_of
from quorumlab.sim_core.analysis.comparison.sweeps.effect import Sweep
from quorumlab.sim_core.analysis.comparison.sweeps.layout import Layout, layout_of
from quorumlab.sim_core.analysis.comparison.tornado import tornados
from quorumlab.sim_core.analysis.comparison.tradeoffs import TradeOff, tradeoff_of
from quorumlab.sim_core.analysis.comparison.verdicts import (
    EXPLAINED,
    FINDINGS,
    Comparison,
    Verdict,
    needed,
    to_settle,
    verdict_of,
)
from quorumlab.sim_core.analysis.courses import Course
from quorumlab.sim_core.analysis.intervals import (
    is_binary_metric,
    point_intervals,
)
from quorumlab.sim_core.analysis.measurements import (
    PEAK,
    is_measured,
    per_measurement,
    resources_behind,
    shared_measurements,
)
from quorumlab.sim_core.analysis.outcomes import suggestions
from quorumlab.sim_core.analysis.per_draw import per_draw
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of, metric_names, with_metrics
from quorumlab.sim_core.analysis.run_warnings import are_copies, run_warnings
from quorumlab.sim_core.analysis.uncertainty.ranges import Percentile, percentile_of
from quorumlab.sim_core.compat.labels import current_label
from quorumlab.sim_core.config.design import TradeOffConfig
from quorumlab.sim_core.metrics.meanings import Direction, Meanings, directed
from quorumlab.sim_core.metrics.names import RESOURCES
from quorumlab.sim_core.metrics.outcomes import Outcome
from quorumlab.sim_core.runs.records.stored import LAST_COLLECTED
from quorumlab.sim_core.text.messages import expect_known

COPIES = Caution(
    "all replicates of each point are identical",
    ". If the model uses no randomness, set comparison.deterministic=true, or pass --deterministic",
)
TOO_FEW_FOR_A_FACT = Caution("two replicates can agree by chance", ", so run more")


def compare(records: Sequence[RunRecord], labels: Sequence[str], question: Question) -> Report:
    """Return the comparisons of all points, given by their labels, with the baseline.

    Raises:
        UserError: a point or a metric is unknown.
    """
    baseline = current_label(question.baseline or labels[0], labels)
    expect_known("point", [baseline], labels)
    runs, records = records, per_draw(records)
    draws = Draws(runs) if question.over_draws and all(run.drawn for run in runs) else None
    asked, added = _metrics(records, question)
    columns = list(_columns(records, labels, question, [*asked, *added]))
    told = _in_order_of_outcomes(columns, records)
    others = [label for label in labels if label != baseline and question.with_verdicts]
    places = [(label, column) for label in others for column in columns]
    found = [column.evidence(label, baseline) for label, column in places]
    are_drawn = [draws is not None and e.found.is_paired and e.found.n > 1 for e in found]
    ranks = [column.place for _, column in places]
    adjusted = holm_with_priority(
        [None if drawn else e.found.p for e, drawn in zip(found, are_drawn, strict=True)], ranks
    )
    n_tests = sum(None not in pair for pair in zip(adjusted, ranks, strict=True))
    points = points_of(labels, records)
    factors = factors_of(points)
    sweep = None if draws else _sweep(points, records, columns, question)
    comparisons = tuple(
        draws.comparison(column, evidence, _smallest(column, evidence, question))
        if draws and is_drawn
        else _judged(column, evidence, p, n_tests, question)
        for (_, column), evidence, p, is_drawn in zip(
            places, found, adjusted, are_drawn, strict=True
        )
    )
    paired = {c.point for c in comparisons if c.found.is_paired and question.race is None}
    directions = [column for column in columns if column.meaning.better != Direction.NEITHER]
    directions = directions if question.with_verdicts else directions[:1]
    rankings = (
        ranking_over_draws(column)
        if draws
        else _ranking(column, comparisons, factors * question.with_verdicts, question)
        for column in ([] if question.one_at_a_time else directions)
    )
    alone = point_intervals(runs, labels)[0] if len(labels) == 1 else {}
    settings = {record.label: record.point for record in records}
    keys, ordered = question.one_at_a_time, [*told, *(c for c in columns if not c.outcome)]
    swings = [tornado for c in ordered if keys for tornado in tornados(c, settings, keys)]
    return Report(
        baseline=baseline,
        alpha=question.alpha,
        smallest=question.smallest,
        comparisons=tuple(c for c in comparisons if c.metric not in added),
        of_expressions=tuple(c for c in comparisons if c.metric in added),
        left_out=tuple(left_out(records, baseline, paired)),
        hint=baseline_hint(labels, factors, baseline),
        rankings=tuple(filter(None, rankings)),
        warnings=tuple(run_warnings(records, is_exact=question.is_deterministic)),
        is_baseline_chosen=question.baseline is not None,
        is_reproducible=all(r.details.get("reproducible") is not False for r in records),
        is_exact=any(column.is_exact for column in columns),
        is_last_step=any(column.is_last_step for column in told),
        outcomes={c.metric: c for c in told},
        suggestions=tuple(suggestions(records, [column.metric for column in told])),
        means={c.metric: alone[c.metric] for c in columns if c.metric in alone},
        batched=tuple(column.metric for column in columns if column.batch_sizes),
        uncertainty=_with_own_chance(draws.summary(ordered, baseline), question) if draws else None,
        tradeoff=_tradeoff(columns, directions, question, has_draws=draws is not None),
        percentiles=tuple(_percentiles(runs, columns, question)),
        tornados=tuple(sorted(swings, key=lambda tornado: not tornado.is_clear)),
        sweep=sweep,
        is_sweep=sweep is not None and _is_sweep(sweep.layout, question),
    )


def compare_pairs(
    runs: Sequence[RunRecord], places: Sequence[tuple[str, str, str]], question: Question
) -> tuple[Comparison, ...]:
    """Return one family of comparisons, each given by its point, its baseline and its metric.

    One whose pairs are all equal could never be significant, so it weakens no other (Tarone 1990).
    """
    records, needed_metrics = per_draw(runs), {metric for *_, metric in places}
    metrics = [name for name in directed(question.metrics) if name in needed_metrics]
    labels = list(dict.fromkeys(record.label for record in records))
    columns = {c.metric: c for c in _columns(records, labels, question, metrics)}
    found = [(columns[m], columns[m].evidence(label, baseline)) for label, baseline, m in places]
    tests = [evidence.found for _, evidence in found]
    ranks = [column.place for column, _ in found]
    p_values = [test.p if test.sd or test.difference else None for test in tests]
    adjusted = holm_with_priority(p_values, ranks)
    n_tests = sum(None not in pair for pair in zip(adjusted, ranks, strict=True))
    adjusted = [test.p if p is None else p for test, p in zip(tests, adjusted, strict=True)]
    return tuple(
        _judged(*each, p, n_tests, question) for each, p in zip(found, adjusted, strict=True)
    )


def effects_alone(
    points: Sequence[PointResult], runs: Sequence[RunRecord], question: Question
) -> Sweep | None:
    """Return the `sweep` of a report, without the cost of its other parts."""
    return _sweep(points, per_draw(runs), [], question)


def _sweep(
    points: Sequence[PointResult],
    records: Sequence[RunRecord],
    columns: Sequence[Column],
    question: Question,
) -> Sweep | None:
    """Analyse the effects on the compared metrics, and on those that were only too many to compare."""
    if not question.with_effects or question.one_at_a_time or question.n_folds:
        return None
    if (layout := layout_of(points, is_sampled=question.is_sampled)) is None:
        return None
    meanings, (metrics, added) = meanings_of(records), _metrics(records, question)
    if question.leaves_outcomes_open:
        metrics += [*meanings.beyond_limit(metric_names(records)), *added]
        metrics += [outcome.name for outcome in meanings.outcomes]
    known = {column.metric: column for column in columns}
    more = [metric for metric in dict.fromkeys(metrics) if metric not in known]
    columns = [*columns, *_columns(records, [point.label for point in points], question, more)]
    ordered = _in_order_of_outcomes(columns, records) + [c for c in columns if not c.outcome]
    return sweep_of(layout, ordered, question.smallest, max(r.horizon for r in records))


def _in_order_of_outcomes(columns: Sequence[Column], records: Sequence[RunRecord]) -> list[Column]:
    """Return the columns that an answer is about."""
    places = {outcome.name: place for place, outcome in enumerate(meanings_of(records).outcomes)}
    told = (column for column in columns if column.outcome)
    return sorted(told, key=lambda column: places.get(column.metric, 0))


def _is_sweep(layout: Layout, question: Question) -> bool:
    """Return whether the user asks how results depend on values, and not how named points compare."""
    if question.baseline or question.race or question.tradeoff or len(layout.labels) < MIN_POINTS:
        return False
    are_values_names = len(layout.factors) == 1 and not layout.factors[0].is_number
    if are_values_names and (question.is_table or len(layout.labels) <= FEW_POINTS):
        return False
    return question.is_table or not (layout.has_own_names and question.with_verdicts)


def _with_own_chance(found: Uncertainty, question: Question) -> Uncertainty:
    return replace(found, has_own_chance=False) if question.is_deterministic else found


def _tradeoff(
    columns: Sequence[Column], directions: Sequence[Column], question: Question, *, has_draws: bool
) -> TradeOff | None:
    if question.tradeoff is not None:
        by_name = {column.metric: column for column in columns}
        names = directed([question.tradeoff.cost, question.tradeoff.effect])
        cost, effect = (by_name[name] for name in names)
        return tradeoff_of(cost, effect, has_draws=has_draws, prices=question.tradeoff.prices)
    if len(directions) != 2 or question.one_at_a_time:
        return None
    return tradeoff_of(*directions, has_draws=has_draws, prices=None)


def _percentiles(
    runs: Sequence[RunRecord], columns: Sequence[Column], question: Question
) -> Iterator[Percentile]:
    """Yield the percentiles of single runs. Only one run of each draw counts, so they are independent."""
    if not question.percentiles:
        return
    first = {
        (r.label, r.replicate if r.draw is None else r.draw, r.seed): r for r in reversed(runs)
    }
    for column in (column for column in columns if not column.is_binary):
        units = per_measurement(list(first.values()), column.metric)
        for label, own in values_by_point(units, list(column.points), column.metric).items():
            values = own.array[~np.isnan(own.array)]  # an infinite value has a rank
            for level in question.percentiles if len(values) else ():
                found = percentile_of(values, level, question.alpha)
                yield Percentile(label, column.metric, level, len(values), *found)


def _metrics(records: Sequence[RunRecord], question: Question) -> tuple[list[str], list[str]]:
    """Return the metrics that are asked for, by default the main ones, and the outcomes to add to them.

    Raises:
        UserError: a metric is unknown.
    """
    known, meanings = metric_names(records), meanings_of(records)
    asked = directed(question.metrics)
    raced = directed([question.race.metric] if question.race and known else [])
    expect_known("metric", [*asked, *question.smallest.absolute, *question.smallest.shares], known)
    priced = _priced(question.tradeoff, meanings)
    expect_known("metric", priced, known, "comparison.tradeoff")
    metrics = list(dict.fromkeys([*(asked or raced or meanings.main(known)), *priced]))
    outcomes = meanings.told(known) if meanings.outcomes else []
    return metrics, [name for name in outcomes if name not in metrics]


def _columns(
    records: Sequence[RunRecord], labels: Sequence[str], question: Question, metrics: Sequence[str]
) -> Iterator[Column]:
    if not metrics:
        return
    meanings, differ = meanings_of(records), replicates_differ(records)
    asked, raced = (
        directed(question.metrics),
        directed([question.race.metric] if question.race else []),
    )
    # Results that differ for one seed, such as timings, do not show that the seed has an effect.
    has_chance = differ and all(r.details.get("reproducible") is not False for r in records)
    is_exact = (question.is_deterministic and not has_chance) or uses_no_randomness(records)
    are_identical = are_copies(records)
    priced = _priced(question.tradeoff, meanings)
    # What the user has named or described counts in full, however late it comes.
    places = {
        each.name: 0
        if each.name in meanings.declared or meanings.is_asked_for(each.name)
        else place
        for place, each in enumerate(meanings.outcomes)
        if not each.is_minor
    }
    ended = EndedRuns(records, labels)
    with_courses = [r for r in records if r.courses and r.state == "finished"]
    for metric in metrics:
        meaning = meanings.of(metric)
        better = asked.get(metric) or raced.get(metric) or priced.get(metric)
        meaning = meaning._replace(better=better or meaning.better)
        units, measured = per_measurement(records, metric), is_measured(records, metric)
        shared = shared_measurements(records, metric)
        points = (
            ended.values(metric) if units is records else values_by_point(units, labels, metric)
        )
        is_binary = is_binary_metric(units, metric) and not (are_identical and _differ(points))
        courses: dict[str, dict[Key, Course]] = {}
        for r in with_courses:
            if metric in r.courses:
                courses.setdefault(r.label, {})[r.pairing] = r.courses[metric]
        yield Column(
            metric,
            meaning,
            points,
            question.alpha,
            is_binary=is_binary and not is_exact,
            has_chance=has_chance,
            is_exact=is_exact and metric not in RESOURCES and not measured,
            are_copies=are_identical and not (is_exact or metric in RESOURCES or measured),
            cautions=tuple(resource_cautions(records, metric)),
            courses=courses,
            outcome=meanings.outcome(metric) if meanings.outcomes else Outcome(metric, metric),
            place=places.get(metric) if meanings.outcomes else 0,
            n_folds=question.n_folds,
            expects_all_seeds=question.expects_all_seeds,
            is_measured=measured,
            batch_sizes={label: sum(map(len, own)) / len(own) for label, own in shared.items()},
            timed_by=_timed_by(records, metric) if measured else {},
            last_collected=_last_collected(records, labels, metric),
        )


def _differ(points: Mapping[str, RunValues]) -> bool:
    """Return whether the runs have more than one outcome. Being lost and being undefined are two."""
    values = np.concatenate([own.array[~own.is_lost] for own in points.values()])
    return len(np.unique(values)) + any(own.n_lost for own in points.values()) > 1


def _last_collected(
    records: Sequence[RunRecord], labels: Sequence[str], metric: str
) -> Mapping[str, RunValues]:
    if not any(metric in r.details.get(LAST_COLLECTED, ()) for r in records):
        return {}
    earlier = with_metrics(records, lambda run: run.details.get(LAST_COLLECTED, {}))
    return values_by_point(earlier, labels, metric)


def _timed_by(records: Sequence[RunRecord], metric: str) -> dict[str, dict[Key, Hashable]]:
    found: dict[str, dict[Key, Hashable]] = {}
    for r in records if resources_behind(records, metric) - {PEAK} else ():
        if r.state == "finished":
            found.setdefault(r.label, {})[r.pairing] = r.timed_by
    return found


def _priced(tradeoff: TradeOffConfig | None, meanings: Meanings) -> dict[str, Direction]:
    """Return the cost and the effect of a trade-off with their directions."""
    named = directed([tradeoff.cost, tradeoff.effect] if tradeoff else [])
    found = {}
    for (name, given), usual in zip(
        named.items(), (Direction.LOWER, Direction.HIGHER), strict=False
    ):
        declared = meanings.of(name).better
        found[name] = given or (usual if declared == Direction.NEITHER else declared)
    return found


def _smallest(column: Column, evidence: Evidence, question: Question) -> float | None:
    part = evidence.sample
    return question.smallest.of(
        column.metric,
        evidence.found.baseline_mean,
        is_share=column.meaning.is_share or column.is_binary,
        is_bounded=all(((v >= 0) & (v <= 1)).all() for v in (part.values, part.baseline)),
    )


def _judged(
    column: Column, evidence: Evidence, p: float | None, n_tests: int, question: Question
) -> Comparison:
    found, part, meaning = evidence.found, evidence.sample, column.meaning
    least = _smallest(column, evidence, question)
    is_shifted = column.is_shifted(part)
    is_fact = is_shifted or column.are_facts(*evidence.labels)
    verdict = verdict_of(found, p, least, meaning.better, question.alpha, is_fact=is_fact)
    cautions = [missing_runs(evidence), *column.cautions_for(*evidence.labels)]
    if found.difference is not None and any(map(column.is_measured_once, evidence.labels)):
        verdict = Verdict.UNTESTED
        cautions.insert(0, MEASURED_ONCE)
    elif verdict in (*FINDINGS, Verdict.NO_DIFFERENCE, Verdict.EQUAL):
        claim = evidence if verdict in FINDINGS else replace(evidence, margin=least or 0.0)
        withheld = column.why_withheld(evidence) if verdict in FINDINGS else None
        if withheld or could_be_turned(claim):
            verdict = Verdict.INCOMPLETE
            cautions.append(withheld)
        else:
            cautions += column.doubts(claim)
    elif verdict == Verdict.UNTESTED and column.are_copies:
        cautions.append(ONLY_IF_EXACT)
    elif verdict == Verdict.UNTESTED:
        cautions.append(TOO_FEW_FOR_A_FACT if column.has_chance else COPIES)
    plan = needed(found, least, question.alpha, n_tests) if verdict == Verdict.TOO_FEW else None
    settling = (
        to_settle(found, least, question.alpha, n_tests) if verdict == Verdict.TOO_FEW else None
    )
    runs_per_value = max(column.batch_sizes.get(label, 1) for label in evidence.labels)
    plan, settling = (n and round(n * runs_per_value) for n in (plan, settling))
    return Comparison(
        *evidence.labels,
        column.metric,
        found,
        part.n_undefined,
        p,
        least,
        plan,
        verdict,
        meaning,
        tuple(filter(None, cautions)),
        part,
        column.when,
        column.words,
        is_shifted=is_shifted,
        replicates_to_settle=settling,
    )


def _ranking(
    column: Column, comparisons: Sequence[Comparison], factors: Sequence[Factor], question: Question
) -> Ranking | None:
    better, race = column.meaning.better, question.race
    if race and race.metric not in (column.metric, f"{column.metric}:{better}"):
        race = None
    if column.batch_sizes:  # a selection takes each replicate for a measurement
        race = None
    if len(column.points) < MIN_POINTS and race is None:
        return None

    def has_infinity(c: Comparison) -> bool:  # a point that is infinitely bad needs no test
        return any(np.isinf(column.values[label]).any() for label in (c.point, c.baseline))

    decided = {}
    for c in comparisons:
        if c.metric == column.metric and not (c.verdict in EXPLAINED and has_infinity(c)):
            decided[c.point, c.baseline] = c.verdict == Verdict.BETTER
            decided[c.baseline, c.point] = c.verdict == Verdict.WORSE
    ranking = rank_points(column, None if column.are_copies else race, decided)
    return ranking and replace(ranking, effects=factor_effects(factors, column))
