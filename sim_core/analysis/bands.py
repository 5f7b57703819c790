"""The spread of the runs' curves, and the steps at which two points differ."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import NamedTuple

import numpy as np

from quorumlab.sim_core.analysis.events import Values
from quorumlab.sim_core.analysis.spans import Spans
from quorumlab.sim_core.analysis.uncertainty.simultaneous import simultaneous_band
from quorumlab.sim_core.config.experiment import TimeConfig

LEVELS = (2.5, 25, 50, 75, 97.5)
FEWEST_PAIRS = 3
Curves = Mapping[tuple[int, int], Values]
"""The series of a point's runs, by seed and replicate."""


class DifferenceBand(NamedTuple):
    """The mean difference of two points at each step, with a band that holds for all steps at once."""

    n: int
    mean: Values
    low: Values
    high: Values


@dataclass(frozen=True)
class Bands:
    """One series at some points."""

    metric: str
    grid: Spans
    """Each run is averaged over these spans first. Unless the series is long, they are single steps."""
    percentiles: dict[str, Values]
    """By point, `LEVELS` of its runs `[5, steps]`."""
    baseline: str
    differences: dict[str, DifferenceBand]
    """By point, for those that share their seeds with the baseline."""
    time: TimeConfig

    @property
    def steps(self) -> Values:
        """The step at which each value stands."""
        return self.grid.middles.astype(np.float64)

    @property
    def unit(self) -> str:
        """What each value is of."""
        return self.time.unit if self.grid.width == 1 else "span"

    def spans(self, label: str) -> Iterator[tuple[str, int, int]]:
        """Yield `lower` or `higher`, and the first and last step, where a band leaves out 0."""
        band = self.differences[label]
        sides = np.where(band.low > 0, "higher", np.where(band.high < 0, "lower", ""))
        firsts = self.grid.firsts.tolist()
        lasts = self.grid.lasts.tolist()
        for side, own in groupby(range(len(sides)), sides.item):
            places = list(own)
            if side:
                yield side, firsts[places[0]], lasts[places[-1]]


def bands_of(
    metric: str,
    grid: Spans,
    points: Mapping[str, Curves],
    independent: Mapping[str, Curves],
    baseline: str,
    alpha: float,
    time: TimeConfig,
) -> Bands:
    """Return the bands of a series. A step at which a run has no value has none.

    `points` has all runs, and `independent` one curve for each seed or draw.
    """
    percentiles = {}
    differences = {}
    base = independent.get(baseline, {})
    for label, runs in points.items():
        values = np.array(list(runs.values()))
        percentiles[label] = np.full((len(LEVELS), values.shape[1]), np.nan)
        has_any = ~np.isnan(values).all(axis=0)
        filled = values[:, has_any]
        found = np.nanpercentile(filled, LEVELS, axis=0)
        percentiles[label][:, has_any] = found
        own = independent[label] if label != baseline else {}
        pairs = [own[key] - base[key] for key in own if key in base]
        if len(pairs) >= FEWEST_PAIRS and (band := _difference(pairs, alpha)):
            differences[label] = band
    return Bands(metric, grid, percentiles, baseline, differences, time)


def _difference(pairs: Sequence[Values], alpha: float) -> DifferenceBand | None:
    gaps = np.array(pairs)
    is_whole = ~np.isnan(gaps).any(axis=0)
    if not is_whole.any():
        return None
    mean, half = np.full((2, gaps.shape[1]), np.nan)
    mean[is_whole], half[is_whole] = simultaneous_band(gaps[:, is_whole], alpha)
    return DifferenceBand(len(gaps), mean, mean - half, mean + half)
