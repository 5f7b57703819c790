"""The comparison of a point with its baseline in one metric: its figures, and its sentence.

`judging.py` makes a `Comparison`, or `over_draws.py` if inputs are uncertain. Nothing is decided
here. The verdict selects one of three forms of sentence in `Comparison.wording`:

    a finding       new is better in wait: 8 vs 10 with old (-2.00 ± 0.93, p = .008)
    over draws      for wait, new is better than old in 97 % of draws: ...
    anything else   new against old: wait is inconclusive: ...
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np

from quorumlab.sim_core.inference.claims import (
    NOT_TESTED,
    ONLY_IF_EXACT,
    Cautions,
    Claim,
    worded,
)
from quorumlab.sim_core.inference.differences import (
    EXACT,
    MAX_REPLICATES,
    Difference,
    SignificanceTest,
)
from quorumlab.sim_core.inference.pairing import Observations
from quorumlab.sim_core.inference.uncertainty.ranges import Spread
from quorumlab.sim_core.inference.verdicts import (
    EXPLAINED,
    FINDINGS,
    Verdict,
    direction_of,
    excludes,
    round_up,
)
from quorumlab.sim_core.results.events import are_events
from quorumlab.sim_core.settings.metrics.meanings import Metric
from quorumlab.sim_core.settings.metrics.outcomes import as_subject
from quorumlab.sim_core.text.formatting import (
    apart,
    percent,
    plain,
    probability,
    with_interval,
    with_margin,
    with_range,
)


@dataclass(frozen=True)
class Comparison:
    """The comparison of a point with its baseline in one metric."""

    point: str
    baseline: str
    metric: str
    found: Difference
    n_undefined: int
    """Replicates left out because the metric is undefined in them or in their baseline."""
    p_adjusted: float | None
    """The p-value after Holm's correction for its family of tests. See `report.py`."""
    smallest_effect: float | None
    replicates_needed: int | None
    """Replicates needed to detect the smallest effect, if the comparison is inconclusive."""
    verdict: Verdict
    meaning: Metric = field(default=Metric(), repr=False)
    cautions: Cautions = ()
    """The reasons to doubt the verdict, or the reasons why there is no verdict."""
    sample: Observations | None = field(default=None, repr=False, compare=False)
    when: str = ""
    """The words that name the step of the values."""
    words: str = ""
    """The name in sentences of an outcome that is an expression."""
    spread: Spread | None = None
    """With uncertain inputs, how the difference varies over the draws."""
    alpha: float = 0.05
    is_shifted: bool = False
    """See `Column.is_shifted`."""
    replicates_to_settle: int | None = None
    """See `to_settle`."""
    family_size: int = 0
    """The number of tests that `p_adjusted` is adjusted for."""

    @property
    def caution(self) -> str:
        """The cautions as text."""
        return worded(self.cautions)

    @property
    def is_finding(self) -> bool:
        """Whether the difference is significant, or a fact."""
        return self.verdict in FINDINGS

    @property
    def is_fact(self) -> bool:
        """Whether the difference is the same in every run, so that it needs no test."""
        return self.is_finding and (self.is_shifted or self.found.p is None) and self.spread is None

    @property
    def amount(self) -> str:
        """The difference ± its margin of error, and its range over the draws if there are any."""
        if self.spread is not None:
            return with_range(self.found.difference or 0.0, *self.spread[:2], self._margin())
        return self._amount(1)

    def _margin(self, scale: int = 1) -> float | None:
        """Return the margin of error over draws, as that of a mean (`margin_of`)."""
        estimate = self.found
        if estimate.difference is None or estimate.ci_low is None or estimate.ci_high is None:
            return None
        if not self._is_of_events:
            return scale * (estimate.t_margin or 0.0)
        return scale * max(
            estimate.ci_high - estimate.difference, estimate.difference - estimate.ci_low
        )

    @property
    def _is_of_events(self) -> bool:
        return self.sample is not None and are_events([*self.sample.values, *self.sample.baseline])

    def _amount(self, scale: int) -> str:
        estimate = self.found
        if estimate.difference is None:
            return "-"
        figures = estimate.ci_low, estimate.ci_high, self.smallest_effect
        low, high, smallest = (None if figure is None else scale * figure for figure in figures)
        return with_interval(scale * estimate.difference, low, high, smallest)

    @property
    def sentence(self) -> str:
        """The comparison as a sentence, with its caution."""
        if self.caution and self.verdict not in EXPLAINED:
            return f"{self.claim}. Caution: {self.caution}"
        return self.claim

    @property
    def claim(self) -> str:
        """The sentence without its caution."""
        return self.wording.text

    @property
    def wording(self) -> Claim:
        """The claim in its parts."""
        points = self.point, self.baseline
        if self.spread is not None and self.verdict in (*FINDINGS, Verdict.UNCERTAIN):
            if self._is_of_events:
                share, baseline_share = (
                    percent(mean or 0.0) for mean in (self.found.mean, self.found.baseline_mean)
                )
                low = self.found.ci_low
                high = self.found.ci_high
                is_clear = low is not None and high is not None and low * high > 0
                unclear = f"for {self._subject}{self.when}, {self.point} does not differ clearly"
                lead = self.lead if is_clear else unclear
                return Claim(
                    f"{lead}: {share} of draws, vs {baseline_share} with {self.baseline}", points
                )
            words, aside = self._over_draws(self.spread)
            claim = Claim(f"{self.lead} than {self.baseline} {words}", points, aside)
        elif self.is_finding:
            subject = "" if self.meaning.phrase else f" in {self._subject}"
            words, aside = self._finding()
            claim = Claim(
                f"{self.point} is {self.verdict}{subject}{self.when}: {words}", points, aside
            )
        else:
            subject = (
                f"{self.point} against {self.baseline}: {as_subject(self._subject)}{self.when}"
            )
            claim = Claim(f"{subject} {self._predicate()}", points)
        return claim

    @property
    def _subject(self) -> str:
        return self.words or self.metric

    @property
    def lead(self) -> str:
        """The start of the sentence of a finding, or of a result over draws."""
        lead = f"{self.point} is {direction_of(self.found.difference or 0.0, self.meaning.better)}"
        return lead if self.spread is None else f"for {self._subject}{self.when}, {lead}"

    @property
    def chance(self) -> float | None:
        """The share of the draws in which the difference has the sign of its mean."""
        if self.spread is None:
            return None
        is_higher = (self.found.difference or 0.0) > 0
        return self.spread.chance_higher if is_higher else self.spread.chance_lower

    def _over_draws(self, spread: Spread) -> tuple[str, str]:
        difference = self.found.difference or 0.0
        ties = 1 - spread.chance_lower - spread.chance_higher
        chance = "every draw" if self.chance == 1 else f"{percent(self.chance or 0.0)} of draws"
        chance += f", and equal in {percent(ties)}" if ties > 0.005 else ""
        scale, unit = (100, " percentage points") if self.meaning.is_share else (1, "")
        mean = scale * abs(difference)
        size = with_margin(mean, self._margin(scale)) or plain(mean)
        size += f" {self.meaning.unit}".rstrip() or unit
        direction, opposite = ("higher", "lower") if difference > 0 else ("lower", "higher")
        sign = scale if difference > 0 else -scale
        low, high = sorted(sign * end + 0.0 for end in spread[:2])
        subject = f"in {chance}: {size} {direction}"
        if math.isclose(low, high) and math.isclose(high, sign * difference):
            return subject, ""
        texts = [plain(abs(low)), plain(abs(high))]
        texts = apart([abs(low), abs(high)]) if texts[0] == texts[1] else texts
        ends = f"{texts[0]} to {texts[1]}"
        if low < 0:
            upper_side = direction if high >= 0 else opposite
            ends = f"from {texts[0]} {opposite} to {texts[1]} {upper_side}"
        return f"{subject} on average", f"{percent(1 - self.alpha)} range {ends}"

    def _finding(self) -> tuple[str, str]:
        phrase = self.meaning.phrase or "{}"
        is_share = self.meaning.is_share and phrase.startswith("{} of")
        mean, baseline_mean = (
            percent(value) if is_share and value is not None else plain(value)
            for value in (self.found.mean, self.found.baseline_mean)
        )
        if mean == baseline_mean and not is_share:
            mean, baseline_mean = apart([self.found.mean or 0.0, self.found.baseline_mean or 0.0])
        if self.meaning.unit and self.meaning.unit not in self.meaning.phrase.split():
            mean, baseline_mean = (f"{text} {self.meaning.unit}" for text in (mean, baseline_mean))
        separator = " vs" if phrase.endswith("{}") else ", vs"
        scale, unit = (100, " percentage points") if is_share else (1, "")
        amount = self._amount(scale) + unit
        if self.found.test == SignificanceTest.SIGN:
            amount += f" in all {self.found.n} pairs"
        if self.is_small and self.smallest_effect is not None:
            amount += f", a small effect of less than {plain(scale * self.smallest_effect)}"
        means = (
            f"{phrase.format(mean)}{separator} {baseline_mean} with {self.baseline}{self._pairs}"
        )
        if self.is_fact:
            difference = scale * (self.found.difference or 0.0)
            more = "more" if difference > 0 else "less"
            return means, f"{plain(abs(difference))}{unit} {more} in every run"
        return means, f"{amount}, {probability(self.p_adjusted)}"

    @property
    def _pairs(self) -> str:
        """Words that limit the figures to the pairs, if a point has further runs."""
        if self.sample is None or self.sample.stored_means is None:
            return ""
        pairs = "pair" if self.found.n == 1 else "pairs"
        return f", in their {self.found.n:,} {pairs}"

    def _predicate(self) -> str:
        estimate = self.found
        p = probability(self.p_adjusted)
        units = f"{estimate.n} pairs" if estimate.is_paired else "values"
        if self.verdict == Verdict.UNDEFINED:
            return f"cannot be compared: {self.caution or 'one of them has no finished run'}"
        if self.spread is not None:
            return {
                Verdict.EQUAL: "is equal in every draw",
                Verdict.INCOMPLETE: f"is inconclusive, because {self.caution}",
            }.get(self.verdict, f"shows no relevant difference: {self.amount}")
        if self.verdict == Verdict.INCOMPLETE:
            has_all = (
                self.sample is not None
                and np.isfinite(self.sample.all_values).all()
                and np.isfinite(self.sample.all_baseline).all()
            )
            others = "" if has_all else f". The other runs give {self.amount}, {p}"
            return f"is inconclusive, because {self.caution}{others}"
        if self.cautions == (ONLY_IF_EXACT,):
            means = " vs ".join(apart([estimate.mean or 0.0, estimate.baseline_mean or 0.0]))
            means = f"{means} {self.meaning.unit}".rstrip()
            return f"differs by {self.amount}, {means} ({NOT_TESTED})"
        if self.verdict == Verdict.UNTESTED:
            return f"differs by {self.amount}, but cannot be tested: {self.caution}"
        if self.verdict == Verdict.TOO_FEW and self._is_one_outcome:
            risk = percent(max(estimate.ci_high or 0.0, -(estimate.ci_low or 0.0)))
            other = "a 0" if estimate.mean else "an event"
            return (
                f"is inconclusive: it is {plain(estimate.mean)} in all {units}, which only rules out "
                f"a chance above {risk} of {other}"
            )
        if self.verdict == Verdict.EQUAL and estimate.p is None and not self._pairs:
            return f"is {plain(estimate.mean)} in every run of both"
        if self.verdict == Verdict.EQUAL:
            return f"is equal in all {units}"
        if self.verdict == Verdict.NO_DIFFERENCE:
            return (
                f"shows no relevant difference (smaller than {plain(self.smallest_effect)}): "
                f"{self.amount}, {p}"
            )
        if (estimate.ci_low or 0.0) * (
            estimate.ci_high or 0.0
        ) > 0 and estimate.p != self.p_adjusted:
            p += " after allowing for the other tests"
        return f"is inconclusive{self._pairs}: {self.amount}, {p}; {self.advice}"

    @property
    def _is_one_outcome(self) -> bool:
        estimate = self.found
        return (
            estimate.test in EXACT
            and estimate.mean in (0, 1)
            and estimate.mean == estimate.baseline_mean
        )

    @property
    def advice(self) -> str:
        """Advice on how to resolve an inconclusive comparison."""
        estimate = self.found
        if estimate.p is None:
            return "each point needs at least two replicates"
        n_replicates = self.replicates_to_settle
        if n_replicates is not None:
            return f"about {round_up(n_replicates):,} replicates would settle a difference of this size"
        if self.smallest_effect is None:
            return f"the baseline is 0, so pass --smallest-effect {self.metric}=SIZE"
        if self.replicates_needed is None:
            return f"more than {MAX_REPLICATES:,} replicates are needed to detect a difference of {plain(self.smallest_effect)}"
        needed = round_up(self.replicates_needed)
        if estimate.sd == 0 and estimate.difference:
            return f"about {needed:,} replicates are needed if all of them agree"
        return f"about {needed:,} replicates are needed to detect a difference of {plain(self.smallest_effect)}"

    @property
    def is_small(self) -> bool:
        """Whether the interval rules out every relevant difference."""
        if self.spread is not None:
            return max(map(abs, self.spread[:2])) < (self.smallest_effect or 0.0)
        return excludes(self.found, self.smallest_effect)

    @property
    def saved(self) -> str:
        """The share of variance that pairing saved."""
        share = self.found.variance_saved
        return "-" if share is None else f"{100 * share:z.0f} %"


def by_p_value(comparison: Comparison) -> tuple[float, float]:
    """Return a key that sorts comparisons by their p-values: facts first, the untested last."""
    p = comparison.found.p
    adjusted = comparison.p_adjusted
    if comparison.is_fact:
        return 0.0, 0.0
    if comparison.chance is not None:
        return 1 - comparison.chance, 0.0
    return 2.0 if adjusted is None else adjusted, 2.0 if p is None else p


def most_significant(comparisons: Sequence[Comparison], limit: int) -> list[Comparison]:
    """Return the `limit` comparisons with the smallest p-values, in their given order."""
    ranked = sorted(range(len(comparisons)), key=lambda index: by_p_value(comparisons[index]))
    return [comparisons[index] for index in sorted(ranked[:limit])]
