"""The effects of the factors of a grid on one metric, before the correction for multiple tests."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from itertools import combinations

import numpy as np

from quorumlab.sim_core.analysis.comparison.claims import Cautions
from quorumlab.sim_core.analysis.comparison.column import RUNS_FOR_A_FACT, Column
from quorumlab.sim_core.analysis.comparison.effects import tail_caution
from quorumlab.sim_core.analysis.comparison.sweeps.contrasts import Term
from quorumlab.sim_core.analysis.comparison.sweeps.effect import (
    FEW_SEEDS,
    PLAIN,
    Change,
    FactorEffect,
    Mean,
)
from quorumlab.sim_core.analysis.comparison.sweeps.estimates import Estimates, means_of, with_errors
from quorumlab.sim_core.analysis.comparison.sweeps.layout import Codes, Layout
from quorumlab.sim_core.analysis.comparison.sweeps.shapes import (
    MAX_COMPARED,
    Shape,
    bend_of,
    jump_of,
    pairwise,
    shape_of,
)
from quorumlab.sim_core.analysis.events import ROUNDING, Values, scale_of

FOR_NEIGHBOURS = 0.1
"""The part of an effect's error rate that goes to tests of neighbouring values."""
STANDS_OUT = 0.002
"""Without replicates, an effect is described if the roughness of the grid gives one this rarely."""
MOST = 0.3
"""So is one that has this share of the variance, beside other factors."""
FEWEST_DIFFERENCES, SHORT = 3, 12
WEAKER = 0.8
"""An effect is called stronger in one place only if it has at most this share of that size in another."""


class Grid:
    """Analyses the metrics of a grid. Those that lack the same cells share their contrasts."""

    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._terms: dict[bytes, list[Term]] = {}

    def effects(self, column: Column, smallest: float | None) -> list[FactorEffect]:
        """Return the effect of each factor and pair. Differences below `smallest` do not matter."""
        layout = self._layout
        sizes = np.array([len(column.finite.get(label, ())) for label in layout.labels])
        has_replicates = 2 * (sizes > 1).sum() > (sizes > 0).sum()
        cells = np.flatnonzero(sizes > has_replicates)
        if cells.tobytes() not in self._terms:
            ordered, axes = [f.is_number for f in layout.factors], range(len(layout.factors))
            every = (*combinations(axes, 1), *combinations(axes, 2))
            self._terms = {cells.tobytes(): [Term(layout.codes[cells], t, ordered) for t in every]}
        return _Surface(layout, column, cells, smallest).effects(self._terms[cells.tobytes()])


class _Surface:
    """The means of one metric in the cells that have them."""

    def __init__(
        self, layout: Layout, column: Column, cells: Codes, smallest: float | None
    ) -> None:
        self._layout, self._column, self._alpha = layout, column, column.alpha
        self._labels, self._codes = [layout.labels[cell] for cell in cells], layout.codes[cells]
        self._scale = scale_of(*column.finite.values())
        self._samples = [column.finite[label] / self._scale for label in self._labels]
        self._sizes = np.array([len(values) for values in self._samples])
        self._smallest = (smallest or 0.0) / self._scale
        runs = np.concatenate(self._samples)
        self._squares = max(float(((runs - runs.mean()) ** 2).sum()), ROUNDING**2)
        self._gaps = np.diff(np.unique(runs))
        self._is_small_count = 0 < len(self._gaps) <= 2 and bool(
            (self._gaps == 1 / self._scale).all()
        )
        self._means = means_of(column, self._labels, self._scale)
        self._has_all = len(set(self._labels)) == len(column.finite)
        self._is_exact = column.is_exact or column.are_copies
        self._is_single = self._sizes.min() == 1 and not self._is_exact
        if self._is_single:
            errors = np.full(len(cells), _roughness(self._means.values, self._codes))
            self._means = with_errors(self._means.values, errors, 1.0)

    def effects(self, terms: Sequence[Term]) -> list[FactorEffect]:
        found: list[FactorEffect] = []
        for term in terms:  # those of single factors come first, in their order
            effect = self._tested(term)
            if effect.is_shown and len(term.axes) == 1:
                effect = self._with_shape(effect, term)
            elif effect.is_shown:
                effect = self._with_changes(effect, term, terms, found)
            found.append(effect)
        return found

    def _tested(self, term: Term) -> FactorEffect:
        names = tuple(self._layout.factors[axis].name for axis in term.axes)
        effect = FactorEffect(self._column.metric, names, Shape.UNCLEAR, 0.0, None)
        if not term.is_estimable:
            return replace(effect, is_estimable=False)
        sums, fitted = self._means.combined(term.contrasts), term.fitted(self._means.values)
        isolated = term.isolated(self._means.values)
        if np.abs(fitted).max() <= ROUNDING and (sums.is_exact or self._is_single):
            is_zero = self._has_all and bool(np.abs(isolated).max() <= ROUNDING)
            return replace(
                effect,
                shape=Shape.NONE if self._has_all else Shape.UNCLEAR,
                is_small=is_zero,
                is_zero=is_zero,
            )
        share, p = min(1.0, float(self._sizes @ fitted**2) / self._squares), self._p(term, sums)
        is_plain = self._is_plain(term, share)
        is_shown = p is None or p < self._alpha or is_plain
        if self._is_single:
            is_large = share >= MOST and len(term.axes) == 1 < len(self._layout.factors)
            is_shown, p = p is None or p < STANDS_OUT or is_large, None
        is_small = self._has_all and not self._is_single and self._is_small(term, sums, isolated)
        shape = Shape.DIFFERS if is_shown else Shape.NONE if is_small else Shape.UNCLEAR
        return replace(effect, shape=shape, share=share, p=p, is_small=is_small, is_plain=is_plain)

    def _is_plain(self, term: Term, share: float) -> bool:
        from scipy.special import fdtrc

        if len(term.axes) > 1 or not 1 < self._sizes.min() <= self._sizes.max() <= FEW_SEEDS:
            return False
        upper, lower = len(term.levels[0]) - 1, int((self._sizes - 1).sum())
        rounding = self._gaps[0] ** 2 / 12 if self._is_small_count else 0.0
        chance = (
            sum(len(x) * (x.var() + rounding) for x in self._samples) / self._squares + ROUNDING
        )
        return bool(fdtrc(upper, lower, share / upper / (chance / lower)) < PLAIN)

    def _p(self, term: Term, sums: Estimates) -> float | None:
        """Return the p-value, or None if the effect is the same in all replicates, and that is no luck."""
        # Counts and events often agree by chance, so no mean is more exact than their rounding.
        rounding = self._gaps.min(initial=2.0) ** 2 / 12 / self._sizes
        if sums.is_exact:
            is_fact = self._sizes.min() >= RUNS_FOR_A_FACT and not self._is_small_count
            if self._is_exact or self._is_single or (is_fact and not self._column.is_measured):
                return None
            errors = np.maximum(np.sqrt(rounding), 10 * ROUNDING)
            rounded = with_errors(self._means.values, errors, self._sizes.min() - 1.0)
            return rounded.combined(term.contrasts).p_of_all()
        n_levels = len(term.levels[0])
        if len(term.axes) > 1 or not 2 < n_levels <= MAX_COMPARED:
            return sums.p_of_all()
        # Where the noise grows with the mean, the quiet end of a curve has the evidence.
        steps = term.profile @ np.diff(np.eye(n_levels), axis=1)
        each = self._means.combined(steps).p_of_each(rounding @ steps**2 + ROUNDING**2)
        least = float(each.min()) * len(each)
        return min(1.0, sums.p_of_all() / (1 - FOR_NEIGHBOURS), least / FOR_NEIGHBOURS)

    def _is_small(self, term: Term, sums: Estimates, isolated: Values) -> bool:
        """Return whether its means, and those within each group of cells, are too close to matter."""
        beyond_noise = np.abs(isolated) - 3 * np.sqrt(self._means.variances)
        if 2 * beyond_noise.max() >= self._smallest:
            return False
        if len(term.axes) == 1:
            moves = pairwise(self._means.combined(term.profile))[0]
            return bool((np.abs(moves.values) + moves.margins(self._alpha)).max() < self._smallest)
        margin = np.linalg.norm(sums.margins(self._alpha)) / np.linalg.norm(term.contrasts)
        return bool(np.ptp(term.fitted(self._means.values)) + 2 * margin < self._smallest)

    def _with_shape(self, effect: FactorEffect, term: Term) -> FactorEffect:
        factor, profile = self._layout.factors[term.axes[0]], self._means.combined(term.profile)
        levels = [factor.levels[code] for code in term.levels[0]]
        shape, jump, bend = Shape.DIFFERS, None, 0.0
        if factor.is_number:
            numbers = np.array(levels, dtype=np.float64)
            shape, bend = shape_of(profile, self._alpha), bend_of(profile.values, numbers)
            jump = jump_of(profile, numbers) if shape in (Shape.RISES, Shape.FALLS) else None
        places = landmarks_of(shape, profile.values)
        lines, landmarks = term.lines_through(places), []
        quoted, moves = (
            self._means.values[lines].sum(axis=0) / max(len(lines), 1),
            np.diff(profile.values[places]),
        )
        if (
            np.diff(quoted) * moves > moves**2 / 4
        ).all():  # with holes, the whole lines may not show it
            landmarks = list(
                map(Mean, [levels[k] for k in places], (quoted * self._scale).tolist())
            )
        return replace(
            effect,
            shape=shape,
            means=tuple(map(Mean, levels, (profile.values * self._scale).tolist())),
            landmarks=tuple(landmarks),
            jump=jump and (levels[jump[0]], levels[jump[1]]),
            bend=bend,
            cautions=self._cautions(effect, term, lines),
        )

    def _cautions(self, effect: FactorEffect, term: Term, lines: Codes) -> Cautions:
        """Return what speaks against the effect, and against the two points that show it best."""
        column, means = self._column, self._means.values
        line = lines[np.ptp(means[lines], axis=1).argmax()] if len(lines) else np.arange(len(means))
        lowest, highest = int(means[line].argmin()), int(means[line].argmax())
        pair = [self._labels[line[k]] for k in sorted((lowest, highest))]
        found = [*column.cautions_for(*pair), column.why_withheld(column.evidence(*pair))]
        if effect.p is not None and not column.is_binary and self._tails_cross(lines):
            is_paired = len({tuple(column.points[label]) for label in self._labels}) == 1
            is_paired = is_paired and not np.ptp(self._sizes)
            evidence = term.fitted(means), self._samples, effect.p, self._alpha
            found.append(tail_caution(*evidence, effect.factors[0], is_paired=is_paired))
        return tuple(filter(None, found))

    def _tails_cross(self, lines: Codes) -> bool:
        """Return whether a run at the lowest or the highest level lies beyond all runs at the other."""
        if not len(lines):
            return True
        levels = (np.concatenate([self._samples[cell] for cell in cells]) for cells in lines.T)
        low, *_, high = sorted(levels, key=np.mean)
        return bool(low.max() > high.max() or high.min() < low.min())

    def _with_changes(
        self, effect: FactorEffect, term: Term, terms: Sequence[Term], alone: Sequence[FactorEffect]
    ) -> FactorEffect:
        """Say how the change from one end of the stronger factor to the other follows the weaker one."""
        factors = self._layout.factors
        first, second = sorted(
            term.axes, key=lambda k: (not factors[k].is_number, -round(alone[k].share, 9))
        )
        effect = replace(effect, factors=(factors[first].name, factors[second].name))
        lines = terms[first].lines_through([0, -1])
        has_turn = alone[first].shape in (Shape.PEAKS, Shape.DIPS, Shape.DIFFERS)
        codes, places = np.unique(self._codes[lines[:, 0], second], return_inverse=True)
        has_direction = len(factors[first].levels) == 2 or (
            factors[first].is_number and not has_turn
        )
        if not has_direction or len(codes) < 2:
            return effect
        starts, ends = np.zeros((2, len(self._labels), len(codes)))
        starts[lines[:, 0], places] = ends[lines[:, 1], places] = 1 / np.bincount(places)[places]
        changes = self._means.combined(ends - starts)
        largest = int(np.abs(changes.values).argmax())
        sizes = replace(changes, values=changes.values * np.sign(changes.values[largest]))
        least, most = int(sizes.values.argmin()), sizes.values[largest]
        is_clear = sizes.p_of_each() < self._alpha / len(codes)
        if sizes.values[least] >= WEAKER * most or not (alone[first].is_shown or is_clear[largest]):
            return effect
        is_reversed = is_clear[least] and sizes.values[least] < -min(
            self._smallest, (1 - WEAKER) * most
        )
        before, after = ((self._means.values @ w * self._scale).tolist() for w in (starts, ends))
        quoted = (
            Change(factors[second].levels[codes[k]], before[k], after[k])
            for k in ([largest, least] if is_reversed else [largest])
        )
        trend = shape_of(sizes, self._alpha) if factors[second].is_number else Shape.DIFFERS
        return replace(effect, changes=tuple(quoted), trend=trend)


def landmarks_of(shape: Shape, means: Values) -> list[int]:
    """Return the places of the means that show a shape."""
    lowest, highest, last = int(means.argmin()), int(means.argmax()), len(means) - 1
    turns = {Shape.RISES: [], Shape.FALLS: [], Shape.PEAKS: [highest], Shape.DIPS: [lowest]}
    return [0, *turns[shape], last] if shape in turns else [lowest, highest]


def _roughness(means: Values, codes: Codes) -> float:
    """Return the standard deviation of single runs around a smooth surface.

    Differences of the third order remove what is smooth, and their median ignores a jump. A grid
    that is too small for them counts as smooth.
    """
    rest = np.full(codes.max(axis=0) + 1, np.nan)
    rest[tuple(codes.T)] = means
    orders, most = [0] * rest.ndim, math.inf
    if rest.ndim == 1 and 1 < len(means) < SHORT:  # one jump spoils most of its third differences
        most = float(np.abs(np.diff(rest[np.isfinite(rest)])).min()) * len(means) / 2
    for _ in range(3):
        axis = max(range(rest.ndim), key=lambda k: (rest.shape[k] > 1, -orders[k], rest.shape[k]))
        rest = np.diff(rest, axis=axis)
        orders[axis] += 1
    rest = rest[np.isfinite(rest)]
    if len(rest) < FEWEST_DIFFERENCES:
        return 0.0
    gain = math.sqrt(math.prod(math.comb(2 * order, order) for order in orders))
    return min(most, float(np.median(np.abs(rest))) / 0.6745 / gain)
