"""Which input matters: its share of the variance, and what knowing it would be worth.

Both come from regressing the results on one input at a time (Strong, Oakley and Brennan 2014), so
they need no further runs, and allow inputs that are correlated.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from quorumlab.sim_core.analysis.events import Values, is_constant, scale_of
from quorumlab.sim_core.analysis.uncertainty.ranges import central_range
from quorumlab.sim_core.config.factors import CENTRAL, Distribution, Factor, values_at
from quorumlab.sim_core.text.messages import listed

FEWEST_DRAWS = 20
DRAWS_PER_KNOT = 50
MAX_KNOTS = 6
MAX_LEVELS = 8


class Influence(NamedTuple):
    """The inputs behind the variance of a difference, or of the only point's value."""

    metric: str
    point: str
    baseline: str | None
    shares: dict[str, float]
    """By key, the largest first. What they leave is due to interactions and chance."""


class Information(NamedTuple):
    """How much better the result would be, on average, if one chose the point after a look at the inputs."""

    metric: str
    perfect: float
    """With all inputs known: the expected value of perfect information."""
    by_input: dict[str, float]
    """With one input known, the largest first."""


class Inputs:
    """The drawn values of some draws, ready to explain results of the same draws."""

    def __init__(self, draws: Sequence[Mapping[str, Any]]) -> None:
        """Prepare a regression for each input that varies."""
        columns = {key: [drawn[key] for drawn in draws] for key in draws[0]}
        varying = {
            k: column for k, column in columns.items() if any(v != column[0] for v in column)
        }
        self._bases = {key: _basis(column) for key, column in varying.items()}

    def shares(self, values: Values) -> dict[str, float]:
        """Return the share of the variance that each input explains by itself."""
        if is_constant(values):
            return {}
        centred = values / scale_of(values)
        n = len(values)
        centred = centred - centred.mean()
        found = {}
        for key, basis in self._bases.items():
            explained = float(((basis.T @ centred) ** 2).sum() / (centred**2).sum())
            k = basis.shape[1]
            # This is the adjusted R², since k columns would fit some of the variance by luck alone.
            found[key] = max(0.0, 1 - (1 - explained) * (n - 1) / max(n - k, 1))
        return _largest_first(found)

    def information(self, metric: str, scores: Values) -> Information:
        """Return the value of information for the choice of the highest of the scores `[points, draws]`."""
        gains = scores - scores[scores.mean(axis=1).argmax()]
        fitted = {key: gains @ basis @ basis.T for key, basis in self._bases.items()}
        partial = {key: max(0.0, float(fit.max(axis=0).mean())) for key, fit in fitted.items()}
        perfect = float(gains.max(axis=0).mean())
        return Information(
            metric, perfect, _largest_first({k: min(v, perfect) for k, v in partial.items()})
        )


def _largest_first(found: Mapping[str, float]) -> dict[str, float]:
    return dict(sorted(found.items(), key=lambda pair: -pair[1]))


def _basis(column: Sequence[Any]) -> Values:
    """Return orthonormal columns `[draws, k]`: levels of a choice, or a line and a spline in the ranks."""
    from scipy.linalg import orth

    is_number = all(isinstance(value, int | float) for value in column)
    levels, codes, counts = np.unique(
        np.array(column if is_number else list(map(repr, column))),
        return_inverse=True,
        return_counts=True,
    )
    if not is_number or len(levels) <= MAX_LEVELS:
        return np.asarray(orth(np.eye(len(levels))[codes]), dtype=np.float64)
    values = np.array(column, dtype=np.float64) / scale_of(levels.astype(np.float64))
    ranks = (np.cumsum(counts) - counts / 2)[codes] / len(column)
    knots = np.linspace(0, 1, min(len(column) // DRAWS_PER_KNOT, MAX_KNOTS), endpoint=False)
    line = (values - values.mean()) / values.std()
    curves = [line**2, *(np.maximum(ranks - knot, 0) ** 2 for knot in knots)]
    return np.asarray(
        orth(np.column_stack([np.ones(len(column)), line, *curves])), dtype=np.float64
    )


def factor_in_words(factor: Factor) -> str:
    """Say which values a factor takes.

    >>> factor_in_words(Distribution(distribution="normal", mean=10, sd=1))
    'normal, 95 % from 8.04 to 11.96'
    """
    if isinstance(factor, list):
        return f"one of {listed(list(map(str, factor)))}"
    low, high = values_at(factor, CENTRAL)
    kind = getattr(
        factor, "distribution", "log-uniform" if getattr(factor, "log", False) else "uniform"
    )
    if isinstance(factor, Distribution) and factor.is_cut:
        kind = f"normal, cut off, which gives a mean of {factor.in_scipy().mean():.4g}"
    return f"{kind}, {_between(low, high)}"


def column_in_words(values: Sequence[Any]) -> str:
    """Say which values a column of a table of draws has."""
    if not all(isinstance(value, int | float) for value in values):
        return f"one of {listed(sorted(set(map(str, values))))} in the {len(values):,} rows"
    return f"{_between(*central_range(np.array(values, np.float64)))} in the {len(values):,} rows"


def _between(low: float, high: float) -> str:
    digits = next((n for n in range(4, 12) if f"{low:.{n - 1}g}" != f"{high:.{n - 1}g}"), 4)
    texts = (
        f"{end:,.0f}" if abs(end) >= 10**digits else f"{end:.{digits}g}" for end in (low, high)
    )
    return "95 % from {} to {}".format(*texts)
