"""Find the labels that belong to a panel's axes, and fit their scales."""

import math
from dataclasses import dataclass

import numpy as np

from tests.support.figure_oracle.artists.texts import shown, tick_labels
from tests.support.figure_oracle.picture import Unreadable, number_in
from tests.support.figure_oracle.scales import (
    PRECISION_PIXELS,
    Categories,
    Numbers,
    fit_line,
    fit_scale,
)


@dataclass(frozen=True)
class LinearNearZero(Numbers):
    """Matplotlib's `symlog`. No label tells where it bends, so the labels can only confirm its `form`."""

    form: object = None

    def _value(self, position):
        scaled = (position - self.offset) / self.slope * self.constant
        return float(self.form.inverted().transform(np.array([scaled]))[0])


def in_line_with(axes, panels, side):
    """Return a panel, and then those that line up with it on one side, from near to far."""
    along = "intervalx" if side in ("below", "above") else "intervaly"

    def distance(other):
        right, up = other.bbox.p0 - axes.bbox.p0
        return {"below": -up, "above": up, "left": -right, "right": right}[side]

    lined_up = [
        other
        for other in panels
        if np.allclose(getattr(other.bbox, along), getattr(axes.bbox, along), atol=1)
    ]
    return sorted((other for other in lined_up if distance(other) >= 0), key=distance)


def axis_of(axes, direction, panels):
    """Return the nearest axis with labels below a panel, or to its left."""
    for other in in_line_with(axes, panels, "below" if direction == "x" else "left"):
        axis = getattr(other, f"{direction}axis")
        if tick_labels(axis):
            return axis
    raise Unreadable(f"a panel has no labels on its {direction} axis")


def labels_of(axis, role, glossary):
    labels = [(place, glossary.read(role, shown(text))) for place, text in tick_labels(axis)]
    power = shown(axis.get_offset_text())
    if power:
        return [(place, str(number_in(text) * number_in(f"1{power}"))) for place, text in labels]
    return labels


def scale_of(axis, labels, *, has_bands=False):
    """Return the scale of an axis. With `has_bands`, marks stand side by side around each label."""
    if has_bands or any(number_in(text) is None for _, text in labels):
        return Categories(tuple(labels))
    ends = axis.axes.bbox.get_points()[:, "xy".index(axis.axis_name)]
    form = axis.get_transform()
    if not hasattr(form, "linthresh") or len(labels) < 2:
        return fit_scale(labels, ends, says_log=axis.get_scale() != "linear")
    positions, values = np.array([(place, number_in(text)) for place, text in labels]).T
    unit = form.linthresh / math.log(10)
    slope, offset, error = fit_line(form.transform(values) / unit, positions)
    if error > PRECISION_PIXELS / 2:
        raise Unreadable(f"no scale fits the labels {labels}")
    return LinearNearZero("symlog", unit, offset, slope, tuple(sorted([*positions, *ends])), form)


def read_cell(axis, labels, start, end):
    """Return the label in the middle of a heat map's cell, or else the values between its sides."""
    inside = [(place, text) for place, text in labels if start < place < end]
    if len(inside) == 1 and abs(inside[0][0] - (start + end) / 2) < 1:
        return Categories(tuple(inside)).read(start)
    scale = scale_of(axis, labels)
    if not isinstance(scale, Numbers):
        raise Unreadable(f"a cell has none of the labels {labels}")
    return scale.read((start + end) / 2, (end - start) / 2)
