"""Compare each point of an experiment with the same point of an earlier one."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.analysis.comparison.report import compare
from quorumlab.sim_core.analysis.comparison.verdicts import Comparison, Verdict
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of, metric_names
from quorumlab.sim_core.metrics.meanings import Direction, directed
from quorumlab.sim_core.text.messages import listed


@dataclass(frozen=True)
class Regression:
    """How the results of a study have changed."""

    comparisons: tuple[Comparison, ...] = ()
    lost: tuple[str, ...] = ()
    """Sentences on metrics that had finite values before, and have none now."""
    notes: tuple[str, ...] = ()
    """Sentences on what could not be compared."""

    @property
    def worse(self) -> list[str]:
        """Sentences on what is lost, or significantly worse by more than the smallest effect."""
        return [*(each.sentence for each in self.comparisons if _is_worse(each)), *self.lost]


def _is_worse(comparison: Comparison) -> bool:
    """A model without randomness needs no test, and missing values do not excuse a loss."""
    sign = {Direction.HIGHER: -1, Direction.LOWER: 1}.get(comparison.meaning.better, 0)
    loss = sign * (comparison.found.difference or 0)
    is_shown = comparison.verdict in (Verdict.WORSE, Verdict.UNTESTED, Verdict.INCOMPLETE)
    return is_shown and loss > (comparison.smallest_effect or 0)


def compare_versions(
    before: Sequence[RunRecord], after: Sequence[RunRecord], question: Question
) -> Regression:
    """Compare the points with equal labels, paired by seed. Today's meanings of the metrics count.

    The points share `question.alpha` equally, and Holm's correction covers the metrics of each.
    """
    question = Question(
        metrics=question.metrics,
        alpha=question.alpha,
        smallest=question.smallest,
        is_deterministic=question.is_deterministic,
    )
    old, new = _by_label(before), _by_label(after)
    labels = [label for label in new if label in old]
    meanings = meanings_of(after)
    asked = question.metrics or meanings.main(metric_names([*after, *before]))
    comparisons: list[Comparison] = []
    lost: list[str] = []
    for label in labels:
        had, has = _defined(old[label]), _defined(new[label])
        lost += [
            f"{label} has no finite value of {name} any more"
            for name in directed(asked)
            if name in had - has
        ]
        if metrics := tuple(each for each in asked if directed([each]).keys() <= had & has):
            baseline = f"{label} before"
            earlier = [replace(run, label=baseline, meanings=meanings) for run in old[label]]
            part = replace(
                question,
                baseline=baseline,
                metrics=metrics,
                alpha=question.alpha / len(labels),
                with_effects=False,
            )
            comparisons += compare([*earlier, *new[label]], [baseline, label], part).comparisons
    gaps = {
        "Points that only one of the two has": sorted(old.keys() ^ new.keys()),
        "Metrics without earlier values": [
            name for name in directed(asked) if name not in _defined(before)
        ],
        "Metrics that have no direction, and so are never worse": sorted(
            {c.metric for c in comparisons if c.meaning.better == Direction.NEITHER}
        ),
        "Too few replicates to rule out a change": [
            f"{c.metric} of {c.point}" for c in comparisons if c.verdict == Verdict.TOO_FEW
        ],
    }
    notes = tuple(f"{text}: {listed(names)}" for text, names in gaps.items() if names)
    return Regression(tuple(comparisons), tuple(lost), notes)


def _by_label(records: Sequence[RunRecord]) -> dict[str, list[RunRecord]]:
    points: dict[str, list[RunRecord]] = {}
    for record in records:
        points.setdefault(record.label, []).append(record)
    return points


def _defined(records: Sequence[RunRecord]) -> set[str]:
    return {
        name
        for run in records
        for name, value in run.metrics.items()
        if value is not None and math.isfinite(value)
    }
