"""Test the effects of factors on one metric where each point has values of its own, as in a sample.

In a grid, points that differ in one factor alone show its effect. Scattered points differ in all
factors at once, so the effect of one drowns in those of the others. A regression removes the others:

1. A lasso on polynomials of the factors and of their pairs predicts each point. It is fitted
   without that point, in five folds, so that it cannot fit the point's own noise (`_regression`).
2. For each effect, the predicted parts of all other effects are subtracted from the means. The
   *rest* is that effect, plus noise.
3. For a factor, the rest is averaged in a few bins of its values, and the bins are tested and given
   a shape like a curve of a grid. For a pair, the test asks whether the rest follows the prediction.
4. If points share seeds, the effect must also hold from seed to seed (`_p_over_seeds`).

The rest is tested, and not the lasso's coefficients, so a poor fit only costs power. For example,
with y = 10 a + b, a plot of y over b shows mostly the scatter that a causes. Once the predicted 10 a
is subtracted, the rise with b is plain.

Scattered points have no slices. A sentence therefore describes only the mean curve. If the factor
interacts, it says "on average", and names no optimum (`clauses.clause_of_effect`).

Polynomials separate single factors from pairs exactly. With them, the lasso finds the interaction in
Ishigami's function from 64 points.

`analysis.py` limits how many outcomes get a regression (`MAX_REGRESSIONS`).
"""

from __future__ import annotations

import warnings
from collections.abc import Sequence
from dataclasses import replace
from heapq import nsmallest
from itertools import combinations

import numpy as np

from quorumlab.sim_core.analysis.comparison.column import Column
from quorumlab.sim_core.analysis.comparison.factors import Factor
from quorumlab.sim_core.analysis.comparison.sweeps.effect import (
    FEW_SEEDS,
    PLAIN,
    FactorEffect,
    Mean,
)
from quorumlab.sim_core.analysis.comparison.sweeps.estimates import (
    averaging,
    contrasts,
    means_of,
    with_errors,
)
from quorumlab.sim_core.analysis.comparison.sweeps.layout import FEWEST_SCATTERED, Layout
from quorumlab.sim_core.analysis.comparison.sweeps.lines import Codes
from quorumlab.sim_core.analysis.comparison.sweeps.shapes import (
    MONOTONE_SHAPES,
    Shape,
    jump_of,
    shape_of,
)
from quorumlab.sim_core.analysis.events import ROUNDING, Values, is_constant, scale_of

Parts = dict[tuple[int, ...], Values]
"""The summands of the predictions, by the factors behind them."""
N_FOLDS = 5
MAX_POINTS = 2_000
MAX_DEGREE = 10
# Terms of pairs to choose from, and steps of the lasso.
MAX_PRODUCTS = 400
MAX_STEPS = 120

MAX_BINS = 16
POINTS_PER_BIN = 5
MAX_PAIRS = 6
NEGLIGIBLE = 0.002
"""A smaller share of the variance can be an error of the regression."""


def bins_of(factor: Factor, codes: Codes) -> Codes:
    """Return the bin of each point: its value, or one of a few with equally many points."""
    _, places, counts = np.unique(codes, return_inverse=True, return_counts=True)
    n_bins = min(MAX_BINS, max(2, len(codes) // POINTS_PER_BIN))
    if not factor.is_number or len(counts) <= n_bins:
        return places
    bins = (np.cumsum(counts) - counts / 2) * n_bins // len(codes)
    return np.unique(bins[places], return_inverse=True)[1]


def scattered_effects(layout: Layout, column: Column) -> tuple[list[FactorEffect], float | None]:
    """Return the effects, before the correction for multiple tests, and the cross-validated R²."""
    from threadpoolctl import threadpool_limits

    known = [cell for cell, label in enumerate(layout.labels) if label in column.finite]
    cells = np.random.default_rng(0).permutation(known)[:MAX_POINTS]
    sample = _Means(layout, column, cells)
    if len(cells) < FEWEST_SCATTERED or is_constant(sample.means.values):
        is_zero = len(cells) >= FEWEST_SCATTERED
        blank = FactorEffect(column.metric, (), Shape.NONE if is_zero else Shape.UNCLEAR, 0.0, None)
        return [replace(blank, factors=(f.name,), is_zero=is_zero) for f in layout.factors], None
    with threadpool_limits(1):  # threads only slow down matrices of this size
        return sample.effects(_regression(layout.factors, layout.codes[cells], sample.means.values))


def _regression(factors: Sequence[Factor], codes: Codes, means: Values) -> Parts:
    """Return what each effect adds to each point, by a regression that has not seen that point.

    The points must be in a random order, because the folds take every fifth point.
    """
    from sklearn.exceptions import ConvergenceWarning
    from sklearn.linear_model import LassoLarsCV

    owners, terms = _terms(factors, codes)
    folds = np.arange(len(means)) % N_FOLDS
    added = np.empty_like(terms)
    parts: Parts = {(): np.empty_like(means)}
    for is_new in (folds == fold for fold in range(N_FOLDS)):
        with warnings.catch_warnings():  # an exact fit ends the search early
            warnings.simplefilter("ignore", ConvergenceWarning)
            model = LassoLarsCV(max_iter=MAX_STEPS).fit(
                terms[~is_new], means[~is_new] / means.std()
            )
        added[is_new] = terms[is_new] * model.coef_ * means.std()
        parts[()][is_new] = model.intercept_ * means.std()
    for owner, column in zip(owners, added.T, strict=True):
        parts[owner] = parts.get(owner, 0) + column
    return parts


def _terms(factors: Sequence[Factor], codes: Codes) -> tuple[list[tuple[int, ...]], Values]:
    """Return the factors behind each term, and `[points, terms]`. Simple terms are larger, so they enter first."""
    alone = [
        (degree, (axis,), column)
        for axis, factor in enumerate(factors)
        for degree, column in _polynomials(factor, codes[:, axis])
    ]
    pairs = (
        (a, b) for a, b in combinations(alone, 2) if a[1] != b[1] and a[0] * b[0] <= MAX_DEGREE
    )
    simplest = nsmallest(MAX_PRODUCTS, pairs, key=lambda pair: pair[0][0] * pair[1][0])
    every = [*alone, *((2 * a[0] * b[0], a[1] + b[1], a[2] * b[2]) for a, b in simplest)]
    columns = [column / degree**0.25 for degree, _, column in every]
    return [owner for _, owner, _ in every], np.array(columns).T


def _polynomials(factor: Factor, codes: Codes) -> list[tuple[int, Values]]:
    """Return columns with mean 0 and variance 1, with their degrees. Numbers count by their ranks."""
    _, places, counts = np.unique(codes, return_inverse=True, return_counts=True)
    ranks = (2 * np.cumsum(counts) - counts)[places] / len(codes) - 1
    if factor.is_number or len(counts) <= 2:
        columns = np.polynomial.legendre.legvander(ranks, min(MAX_DEGREE, len(counts) - 1))[:, 1:]
    else:
        columns = np.eye(len(counts))[places]
    columns = (columns - columns.mean(axis=0)) / columns.std(axis=0)
    return [(k if factor.is_number else 1, column) for k, column in enumerate(columns.T, 1)]


class _Means:
    """The means of one metric at scattered points."""

    def __init__(self, layout: Layout, column: Column, cells: Codes) -> None:
        self._factors = layout.factors
        self._column = column
        self._codes = layout.codes[cells]
        self._labels = [layout.labels[cell] for cell in cells]
        self._scale = scale_of(*column.finite.values())
        self.means = means_of(column, self._labels, self._scale)
        runs = np.concatenate([column.finite[label] for label in self._labels]) / self._scale
        self._variance = float(runs.var())

    def effects(self, parts: Parts) -> tuple[list[FactorEffect], float]:
        means = self.means.values
        errors = means - sum(parts.values())
        rests = (errors + parts.get((axis,), 0) for axis in range(len(self._factors)))
        found = [
            self._of_factor(k, rest - rest.mean() + means.mean()) for k, rest in enumerate(rests)
        ]
        pairs = sorted((axes for axes in parts if len(axes) == 2), key=lambda k: -parts[k].var())
        found += [self._of_pair(k, parts[k], errors + parts[k]) for k in pairs[:MAX_PAIRS]]
        # The shares are estimated one by one, so they can add up to more than there is.
        excess = max(
            1.0, sum(effect.share for effect in found) / min(1.0, means.var() / self._variance)
        )
        fit = 1 - float((errors**2).mean() / means.var())
        return [replace(effect, share=float(effect.share / excess)) for effect in found], fit

    def _of_factor(self, axis: int, rest: Values) -> FactorEffect:
        factor = self._factors[axis]
        codes = self._codes[:, axis]
        n = len(rest)
        bins = bins_of(factor, codes)
        sizes = np.bincount(bins)
        weights = averaging(bins)
        effect = FactorEffect(self._column.metric, (factor.name,), Shape.UNCLEAR, 0.0, None)
        if not 1 < len(sizes) < n:
            return effect
        scatter = rest - (rest @ weights)[bins]
        pooled = max(float(scatter @ scatter) / (n - len(sizes)), (10 * ROUNDING) ** 2)
        # Each bin has its own variance, steadied by that of all, which counts as one more point.
        variances = (np.bincount(bins, scatter**2) + pooled) / sizes
        profile = with_errors(rest, np.sqrt(variances[bins]), 1 - len(sizes) / n).combined(weights)
        waves = contrasts(len(sizes), len(sizes), is_ordered=factor.is_number)
        of_points = profile.combined(waves).p_of_all()
        is_plain = of_points < PLAIN and max(map(len, self._column.finite.values())) <= FEW_SEEDS
        p = max(of_points, self._p_over_seeds(weights @ waves, rest))
        share = max(0.0, float(rest.var(ddof=1)) - pooled) / self._variance
        middles = [int(np.median(codes[bins == k])) for k in range(len(sizes))]
        levels = [factor.levels[code] for code in middles]
        means = tuple(map(Mean, levels, (profile.values * self._scale).tolist()))
        effect = replace(effect, share=share, p=p, means=means, is_plain=is_plain)
        if (p >= self._column.alpha and not is_plain) or share < NEGLIGIBLE:
            is_small = bool(rest.var() < NEGLIGIBLE * self._variance)
            return replace(
                effect, shape=Shape.NONE if is_small else Shape.UNCLEAR, is_small=is_small
            )
        shape = shape_of(profile, self._column.alpha) if factor.is_number else Shape.DIFFERS
        if shape in MONOTONE_SHAPES:
            jump = jump_of(profile, np.array(factor.positions)[middles])
            effect = replace(effect, jump=jump and (levels[jump[0]], levels[jump[1]]))
        ends = (self._labels[place] for place in (rest.argmin(), rest.argmax()))
        return replace(
            effect,
            shape=shape,
            cautions=self._column.cautions_for(*ends),
        )

    def _of_pair(self, axes: Sequence[int], joint: Values, rest: Values) -> FactorEffect:
        """Test whether the predicted interaction is there in what the single factors leave."""
        from scipy.special import stdtr

        names = tuple(self._factors[axis].name for axis in axes)
        joint = joint - joint.mean()
        products = joint * (rest - rest.mean())
        # Each point is in the predictions of the others, which doubles the variance of this mean.
        error = max(float(products.std(ddof=1)) * (2 / len(rest)) ** 0.5, ROUNDING**2)
        p = float(stdtr(len(rest) - 1, -products.mean() / error))
        p = max(p, self._p_over_seeds(joint[:, None], rest))
        share = max(0.0, float(rest.var() - (rest - joint).var())) / self._variance
        is_shown = p < self._column.alpha and share >= NEGLIGIBLE
        shape = Shape.DIFFERS if is_shown else Shape.UNCLEAR
        return FactorEffect(self._column.metric, names, shape, share, p)

    def _p_over_seeds(self, weights: Values, rest: Values) -> float:
        """Test against the differences between seeds, which more points do not average out."""
        sums = replace(self.means, values=rest).combined(weights)
        return 0.0 if sums.is_exact else sums.p_of_all()
