"""All comparisons of some points with a baseline, corrected together."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from functools import cached_property
from typing import Any

import numpy as np

from quorumlab.sim_core.analysis.chance import replicates_differ, uses_no_randomness
from quorumlab.sim_core.analysis.comparison.cautions import (
    Evidence,
    could_be_turned,
    missing_runs,
    resource_caution,
)
from quorumlab.sim_core.analysis.comparison.column import Column
from quorumlab.sim_core.analysis.comparison.differences import (
    POWER,
    holm,
)
from quorumlab.sim_core.analysis.comparison.effects import factor_effects
from quorumlab.sim_core.analysis.comparison.factors import Factor, baseline_hint, factors_of_runs
from quorumlab.sim_core.analysis.comparison.pairing import (
    Key,
    LeftOut,
    left_out,
    outcomes_of,
)
from quorumlab.sim_core.analysis.comparison.ranking import MIN_POINTS, Ranking, rank_points
from quorumlab.sim_core.analysis.comparison.verdicts import (
    EXPLAINED,
    FINDINGS,
    MIN_MEAN,
    Comparison,
    SmallestEffect,
    Verdict,
    needed,
    verdict_of,
)
from quorumlab.sim_core.analysis.courses import Course
from quorumlab.sim_core.analysis.intervals import Interval, interval, is_binary_metric
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of, metric_names
from quorumlab.sim_core.analysis.run_warnings import are_copies, run_warnings
from quorumlab.sim_core.analysis.selection import Race
from quorumlab.sim_core.analysis.stopping import race_of
from quorumlab.sim_core.compat import bootstrap
from quorumlab.sim_core.compat.labels import current_label
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.metrics.meanings import Direction, directed
from quorumlab.sim_core.metrics.names import RESOURCES
from quorumlab.sim_core.text.messages import expect_known

ALPHA = 0.05
"""Default family-wise error rate."""
FEW_POINTS = 4
"""With more points, a ranking replaces the sentences against a baseline that nobody chose."""
COPIES = (
    "all replicates of each point are identical. If the model uses no randomness, set "
    "comparison.deterministic=true, or pass --deterministic"
)
TOO_FEW_FOR_A_FACT = "two replicates can agree by chance, so run more"


@dataclass(frozen=True)
class Question:
    """Options of a comparison."""

    baseline: str | None = None
    """Label of a point. Defaults to the first."""
    metrics: tuple[str, ...] = ()
    """Defaults to the main metrics. NAME:higher or NAME:lower sets the better direction."""
    alpha: float = ALPHA
    """Family-wise error rate."""
    smallest: SmallestEffect = field(default_factory=SmallestEffect)
    race: Race | None = None
    """The selection that decided on the number of each point's replicates."""
    n_folds: int | None = None
    """Number of folds, if the runs are those of a cross-validation."""
    expects_all_seeds: bool = False
    """Whether a seed that only one of two points has suggests a lost run."""
    is_deterministic: bool = False
    """Whether the user says that the model uses no randomness."""

    @classmethod
    def of(cls, config: ExperimentConfig) -> Question:
        """Return the question in an experiment's settings."""
        settings = config.comparison
        return cls(
            baseline=settings.baseline,
            metrics=settings.metrics,
            alpha=settings.alpha,
            smallest=SmallestEffect(settings.smallest_effect),
            race=race_of(config.experiment.until, config.experiment.replicates),
            is_deterministic=settings.deterministic,
        )


@dataclass(frozen=True)
class Report:
    """The results of a family of comparisons."""

    baseline: str
    alpha: float
    smallest: SmallestEffect
    comparisons: tuple[Comparison, ...]
    """By point, then by metric."""
    left_out: tuple[LeftOut, ...]
    hint: str = ""
    """Advice on choosing another baseline, if several factors vary."""
    rankings: tuple[Ranking, ...] = ()
    """One for each metric that has a direction, if there are three or more points."""
    warnings: tuple[str, ...] = ()
    """What the model's runs say against trusting the results."""
    is_baseline_chosen: bool = False
    is_reproducible: bool = True
    """False if the model gave different results for the same seed."""
    is_exact: bool = False
    """Whether the model uses no randomness."""
    is_last_step: bool = False
    """Whether any metric is the last value of a series."""
    means: Mapping[str, Interval] = field(default_factory=dict)
    """By metric, if there is only one point."""

    @property
    def n_points(self) -> int:
        """Number of points, with the baseline."""
        return 1 + len({c.point for c in self.comparisons})

    @property
    def best(self) -> dict[str, list[str]]:
        """By metric, the points that could be the best, best mean first."""
        return {ranking.metric: ranking.best for ranking in self.rankings}

    @property
    def beside_rankings(self) -> Report:
        """The report with only the comparisons that are worth showing after its rankings."""
        if self.is_baseline_chosen or self.n_points <= FEW_POINTS:
            return self
        ranked = self.best
        return replace(
            self, comparisons=tuple(c for c in self.comparisons if c.metric not in ranked)
        )

    @property
    def pairs(self) -> str:
        """What the paired runs are known to share."""
        return f"pairs with the same {'random numbers' if self.is_reproducible else 'replicate number'}"

    @property
    def n_tests(self) -> int:
        """Number of tests in the Holm correction."""
        return sum(c.p_adjusted is not None for c in self.comparisons)

    @property
    def findings(self) -> list[Comparison]:
        """Facts and significant comparisons, smallest p-value first."""
        shown = [c for c in self.comparisons if c.is_finding]
        return sorted(shown, key=lambda c: round(c.p_adjusted or 0.0, 4))

    @property
    def saved(self) -> list[float]:
        """Share of variance that pairing removed, for each paired comparison."""
        shares = (c.found.variance_saved for c in self.comparisons)
        return [share for share in shares if share is not None]

    def to_json(self) -> dict[str, Any]:
        """Return the report as JSON-compatible values."""
        return {
            "baseline": self.baseline,
            "alpha": self.alpha,
            "correction": "holm",
            "family": self.n_tests,
            "power": POWER,
            "smallest_effect": {
                "relative": self.smallest.relative,
                "smallest_mean_within_one": MIN_MEAN,
                "relative_of": dict(self.smallest.shares),
                "absolute_of": dict(self.smallest.absolute),
            },
            "left_out": [asdict(gap) for gap in self.left_out],
            "comparisons": self.rows(),
            "best": self.best,
            "rankings": [
                {
                    "metric": ranking.metric,
                    "sentence": ranking.sentence,
                    "caution": ranking.caution or None,
                    "points": [standing._asdict() for standing in ranking.standings],
                    "effects": [
                        asdict(e) | {"means": dict(e.means), "caution": e.caution or None}
                        for e in ranking.effects
                    ],
                }
                for ranking in self.rankings
            ],
            "warnings": list(self.warnings),
            "means": {metric: asdict(found) for metric, found in self.means.items()},
        }

    def rows(self) -> list[dict[str, Any]]:
        """Return a flat row per comparison."""
        return [
            {
                "point": c.point,
                "baseline": c.baseline,
                "metric": c.metric,
                "verdict": str(c.verdict),
                "sentence": c.sentence,
                **{k: str(v) if k == "test" else v for k, v in vars(c.found).items()},
                "p_holm": c.p_adjusted,
                "smallest_effect": c.smallest_effect,
                "replicates_needed": c.replicates_needed,
                "n_undefined": c.n_undefined,
                "caution": c.caution or None,
                **resampled,
            }
            for c, resampled in zip(self.comparisons, self._resampled, strict=True)
        ]

    @cached_property
    def _resampled(self) -> list[Mapping[str, float | None]]:
        is_small = len(self.comparisons) <= bootstrap.MAX_COMPARISONS
        return [
            bootstrap.bootstrap_fields(s.values, s.baseline, self.alpha, is_paired=s.is_paired)
            if is_small and s is not None
            else bootstrap.UNDEFINED
            for s in (c.sample for c in self.comparisons)
        ]


def compare(records: Sequence[RunRecord], labels: Sequence[str], question: Question) -> Report:
    """Return the comparisons of all points, given by their labels, with the baseline.

    Raises:
        UserError: a point or a metric is unknown.
    """
    baseline = current_label(question.baseline or labels[0], labels)
    expect_known("point", [baseline], labels)
    columns = list(_columns(records, labels, question))
    places = [(label, column) for label in labels if label != baseline for column in columns]
    found = [column.evidence(label, baseline) for label, column in places]
    adjusted = holm([evidence.found.p for evidence in found])
    n_tests = sum(p is not None for p in adjusted)
    factors = factors_of_runs(labels, records)
    comparisons = tuple(
        _judged(column, evidence, p, n_tests, question)
        for (_, column), evidence, p in zip(places, found, adjusted, strict=True)
    )
    paired = {c.point for c in comparisons if c.found.is_paired and question.race is None}
    rankings = (_ranking(column, comparisons, factors, question) for column in columns)
    alone = columns if len(labels) == 1 else ()
    return Report(
        baseline=baseline,
        alpha=question.alpha,
        smallest=question.smallest,
        comparisons=comparisons,
        left_out=tuple(left_out(records, baseline, paired)),
        hint=baseline_hint(labels, factors, baseline),
        rankings=tuple(filter(None, rankings)),
        warnings=tuple(run_warnings(records)),
        is_baseline_chosen=question.baseline is not None,
        is_reproducible=all(r.details.get("reproducible") is not False for r in records),
        is_exact=any(column.is_exact for column in columns),
        is_last_step=any(column.is_last_step for column in columns),
        means={
            column.metric: interval(column.values[baseline].tolist(), is_binary=column.is_binary)
            for column in alone
        },
    )


def _columns(
    records: Sequence[RunRecord], labels: Sequence[str], question: Question
) -> Iterator[Column]:
    known, meanings = metric_names(records), meanings_of(records)
    asked = directed(question.metrics)
    raced = directed([question.race.metric] if question.race and known else [])
    expect_known("metric", [*asked, *question.smallest.absolute, *question.smallest.shares], known)
    has_chance, metrics = replicates_differ(records), list(asked or raced or meanings.main(known))
    is_exact = (question.is_deterministic and not has_chance) or uses_no_randomness(records)
    for metric in metrics:
        meaning = meanings.of(metric)
        meaning = meaning._replace(better=asked.get(metric) or raced.get(metric) or meaning.better)
        points = outcomes_of(records, labels, metric)
        differs = len({value for own in points.values() for value in own.values()}) > 1
        is_binary = is_binary_metric(records, metric) and not (differs and are_copies(records))
        courses: dict[str, dict[Key, Course]] = {}
        for r in records:
            if metric in r.courses and r.state == "finished":
                courses.setdefault(r.label, {})[r.seed, r.replicate] = r.courses[metric]
        yield Column(
            metric,
            meaning,
            points,
            question.alpha,
            is_binary=is_binary and not is_exact,
            has_chance=has_chance,
            is_exact=is_exact and metric not in RESOURCES,
            caution=resource_caution(records, metric),
            courses=courses,
            beside=metrics,
            n_folds=question.n_folds,
            expects_all_seeds=question.expects_all_seeds,
        )


def _judged(
    column: Column, evidence: Evidence, p: float | None, n_tests: int, question: Question
) -> Comparison:
    found, part, meaning = evidence.found, evidence.sample, column.meaning
    least = question.smallest.of(
        column.metric,
        found.baseline_mean,
        is_share=meaning.is_share or column.is_binary,
        is_bounded=all(((v >= 0) & (v <= 1)).all() for v in (part.values, part.baseline)),
    )
    is_fact = column.are_facts(*evidence.labels)
    verdict = verdict_of(found, p, least, meaning.better, question.alpha, is_fact=is_fact)
    cautions = [missing_runs(evidence), column.caution]
    if verdict in (*FINDINGS, Verdict.NO_DIFFERENCE, Verdict.EQUAL):
        claim = evidence if verdict in FINDINGS else replace(evidence, margin=least or 0.0)
        withheld = column.why_withheld(evidence) if verdict in FINDINGS else ""
        if withheld or could_be_turned(claim):
            verdict = Verdict.INCOMPLETE
            cautions.append(withheld)
        else:
            cautions += column.doubts(claim)
    elif verdict == Verdict.UNTESTED:
        cautions.append(TOO_FEW_FOR_A_FACT if column.has_chance else COPIES)
    plan = needed(found, least, question.alpha, n_tests) if verdict == Verdict.TOO_FEW else None
    shown = int(np.sign(found.difference or 0.0)) if verdict in FINDINGS else 0
    is_explained = verdict in (Verdict.INCOMPLETE, Verdict.UNDEFINED)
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
        "; ".join(filter(None, cautions)),
        part,
        column.when,
        None if is_explained else column.crossing(evidence, shown),
    )


def _ranking(
    column: Column, comparisons: Sequence[Comparison], factors: Sequence[Factor], question: Question
) -> Ranking | None:
    better, race = column.meaning.better, question.race
    if race and race.metric not in (column.metric, f"{column.metric}:{better}"):
        race = None
    if better == Direction.NEITHER or (len(column.points) < MIN_POINTS and race is None):
        return None

    def has_infinity(c: Comparison) -> bool:  # a point that is infinitely bad needs no test
        return any(np.isinf(column.values[label]).any() for label in (c.point, c.baseline))

    decided = {}
    for c in comparisons:
        if c.metric == column.metric and not (c.verdict in EXPLAINED and has_infinity(c)):
            decided[c.point, c.baseline] = c.verdict == Verdict.BETTER
            decided[c.baseline, c.point] = c.verdict == Verdict.WORSE
    ranking = rank_points(column, race, decided)
    return ranking and replace(ranking, effects=factor_effects(factors, column))
