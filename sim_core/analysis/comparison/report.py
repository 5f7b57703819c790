"""All comparisons of some points with a baseline, corrected together."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from quorumlab.sim_core.analysis.comparison.differences import (
    POWER,
    difference_of,
    holm,
)
from quorumlab.sim_core.analysis.comparison.factors import baseline_hint
from quorumlab.sim_core.analysis.comparison.pairing import (
    LeftOut,
    Result,
    finished_runs,
    left_out,
    sample,
)
from quorumlab.sim_core.analysis.comparison.verdicts import (
    MIN_MEAN,
    Comparison,
    SmallestEffect,
    Verdict,
    needed,
    verdict_of,
)
from quorumlab.sim_core.analysis.records import meanings_of
from quorumlab.sim_core.analysis.results import metric_names
from quorumlab.sim_core.messages import expect_known
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.sim_core.simulation import Metric

ALPHA = 0.05
"""Default family-wise error rate."""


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
    meaning_of: Callable[[str], Metric] | None = None
    """Describes the metrics of runs that do not carry their meanings."""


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

    @property
    def n_tests(self) -> int:
        """Number of tests in the Holm correction."""
        return sum(c.p_adjusted is not None for c in self.comparisons)

    @property
    def findings(self) -> list[Comparison]:
        """Significant comparisons, smallest p-value first."""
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
                **{k: str(v) if k == "test" else v for k, v in asdict(c.found).items()},
                "p_holm": c.p_adjusted,
                "smallest_effect": c.smallest_effect,
                "replicates_needed": c.replicates_needed,
                "n_undefined": c.n_undefined,
            }
            for c in self.comparisons
        ]


def compare(records: Sequence[Result], labels: Sequence[str], question: Question) -> Report:
    """Return the comparisons of all points, given by their labels, with the baseline.

    Raises:
        UserError: a point or a metric is unknown.
    """
    baseline = question.baseline or labels[0]
    expect_known("point", [baseline], labels)
    known = metric_names(records)
    directions = directed(question.metrics)
    expect_known("metric", directions, known)
    expect_known("metric", [*question.smallest.absolute, *question.smallest.shares], known)
    meanings = meanings_of(records)
    metrics = list(directions) or meanings.main(known)
    finished = finished_runs(records)
    base = finished.get(baseline, {})
    places = [(label, metric) for label in labels if label != baseline for metric in metrics]
    samples = [sample(finished.get(label, {}), base, metric) for label, metric in places]
    found = [
        difference_of(s.values, s.baseline, is_paired=s.is_paired, alpha=question.alpha)
        for s in samples
    ]
    adjusted = holm([difference.p for difference in found])
    n_tests = sum(p is not None for p in adjusted)
    comparisons = []
    for (label, metric), d, p, part in zip(places, found, adjusted, samples, strict=True):
        meaning = (question.meaning_of or meanings.of)(metric)
        if (better := directions.get(metric)) is not None:
            meaning = meaning._replace(better=better)
        least = question.smallest.of(metric, d.baseline_mean, is_share=meaning.is_share)
        verdict = verdict_of(d, p, least, meaning.better, question.alpha)
        is_open = verdict == Verdict.TOO_FEW
        plan = needed(d, least, question.alpha, n_tests) if is_open else None
        comparisons.append(
            Comparison(
                label, baseline, metric, d, part.n_undefined, p, least, plan, verdict, meaning
            )
        )
    gaps = left_out(records, baseline)
    hint = baseline_hint(records, baseline)
    return Report(
        baseline, question.alpha, question.smallest, tuple(comparisons), tuple(gaps), hint
    )
