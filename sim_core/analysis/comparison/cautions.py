"""Reasons to doubt a verdict that its p-value does not show: missing runs, folds and shared work.

Every verdict could be wrong, and a caution on every verdict would soon be ignored. So a claim gets
a `Caution` only if the runs show something that could overturn it. What is true of all claims, such
as that five runs can miss a rare outcome, is said once below the answer (`unseen_outcome`).

A check gets the claim as `Evidence`. Without a `margin`, the claim is that the difference is not 0.
With one, the claim is that the difference is smaller than the margin.

    what was seen                               checked by
    runs without a finite value                 `missing_runs`, `could_be_turned`
    unpaired runs that reverse the order        `against_pairs`
    folds that share their training data        `fold_caution`
    times that are not those of one run         `resource_cautions`, `are_timed_apart`
    long tails, two groups, mostly zeros        `tails.py`
    runs that end before the others             `early_ends.py`
    a value that the model may have reset       `Column.reading_cautions`

`Column` runs most of these checks, and `judging.py` acts on them. `could_be_turned` and `early_ends`
withdraw a verdict. The others only add their words to it.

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
"""With this share of runs missing, no finding stands, whatever the other runs show."""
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
"""Up to this many runs per point, the answer says what the runs can have missed."""


@dataclass(frozen=True)
class Evidence:
    """The values of two points, and what was computed from them."""

    labels: tuple[str, str]
    """The labels of the point and of the baseline."""
    sample: Observations
    found: Difference
    alpha: float
    margin: float | None = None
    """If set, the claim is that the difference is smaller. Otherwise, that it is not 0."""

    @classmethod
    def of(
        cls,
        points: Mapping[str, RunValues],
        labels: tuple[str, str],
        alpha: float,
        *,
        is_binary: bool,
    ) -> Evidence:
        """Return the difference between two of the points."""
        part = sample(points[labels[0]], points[labels[1]])
        found = difference_of(
            part.values, part.baseline, is_paired=part.is_paired, alpha=alpha, is_binary=is_binary
        )
        return cls(labels, part, found, alpha)

    @property
    def room(self) -> float:
        """How far the interval could move before the claim falls."""
        found = self.found
        ends = [abs(e) for e in (found.ci_low, found.ci_high, found.difference) if e is not None]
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
    named = sorted(zip(evidence.labels, sides, strict=True), key=lambda s: np.isfinite(s[1]).mean())
    (label, side), (other, others) = named
    n_others = int((~np.isfinite(others)).sum())
    what = "finite value" if np.isinf(np.concatenate(sides)).any() else "value"
    return lacking(label, side, what)._replace(rest=f", and {n_others} of {len(others)} of {other}")


def lacking(label: str, values: Values, what: str) -> Caution:
    """Say how many runs of a point have no finite value."""
    n = int((~np.isfinite(values)).sum())
    verb = "has" if n == 1 else "have"
    return Caution(f"{n} of {len(values)} runs of {label} {verb} no {what}", points=(label,))


def could_be_turned(evidence: Evidence) -> bool:
    """Return whether the missing runs could overturn the claim.

    They could if they are many, or if the claim falls when they get the most extreme values seen.
    Pairs in which neither run has a value favour neither point.
    """
    part = evidence.sample
    margin = evidence.margin
    own = part.all_values
    other = part.all_baseline
    if part.is_paired:
        is_alike = (np.isnan(own) & np.isnan(other)) | (np.isinf(own) & (own == other))
        own = own[~is_alike]
        other = other[~is_alike]
    both = np.concatenate([own, other])
    if np.isfinite(both).all():
        return False
    unknown = max(np.isnan(own).mean(), np.isnan(other).mean())
    if unknown >= (MANY_MISSING if margin is None else RARE):
        return True
    seen = both[np.isfinite(both)]
    with np.errstate(invalid="ignore", over="ignore"):  # infinity on both sides decides nothing
        low, high = (
            np.where(np.isnan(own), a, own).mean() - np.where(np.isnan(other), b, other).mean()
            for a, b in ((seen.min(), seen.max()), (seen.max(), seen.min()))
        )
    if margin is not None:
        return not -margin <= low <= high <= margin
    return not (low > 0 if (evidence.found.difference or 0) > 0 else high < 0)


def unseen_outcome(n: int, alpha: float) -> str:
    """Say how common an outcome can be that no run has shown.

    >>> unseen_outcome(5, 0.05)
    '5 runs can miss an outcome that has a chance of up to 52 %'
    """
    chance = percent(unseen_share(n, alpha))
    return f"{n:,} runs can miss an outcome that has a chance of up to {chance}"


def against_pairs(evidence: Evidence) -> Caution | None:
    """Return a caution if the means of all runs are in the other order than those of the pairs."""
    means = evidence.sample.stored_means
    difference = evidence.found.difference
    if means is None or not difference or (means[0] - means[1]) * difference >= 0:
        return None
    own, other = apart(means)
    return Caution(
        "with the runs that have no partner", f", the order is reversed ({own} vs {other})"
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
    """Say why a measure of time or memory, or a cost with one, is not that of the runs alone."""
    parts = resources_behind(records, metric)
    if PEAK in parts and any(record.ledger_head for record in records):
        yield Caution(
            "the peak of a worker includes its earlier runs", ", also those of other points"
        )
    if parts - {PEAK}:
        n = sum(record.further_steps > 0 for record in records)
        if n and parts & {"cpu_seconds", "wall_seconds"}:
            yield Caution(
                f"{n} of {len(records)} runs are shared with a longer experiment",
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
    n = first.total()
    m = second.total()
    unmatched = sum(max(0, first[command] * m - second[command] * n) for command in first)
    return unmatched > FEW_TIMED_APART * n * m


def _change_in_mid_run(records: Sequence[RunRecord]) -> bool:
    key = point_names(record.config for record in records).change_section
    sections = (record.config.get(key) for record in records) if key else ()
    return any(isinstance(section, Mapping) and section.get("step") for section in sections)
