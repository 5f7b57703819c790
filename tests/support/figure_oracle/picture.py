"""What a reader sees in a figure, whichever library has drawn it.

Positions are in the units of the axes. They are `Reading`s and not numbers, because a position can
only be read to a fraction of a pixel.
"""

import math
import re
from dataclasses import dataclass
from typing import NamedTuple

RAISED = str.maketrans("⁰¹²³⁴⁵⁶⁷⁸⁹⁻", "0123456789-")


class Unreadable(Exception):
    """A reader could not tell what a mark stands for."""


def number_in(label):
    """Return the number that a label shows, or None."""
    text = label.replace("−", "-").replace(",", "").strip()
    power = re.fullmatch(r"(-?)(?:([\d.]+)×)?10([⁰¹²³⁴⁵⁶⁷⁸⁹⁻]+)", text)
    if power:
        return float(f"{power[1]}{power[2] or 1}e{power[3].translate(RAISED)}")
    factor = {"k": 1e3, "M": 1e6, "G": 1e9, "%": 0.01}.get(text[-1:])
    try:
        return float(text[:-1]) * factor if factor else float(text)
    except ValueError:
        return None


def spoken(name):
    return name.replace("_", " ")


def shows(label, value):
    """Return whether a label is a factor's value."""
    return spoken(label) == spoken(value) if isinstance(value, str) else number_in(label) == value


class Reading(NamedTuple):
    """A narrow range on a numeric axis, or the label of a band on an axis of categories."""

    low: float = math.nan
    high: float = math.nan
    label: str | None = None

    def holds(self, value):
        if self.label is not None:
            return shows(self.label, value)
        return not isinstance(value, str) and self.low <= value <= self.high

    def minus(self, other):
        return Reading(self.low - other.high, self.high - other.low)

    def __repr__(self):
        return f"{(self.low + self.high) / 2:.5g}" if self.label is None else self.label


@dataclass(frozen=True)
class Mark:
    """One shape in a panel.

    dot, median, run (a small dot)      , cross    one x and y
    line, trace (the thin line of a run)           x and y of each vertex of an unbroken piece
    band                                           likewise, with the lower edge y and the upper `top`
    range (a thin upright line), box, bar          one x, from y to `top`
    span (a thin level line)                       two x, one y
    tile, number                                   one x and y, and the `value` in a key, or of the text
    """

    kind: str
    x: tuple
    y: tuple
    top: tuple = ()
    value: Reading | None = None
    entries: tuple = ()
    """For each legend, the labels of the entries that the mark looks like."""
    is_neutral: bool = False
    """Whether it is grey or black."""

    def __str__(self):
        parts = {"x": self.x[:8], "y": self.y[:8], "top": self.top[:8], "value": self.value}
        told = ", ".join(f"{name} {part}" for name, part in parts.items() if part)
        return f"{self.kind} {[sorted(labels) for labels in self.entries]} ({len(self.x)}): {told}"


@dataclass(frozen=True, eq=False)
class Legend:
    title: str
    labels: tuple


@dataclass(frozen=True)
class Panel:
    headings: tuple
    notes: str
    """The subtitles of the panel and of the whole figure, or what the caption says of it."""
    x_title: str
    y_title: str
    marks: tuple
    legends: tuple
    """Its own, and those that it shares with other panels."""
    foot: float = -math.inf
    """On a logarithmic y axis, the values up to this one are at the panel's lower edge."""
    key_title: str = ""
    """That of a heat map's colour bar."""


@dataclass(frozen=True)
class Picture:
    title: str
    panels: tuple
    flaws: tuple = ()
    """Pairs of a rule and a sentence, for what hinders reading, such as two entries that look alike."""
