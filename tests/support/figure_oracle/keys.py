"""Legends and colour keys, as the readers of both libraries find them."""

import math
from dataclasses import dataclass
from itertools import combinations

import numpy as np

from tests.support.figure_oracle.picture import Legend, Unreadable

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
    """Pairs of a label and its looks: `colour`, `dash`, `shape`, and `hatch` or `opacity`."""
    owner: object
    """The panel or the group of panels beside which it stands."""

    @property
    def channels(self):
        """The looks that tell the entries apart."""
        looks = [look for _, look in self.entries]
        varying = {name for name in looks[0] if len({look[name] for look in looks}) > 1}
        if all(is_neutral(look["colour"]) for look in looks) and "colour" not in varying:
            return varying
        return varying | {"colour"}

    def labels_like(self, look):
        """Return the entries that a mark could be. A dot has no dash, and a line has no shape."""
        names = self.channels & set(look)
        return frozenset(
            label for label, own in self.entries if all(own[name] == look[name] for name in names)
        )

    def flaws(self, *, has_dashed_lines):
        for (label, look), (other_label, other) in combinations(self.entries, 2):
            is_same_form = look | {"colour": None} == other | {"colour": None}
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
    title: str

    def position_of(self, colour):
        distances = np.linalg.norm(self.colours - colour, axis=1)
        if distances.min() > IN_KEY_RGB:
            raise Unreadable(f"the key does not have the colour {colour}")
        return self.positions[distances.argmin()]

    def read(self, colour):
        return self.scale.read(self.position_of(colour), KEY_PRECISION * np.ptp(self.positions))


def is_neutral(colour):
    return max(colour) - min(colour) < 25
