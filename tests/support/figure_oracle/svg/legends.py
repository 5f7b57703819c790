"""Read the legends, and the colour keys of heat maps."""

import math
from contextlib import suppress
from dataclasses import dataclass
from itertools import combinations, product

import numpy as np

from tests.support.figure_oracle.picture import Legend, Unreadable
from tests.support.figure_oracle.scales import fit_scale
from tests.support.figure_oracle.svg.elements import (
    colour_of,
    dash_of,
    is_neutral,
    rectangle,
    rgb,
    shape_of,
)

ALIKE_RGB = 12
"""Colours that are closer than this look the same."""
IN_KEY_RGB = 30
"""A key blends a few colours, so it only comes near the colour of a tile."""
KEY_PRECISION = 0.03
"""As a share of the key's length."""


@dataclass(frozen=True)
class Symbols:
    legend: Legend
    entries: tuple
    """Pairs of a label and its looks: `colour`, `dash` and `shape`."""
    owner: object
    """The panel or the group of panels beside which it stands."""

    @property
    def channels(self):
        """The looks that tell the entries apart."""
        looks = [look for _, look in self.entries]
        varying = {name for name in looks[0] if len({look[name] for look in looks}) > 1}
        if all(is_neutral(look["colour"]) for look in looks) and varying != {"colour"}:
            return varying - {"colour"}
        return varying | {"colour"}

    def labels_like(self, look):
        """Return the entries that a mark could be. A dot has no dash, and a line has no shape."""
        names = self.channels & set(look)
        return frozenset(
            label for label, own in self.entries if all(own[name] == look[name] for name in names)
        )

    def flaws(self, *, has_dashed_lines):
        for (label, look), (other_label, other) in combinations(self.entries, 2):
            is_same_form = look["dash"] == other["dash"] and look["shape"] == other["shape"]
            if is_same_form and math.dist(look["colour"], other["colour"]) < ALIKE_RGB:
                yield "entries look alike", f"{label!r} and {other_label!r}"
        if has_dashed_lines and any(
            look["dash"] and look["shape"] != "stroke" for _, look in self.entries
        ):
            yield "legend is unlike the marks", "dashed lines have a dashed outline as their symbol"


@dataclass(frozen=True)
class Key:
    """A bar of colours with labels."""

    left: float
    top: float
    positions: np.ndarray
    colours: np.ndarray
    scale: object

    def position_of(self, colour):
        distances = np.linalg.norm(self.colours - colour, axis=1)
        if distances.min() > IN_KEY_RGB:
            raise Unreadable(f"the key does not have the colour {colour}")
        return self.positions[distances.argmin()]

    def read(self, colour):
        return self.scale.read(self.position_of(colour), KEY_PRECISION * np.ptp(self.positions))


def read_symbols(root):
    legends = [group for group in root.items("role-legend") if group.items("role-legend-symbol")]
    return [_symbols(group) for group in legends]


def _symbols(group):
    entries = tuple(map(_entry, group.items("role-legend-symbol")))
    legend = Legend(_title(group), tuple(label for label, _ in entries))
    return Symbols(legend, entries, owner=group.ancestors()[2])


def _title(group):
    return " ".join(title.text for title in group.items("role-legend-title"))


def _entry(symbol):
    (label,) = symbol.parent.parent.items("role-legend-label")
    colour = colour_of(symbol)
    if colour is None or symbol.opacity == 0:
        raise Unreadable(f"the entry {label.text!r} has no symbol")
    return label.text, {"colour": colour, "dash": dash_of(symbol), "shape": shape_of(symbol)}


def read_keys(root):
    groups = [group for group in root.items("role-legend") if group.items("role-legend-gradient")]
    return [_key(group, root) for group in groups]


def _key(group, root):
    (bar,) = group.items("role-legend-gradient")
    left, top, width, height = rectangle(bar)
    name = bar.attributes["fill"].removeprefix("url(#").removesuffix(")")
    gradient = next(each for each in root.walk() if each.attributes.get("id") == name)
    offsets = [stop.number("offset") for stop in gradient.children]
    stops = np.array([rgb(stop.attributes["stop-color"]) for stop in gradient.children])
    shares = np.linspace(0, 1, 500)
    colours = np.column_stack([np.interp(shares, offsets, channel) for channel in stops.T])
    labels = group.items("role-legend-label")
    texts = [label.shown_text for label in labels]
    is_upright = height > width
    ends = (top + height, top) if is_upright else (left, left + width)
    choices = [_heights(label, top, height) if is_upright else [label.x] for label in labels]
    for places in product(*choices):
        with suppress(Unreadable):
            shown = list(zip(places, texts, strict=True))
            scale = fit_scale(shown, ends, says_log="log scale" in _title(group))
            return Key(left, top, ends[0] + shares * (ends[1] - ends[0]), colours, scale)
    raise Unreadable(f"no scale fits the key's labels {texts}")


def _heights(label, top, height):
    """Return the heights that a label may point at. Those at the ends are set inside the bar."""
    size = float(label.attributes["font-size"].removesuffix("px"))
    baselines = {top: round(0.79 * size), top + height: round(-0.21 * size)}
    ends = [end for end, baseline in baselines.items() if abs(label.y - baseline - end) < 1e-6]
    return [*ends, label.y - round(0.3 * size)]
