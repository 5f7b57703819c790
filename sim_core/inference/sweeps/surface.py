"""The means of one outcome over a grid, and the curves that run through them.

Means such as 1, 10 and 10,000 are *judged* by their logarithms, because the largest would otherwise
hide all that happens among the small ones. So a `Surface` and each of its curves have two sets of
values: `judged` for tests and shapes, and `means` for the numbers that a sentence quotes. Usually
the two are the same. If the study's figure of the outcome has `log`, that decides the scale.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.inference.factors import Factor
from quorumlab.sim_core.inference.sweeps.contrasts import Term
from quorumlab.sim_core.inference.sweeps.estimates import Estimates
from quorumlab.sim_core.inference.sweeps.layout import Layout
from quorumlab.sim_core.inference.sweeps.lines import Codes
from quorumlab.sim_core.inference.sweeps.shapes import Shape, shape_of
from quorumlab.sim_core.results.events import Values

POWERS_OF_TEN = 100.0, 1e12
"""Positive means are judged by ratios if the largest divided by the smallest is in this range.

Above the range, the small means are a solver's approximation of 0.
"""
APART = 10.0
"""To be judged by ratios, all runs of some point must also be this many times those of another."""
Cells = NDArray[np.bool_]


def spans_powers_of_ten(means: Values, samples: Sequence[Values]) -> bool:
    """Return whether a doubling among the small means matters as much as one among the large.

    `samples` holds the runs of each mean. A long tail can separate the means by chance, but cannot
    separate all of their runs.
    """
    min_ratio, max_ratio = POWERS_OF_TEN
    return bool(
        are_apart(samples, APART)
        and means.max() / max_ratio < means.min() <= means.max() / min_ratio
    )


def are_apart(samples: Sequence[Values], ratio: float) -> bool:
    """Return whether all runs are positive, and one point's runs are `ratio` times another's.

    >>> are_apart([np.array([8.0, 15.0]), np.array([53.0, 178.0])], 2.0)
    True
    """
    if min(map(np.min, samples)) <= 0:
        return False
    return bool(max(map(np.min, samples)) >= ratio * min(map(np.max, samples)))


def logarithms(means: Estimates) -> Estimates:
    """Return the logarithms of positive means. The noise of each is its relative noise."""
    from scipy.sparse import diags_array

    noise = means.noise @ diags_array(1 / means.values)
    return replace(means, values=np.log(means.values), noise=noise)


@dataclass(frozen=True)
class Surface:
    """The cells of a grid that have a mean."""

    layout: Layout
    codes: Codes
    """`[cells, factors]`, see `Layout.codes`."""
    means: Estimates
    """Divided by `scale`."""
    scale: float
    is_by_ratios: bool
    has_large_means: bool
    """Whether all runs are positive, and those of some points are `APART`."""
    has_log_axis: bool
    """Whether the user has asked for ratios. Equal ratios are then no interaction."""

    @cached_property
    def judged(self) -> Estimates:
        """The values that tests and shapes are based on: the means, or their logarithms."""
        return logarithms(self.means) if self.is_by_ratios else self.means

    def curve(self, axis: int, cells: Cells) -> Curve | None:
        """Return the mean over a factor in some cells, or None if these cannot show its effect."""
        if not cells.any():
            return None
        ordered = [factor.is_number for factor in self.layout.factors]
        term = Term(self.codes[cells], [axis], ordered)
        if np.bincount(term.groups).max() < 2:  # no two cells differ in this factor alone
            return None
        means = self.means.selected(cells).combined(term.profile).compact()
        judged = means
        if self.is_by_ratios:
            judged = self.judged.selected(cells).combined(term.profile).compact()
        return Curve(self, axis, cells, term, means, judged)


@dataclass(frozen=True)
class Curve:
    """An outcome over one factor, averaged over some values of the others."""

    surface: Surface
    axis: int
    cells: Cells
    term: Term
    means: Estimates
    judged: Estimates

    @property
    def factor(self) -> Factor:
        """The factor that the curve runs along."""
        return self.surface.layout.factors[self.axis]

    @cached_property
    def levels(self) -> list[Any]:
        """The values of the factor."""
        return [self.factor.levels[code] for code in self.term.levels[0]]

    @property
    def has_several_lines(self) -> bool:
        """Whether the curve averages over several lines of the grid."""
        return len(np.unique(self.term.groups)) > 1

    def shape(self, alpha: float) -> Shape:
        """Return the curve's shape, given that its means differ."""
        if not self.factor.is_number:
            return Shape.DIFFERS
        return shape_of(self.judged, alpha, are_logarithms=self.surface.is_by_ratios)

    def weights_of(self, of_levels: Values) -> Values:
        """Return a weighted sum of the curve's means as a weight for each cell of the surface."""
        weights = np.zeros(len(self.cells))
        weights[self.cells] = self.term.profile @ of_levels
        return weights

    def is_on_a_line(self, places: Sequence[int]) -> bool:
        """Return whether any line has all the levels at these indices."""
        return bool(len(self.term.lines_through(places)))

    def quoted(self, places: Sequence[int]) -> list[float]:
        """Return the means at some level indices, as a reader can compute them from the table.

        If the grid has holes, only lines that have all these levels count. The result is empty if
        those lines do not reproduce the changes of the curve.
        """
        surface = self.surface
        lines = self.term.lines_through(places)
        quoted = surface.means.values[self.cells][lines].sum(axis=0) / max(len(lines), 1)
        moves = np.diff(self.means.values[list(places)])
        is_shown = (np.diff(quoted) * moves > moves**2 / 4).all()
        return (quoted * surface.scale).tolist() if is_shown else []

    def quoted_only_where(self, places: Sequence[int]) -> dict[str, tuple[Any, ...]]:
        """Return the levels of other factors that `quoted` uses, for factors where it omits some.

        For example, a control point extends one line of a grid. Only that line has both ends of the
        curve, so the quoted means are that line's.
        """
        codes = self.surface.codes[self.cells]
        used = codes[self.term.lines_through(places).ravel()]
        conditions = {}
        for axis, factor in enumerate(self.surface.layout.factors):
            levels = np.unique(used[:, axis])
            if axis != self.axis and 0 < len(levels) < len(np.unique(codes[:, axis])):
                conditions[factor.name] = tuple(factor.levels[code] for code in levels)
        return conditions
