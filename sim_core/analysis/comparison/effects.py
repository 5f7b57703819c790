"""The field `effects` of a ranking, kept for compatibility. Answers use the tests of `sweeps`.

The F tests do not assume equal variances or correlations. They are those of Greenhouse and
Geisser (1959) for shared seeds, and of Brunner, Dette and Munk (1997) for independent runs.
Each effect is first reduced to the size that the correction for skewness supports. The tests of
`sweeps` are stronger.

The released tests stay because scripts read their figures from `comparison.json`.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import combinations

import numpy as np

from quorumlab.sim_core.analysis.comparison.cautions import SEED_WITHOUT_EFFECT
from quorumlab.sim_core.analysis.comparison.claims import (
    NOT_TESTED,
    ONLY_IF_EXACT,
    Cautions,
    Claim,
    worded,
)
from quorumlab.sim_core.analysis.comparison.column import Column
from quorumlab.sim_core.analysis.comparison.differences import holm
from quorumlab.sim_core.analysis.comparison.factors import Factor
from quorumlab.sim_core.analysis.comparison.formatting import apart, probability
from quorumlab.sim_core.analysis.comparison.pairing import as_values
from quorumlab.sim_core.analysis.events import ROUNDING, Values, scale_of
from quorumlab.sim_core.analysis.skewness import SumOfMeans, cautious_t

MAX_POINTS = 1_000
MAX_LEVELS_SHOWN = 4


@dataclass(frozen=True)
class Effect:
    """The effect of one factor, or the interaction of two."""

    factors: tuple[str, ...]
    means: tuple[tuple[str, float], ...]
    """For the effect of one factor: each of its values, with the mean over all other factors."""
    p: float | None
    """None if the effect is the same in every replicate."""
    p_holm: float | None
    is_shown: bool
    cautions: Cautions = ()
    short_names: tuple[str, ...] = ()
    """The names of the factors in a sentence."""

    @property
    def caution(self) -> str:
        """The cautions as text."""
        return worded(self.cautions)

    @property
    def sentence(self) -> str:
        """The effect in words, with its caution."""
        return self.claim.text + (f". Caution: {self.caution}" if self.caution else "")

    @property
    def claim(self) -> Claim:
        """The sentence without its caution."""
        p = "alike in all replicates" if self.p is None else probability(self.p_holm)
        p = NOT_TESTED if ONLY_IF_EXACT in self.cautions else p
        names = " and ".join(self.short_names or self.factors)
        if not self.means:
            if self.is_shown:
                return Claim(f"{names} interact ({p}): the effect of one depends on the other")
            return Claim(f"{names} have no clear interaction", aside=p)
        means = list(self.means)
        separator = ", "
        if len(means) > MAX_LEVELS_SHOWN:
            means.sort(key=lambda pair: pair[1])
            means = [means[0], means[-1]]
            separator = " to "
        texts = zip(means, apart([mean for _, mean in means]), strict=True)
        course = separator.join(f"{text} at {level}" for (level, _), text in texts)
        predicate = "matters" if self.is_shown else "has no clear effect on average"
        return Claim(f"{names} {predicate} ({p}): {course}")

    def to_json(self) -> dict[str, object]:
        """Return the effect as JSON-compatible values."""
        fields = dict(vars(self))
        del fields["cautions"], fields["short_names"]
        return fields | {"means": dict(self.means), "caution": self.caution or None}


def factor_effects(factors: Sequence[Factor], column: Column) -> tuple[Effect, ...]:
    """Return the effects, or none unless the points are a full grid without missing values."""
    points = list(column.points.values())
    alpha = column.alpha
    shape = [len(factor.levels) for factor in factors]
    if len(factors) < 2 or math.prod(shape) != len(points) or len(points) > MAX_POINTS:
        return ()
    cells = {
        tuple(factor.levels.index(factor.values[index]) for factor in factors): runs
        for index, runs in enumerate(points)
    }
    common = sorted(set(points[0]).intersection(*points))
    is_independent = len(set().union(*points)) == sum(map(len, points))
    samples = [
        as_values(runs[key] for key in (runs if is_independent else common))
        for _, runs in sorted(cells.items())
    ]
    if len(cells) < len(points) or any(
        len(sample) < 2 or not np.isfinite(sample).all() for sample in samples
    ):
        return ()
    if not is_independent and 2 * len(common) < max(map(len, points)):
        return ()  # the shared seeds do not represent the other runs
    scale = scale_of(*samples)
    samples = [values / scale for values in samples]
    means = np.array([values.mean() for values in samples])
    terms = [term for size in (1, 2) for term in combinations(range(len(factors)), size)]
    tests = [
        _test(_projection(shape, term), samples, is_paired=not is_independent) for term in terms
    ]
    effects = []
    timing = column.timing_cautions(*column.points)
    for term, (size, p), adjusted in zip(terms, tests, holm([p for _, p in tests]), strict=True):
        first = factors[term[0]]
        course = np.moveaxis(means.reshape(shape), term[0], 0).reshape(shape[term[0]], -1).mean(1)
        levels = tuple(zip(map(first.text, first.levels), (course * scale).tolist(), strict=True))
        is_shown = size > ROUNDING if adjusted is None else adjusted < alpha
        names = tuple(factors[index].name for index in term)
        short = tuple(factors[index].short_name for index in term)
        caution = None
        if is_shown and p is None and not (column.has_chance or column.is_exact):
            caution = ONLY_IF_EXACT if column.are_copies else SEED_WITHOUT_EFFECT
        cautions = (timing if is_shown else ()) + ((caution,) if caution else ())
        effects.append(
            Effect(names, levels if len(term) == 1 else (), p, adjusted, is_shown, cautions, short)
        )
    return tuple(effects)


def _projection(shape: Sequence[int], term: Sequence[int]) -> Values:
    """Return the matrix `[k, k]` that keeps only one effect of the points' means."""
    parts = [
        np.eye(n_levels) - 1 / n_levels
        if axis in term
        else np.full((n_levels, n_levels), 1 / n_levels)
        for axis, n_levels in enumerate(shape)
    ]
    return np.asarray(reduce(np.kron, parts), dtype=np.float64)


def _test(
    projection: Values, samples: Sequence[Values], *, is_paired: bool
) -> tuple[float, float | None]:
    """Return the size of an effect and its p-value."""
    from scipy.special import fdtrc

    effect = projection @ np.array([values.mean() for values in samples])
    sizes = np.array([len(values) for values in samples])
    if is_paired:
        noise = np.cov(projection @ np.array(samples)) / sizes[0]
    else:
        noise = projection * np.array([values.var(ddof=1) for values in samples]) / sizes
    size = float(np.abs(effect).max())
    total = float(np.trace(noise))
    if total <= ROUNDING**2:
        return size, None
    effect_freedom = total**2 / np.sum(noise * noise.T)
    if is_paired:
        noise_freedom = effect_freedom * (sizes[0] - 1)
    else:
        noise_freedom = total**2 / np.sum(np.diag(noise) ** 2 / (sizes - 1))
    supported = _supported_share(effect, samples, is_paired=is_paired)
    ratio = supported**2 * (effect @ effect) / total
    return size, float(fdtrc(effect_freedom, noise_freedom, ratio))


def _supported_share(effect: Values, samples: Sequence[Values], *, is_paired: bool) -> float:
    """Return the share of an effect that remains after the correction for skewness."""
    if np.abs(effect).max() <= ROUNDING:
        return 1.0
    weights = effect / np.abs(effect).max()
    weighted = [weight * values for weight, values in zip(weights, samples, strict=True)]
    along = SumOfMeans.of([np.sum(weighted, axis=0)] if is_paired else weighted)
    if along.error <= ROUNDING:
        return 1.0
    t = along.value / along.error
    return float(cautious_t(t, along.skewness)) / t
