"""Reasons to doubt a verdict that its p-value does not show: missing runs, folds and shared work.

Every verdict could be wrong, and a caution on every verdict would soon be ignored. A claim
therefore gets a `Caution` only if the runs show something that could overturn it. Limits that apply
to all claims, such as that five runs can miss a rare outcome, are stated once below the answer
(`unseen_outcome`).

A check gets the claim as `Evidence`. Without a `margin`, the claim is that the difference is not 0.
With a `margin`, the claim is that the difference is smaller than the margin.

    what was seen                               checked by
    runs without a finite value                 `missing_runs`, `could_be_turned`
    unpaired runs that reverse the order        `against_pairs`
    folds that share their training data        `fold_caution`
    times that are not those of one run         `resource_cautions`, `are_timed_apart`
    long tails, two groups, mostly zeros        `tails.py`
    runs that end before the others             `early_ends.py`
    a value that the model may have reset       `Column.reading_cautions`

`Column` runs most of these checks, and `judging.py` acts on them. `could_be_turned` and `early_ends`
withdraw a verdict. The other checks only add a caution to it.

For example, a point gives about 12 and its baseline about 10, but one of its ten runs has failed.
`could_be_turned` gives that run the lowest and then the highest value seen, say 9 and 13. The point
is higher both times, so the verdict stands, with the caution that 1 of 10 runs has no value.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from quorumlab.sim_core.analysis.comparison.claims import Caution
from quorumlab.sim_core.analysis.comparison.differences import (
    Difference,
    SignificanceTest,
    difference_of,
)
from quorumlab.sim_core.analysis.comparison.formatting import apart, percent, probability
from quorumlab.sim_core.analysis.comparison.pairing import Key, Observations, RunValues, sample
from quorumlab.sim_core.analysis.events import (
    RARE,
    Values,
    unseen_share,
)
from quorumlab.sim_core.analysis.measurements import (
    PEAK,
    resources_behind,
)
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.model_registry import point_names

MANY_MISSING = 0.2
"""If this share of runs is missing, every finding is withdrawn, regardless of the other runs."""
FEW_TIMED_APART = 0.1
"""Up to this share of runs may come from other commands without a caution, as after a retry."""
TIMED_APART = Caution(
    "the points were timed by different commands",
    ", and the machine's load may have changed in between. Measure them together in a new workspace",
)
MEASURED_ONCE = Caution(
    "all runs of a point share one measurement",
    ", because they ran in one batch or process",
)
SEED_WITHOUT_EFFECT = Caution(
    "all replicates of each point are identical",
    ", so check that the seed has an effect. If the model has no randomness, set comparison.deterministic=true",
)
FOLDS_OVERLAP = Caution("folds overlap", ", so this is too certain")
FEW_RUNS = 20
"""Up to this many runs per point, the answer notes that rare outcomes may have been missed."""


@dataclass(frozen=True)
class Evidence:
    """The values of two points, and their estimated difference."""

    labels: tuple[str, str]
    """The labels of the point and of the baseline."""
    sample: Observations
    found: Difference
    alpha: float
    margin: float | None = None
    """If set, the claim is that the difference is smaller than this margin.

    Otherwise, the claim is that the difference is not 0.
    """

    @classmethod
    def of(
        cls,
        points: Mapping[str, RunValues],
        labels: tuple[str, str],
        alpha: float,
        *,
        is_binary: bool,
    ) -> Evidence:
        """Return the difference between two of the points.

        Args:
            points: The values of each point's runs, by label.
            labels: The labels of the point and of the baseline.
            alpha: The error rate of the confidence interval.
            is_binary: Whether the metric is 0 or 1, and so gets an exact test.
        """
        observations = sample(points[labels[0]], points[labels[1]])
        difference = difference_of(
            observations.values,
            observations.baseline,
            is_paired=observations.is_paired,
            alpha=alpha,
            is_binary=is_binary,
        )
        return cls(labels, observations, difference, alpha)

    @property
    def room(self) -> float:
        """How far the interval could move before the claim no longer holds."""
        estimate = self.found
        ends = [
            abs(end)
            for end in (estimate.ci_low, estimate.ci_high, estimate.difference)
            if end is not None
        ]
        return min(ends) if self.margin is None else self.margin - max(ends)

    @property
    def n(self) -> int:
        """Size of the smaller sample."""
        return min(self.found.n, self.found.n_baseline)


def missing_runs(evidence: Evidence) -> Caution | None:
    """Name the runs without a finite value, if there are any."""
    sides = (evidence.sample.all_values, evidence.sample.all_baseline)
    if all(np.isfinite(side).all() for side in sides):
        return None
    most_missing_first = sorted(
        zip(evidence.labels, sides, strict=True),
        key=lambda labelled: np.isfinite(labelled[1]).mean(),
    )
    (label, side), (other, others) = most_missing_first
    n_others = int((~np.isfinite(others)).sum())
    noun = "finite value" if np.isinf(np.concatenate(sides)).any() else "value"
    return lacking(label, side, noun)._replace(rest=f", and {n_others} of {len(others)} of {other}")


def lacking(label: str, values: Values, what: str) -> Caution:
    """Say how many runs of a point have no finite value."""
    n_missing = int((~np.isfinite(values)).sum())
    verb = "has" if n_missing == 1 else "have"
    return Caution(
        f"{n_missing} of {len(values)} runs of {label} {verb} no {what}", points=(label,)
    )


def could_be_turned(evidence: Evidence) -> bool:
    """Return whether the missing runs could overturn the claim.

    They could if they are many, or if the claim fails when they get the most extreme values seen.
    Pairs in which neither run has a value favour neither point.
    """
    observations = evidence.sample
    margin = evidence.margin
    values = observations.all_values
    baseline = observations.all_baseline
    if observations.is_paired:
        is_alike = (np.isnan(values) & np.isnan(baseline)) | (
            np.isinf(values) & (values == baseline)
        )
        values = values[~is_alike]
        baseline = baseline[~is_alike]
    both = np.concatenate([values, baseline])
    if np.isfinite(both).all():
        return False
    missing_share = max(np.isnan(values).mean(), np.isnan(baseline).mean())
    if missing_share >= (MANY_MISSING if margin is None else RARE):
        return True
    seen = both[np.isfinite(both)]
    with np.errstate(invalid="ignore", over="ignore"):  # infinity on both sides decides nothing
        low, high = (
            np.where(np.isnan(values), fill, values).mean()
            - np.where(np.isnan(baseline), baseline_fill, baseline).mean()
            for fill, baseline_fill in ((seen.min(), seen.max()), (seen.max(), seen.min()))
        )
    if margin is not None:
        return not -margin <= low <= high <= margin
    return not (low > 0 if (evidence.found.difference or 0) > 0 else high < 0)


def unseen_outcome(n: int, alpha: float) -> str:
    """Describe how common an outcome can be although no run has shown it.

    >>> unseen_outcome(5, 0.05)
    '5 runs can miss an outcome that has a chance of up to 52 %'
    """
    chance = percent(unseen_share(n, alpha))
    return f"{n:,} runs can miss an outcome that has a chance of up to {chance}"


def against_pairs(evidence: Evidence) -> Caution | None:
    """Return a caution if the means of all runs are in the opposite order to those of the pairs."""
    means = evidence.sample.stored_means
    difference = evidence.found.difference
    if means is None or not difference or (means[0] - means[1]) * difference >= 0:
        return None
    mean, baseline_mean = apart(means)
    return Caution(
        "with the runs that have no partner", f", the order is reversed ({mean} vs {baseline_mean})"
    )


def fold_caution(found: Difference, n_folds: int) -> Caution:
    """Return the caution for a cross-validation, with the p-value of Nadeau and Bengio (2003)."""
    from scipy import stats

    if found.test != SignificanceTest.PAIRED_T or not found.sd or found.difference is None:
        return FOLDS_OVERLAP
    error = found.sd * (1 / found.n + 1 / (n_folds - 1)) ** 0.5
    p = 2 * float(stats.t.sf(abs(found.difference) / error, found.n - 1))
    corrected = f" (corrected for overlap alone, {probability(p)})"
    return FOLDS_OVERLAP._replace(rest=FOLDS_OVERLAP.rest + corrected)


def resource_cautions(records: Sequence[RunRecord], metric: str) -> Iterator[Caution]:
    """Explain why a time or memory measure, or a cost based on one, includes more than the run."""
    parts = resources_behind(records, metric)
    if PEAK in parts and any(record.ledger_head for record in records):
        yield Caution(
            "the peak of a worker includes its earlier runs", ", also those of other points"
        )
    if parts - {PEAK}:
        n_shared = sum(record.further_steps > 0 for record in records)
        if n_shared and parts & {"cpu_seconds", "wall_seconds"}:
            yield Caution(
                f"{n_shared} of {len(records)} runs are shared with a longer experiment",
                ", and their time includes its steps. Measure in a new workspace",
            )
        if _change_in_mid_run(records):
            yield Caution(
                "points may share the steps before an intervention", ", and only one is timed"
            )


def are_timed_apart(
    own: Mapping[Key, Hashable], other: Mapping[Key, Hashable], *, is_paired: bool
) -> bool:
    """Return whether the runs of two points were timed by different commands.

    The shares of the commands are compared. So if a second command has added replicates to both
    points, they still count as timed together.
    """
    common = own.keys() & other.keys() if is_paired else None
    first, second = (Counter(side[key] for key in common or side) for side in (own, other))
    n_first = first.total()
    n_second = second.total()
    unmatched = sum(
        max(0, first[command] * n_second - second[command] * n_first) for command in first
    )
    return unmatched > FEW_TIMED_APART * n_first * n_second


def _change_in_mid_run(records: Sequence[RunRecord]) -> bool:
    key = point_names(record.config for record in records).change_section
    sections = (record.config.get(key) for record in records) if key else ()
    return any(isinstance(section, Mapping) and section.get("step") for section in sections)
