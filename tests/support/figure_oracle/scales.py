"""Turn positions into values, from nothing but the labels of an axis or of a colour key."""

import math
from dataclasses import dataclass

import numpy as np
from scipy.optimize import minimize_scalar

from tests.support.figure_oracle.picture import Reading, Unreadable, number_in

PRECISION_PIXELS = 0.2
MAX_UNLABELLED_DECADES = 1.5
"""In a stretch that takes over half of a logarithmic axis."""


@dataclass(frozen=True)
class Categories:
    labels: tuple
    """Pairs of a position and its label, which is empty if it is hidden."""
    is_log = False

    def read(self, position, _pixels=None):
        return Reading(label=min(self.labels, key=lambda pair: abs(pair[0] - position))[1])

    def is_sparse_at(self, position):
        return not self.read(position).label


@dataclass(frozen=True)
class OnlyLabels:
    """An axis with too few labels to fix its scale, on which only their values can be read."""

    labels: tuple
    """Pairs of a position and its value."""
    is_log = False

    def read(self, position, pixels=PRECISION_PIXELS):
        for place, value in self.labels:
            if abs(position - place) <= pixels:
                margin = 1e-3 * abs(value) + 1e-12
                return Reading(value - margin, value + margin)
        return Reading()

    def is_sparse_at(self, position):
        return all(abs(position - place) > 1 for place, _ in self.labels)


@dataclass(frozen=True)
class Numbers:
    """Position = offset + slope * f(value), where f is linear, log, or log(1 + |value| / constant)."""

    kind: str
    constant: float
    offset: float
    slope: float
    stops: tuple
    """The positions of the labels and of both ends, in order."""

    @property
    def is_log(self):
        return self.kind != "linear"

    def _value(self, position):
        scaled = (position - self.offset) / self.slope
        if self.kind == "linear":
            return scaled
        size = math.exp(min(abs(scaled), 700))
        if self.kind == "log":
            return size if scaled > 0 else 1 / size
        return math.copysign(self.constant * (size - 1), scaled)

    def read(self, position, pixels=PRECISION_PIXELS):
        return Reading(*sorted([self._value(position - pixels), self._value(position + pixels)]))

    def is_sparse_at(self, position):
        """Return whether the position is far from all labels of a logarithmic axis."""
        before = max((stop for stop in self.stops if stop <= position + 2), default=position)
        after = min((stop for stop in self.stops if stop >= position - 2), default=position)
        is_long = after - before > (self.stops[-1] - self.stops[0]) / 2
        n_decades = (after - before) / abs(self.slope) / math.log(10)
        return self.is_log and is_long and n_decades > MAX_UNLABELLED_DECADES


def fit_scale(labels, ends, *, says_log):
    """Return the scale that puts each label at its position. Two labels fit any, so the title decides.

    Raises:
        Unreadable: No scale fits.
    """
    shown = [(position, number_in(label)) for position, label in labels if label]
    if not shown or any(value is None for _, value in shown):
        raise Unreadable(f"an axis has the labels {[label for _, label in labels]}")
    positions, values = np.array(shown).T
    if len(shown) < (3 if says_log and values.min() <= 0 else 2):
        return OnlyLabels(tuple(shown))
    if len(set(values)) < len(values):
        raise Unreadable(f"an axis repeats a label: {values.tolist()}")
    stops = tuple(sorted([*positions, *ends]))
    for kind in ("log", "symlog", "linear") if says_log else ("linear", "log", "symlog"):
        if (kind == "log" and values.min() <= 0) or (kind == "symlog" and len(values) < 3):
            continue
        constant = _fit_constant(positions, values) if kind == "symlog" else 1
        slope, offset, error = fit_line(_scaled(values, kind, constant), positions)
        if error < PRECISION_PIXELS / 2:
            return Numbers(kind, constant, offset, slope, stops)
    raise Unreadable(f"no scale fits the labels {labels}")


def _scaled(values, kind, constant):
    if kind == "symlog":
        return np.sign(values) * np.log1p(np.abs(values) / constant)
    return np.log(values) if kind == "log" else values


def fit_line(scaled, positions):
    centred = scaled - scaled.mean()
    slope = centred @ positions / (centred @ centred)
    offset = positions.mean() - slope * scaled.mean()
    return slope, offset, np.abs(offset + slope * scaled - positions).max()


def _fit_constant(positions, values):
    def error(exponent):
        return fit_line(_scaled(values, "symlog", 10**exponent), positions)[2]

    start = min(np.log10(np.abs(values).max()) + np.arange(-14, 2, 0.25), key=error)
    bounds = (start - 0.25, start + 0.25)
    return 10 ** minimize_scalar(error, bounds=bounds, options={"xatol": 1e-9}).x
