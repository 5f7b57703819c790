"""Read a text as Matplotlib typesets it, and find the room that it takes."""

import math
import re
from functools import cache

import numpy as np
from matplotlib.mathtext import MathTextParser
from matplotlib.path import Path

RAISED = str.maketrans("0123456789−", "⁰¹²³⁴⁵⁶⁷⁸⁹⁻")
LOWERED = str.maketrans("0123456789", "₀₁₂₃₄₅₆₇₈₉")
TOUCH_PIXELS = 1
"""The box of a text is a little larger than its letters."""


def shown(text):
    """Return the characters of a `Text` on one line, or an empty string if it is hidden."""
    if not text.get_visible():
        return ""
    return " ".join(map(_typeset, text.get_text().split("\n")))


@cache
def _typeset(line):
    n_dollars = len(re.findall(r"(?<!\\)\$", line))
    if n_dollars == 0 or n_dollars % 2:
        return line.replace(r"\$", "$")
    glyphs = MathTextParser("path").parse(line).glyphs
    full_size = max(glyph[1] for glyph in glyphs)
    baseline = next(glyph[-1] for glyph in glyphs if glyph[1] == full_size)
    characters = []
    for _, size, code, *_, height in glyphs:
        script = RAISED if height > baseline else LOWERED
        characters.append(chr(code).translate(script) if size < full_size else chr(code))
    return "".join(characters)


def tick_labels(axis):
    """Return the position in pixels and the `Text` of each labelled tick within an axis."""
    index = "xy".index(axis.axis_name)
    start, end = axis.axes.bbox.get_points()[:, index]
    found = []
    for places, ticks in (
        (axis.get_majorticklocs(), axis.get_major_ticks()),
        (axis.get_minorticklocs(), axis.get_minor_ticks()),
    ):
        for tick in ticks[: len(places)]:
            line = tick.tick1line
            position = line.get_transform().transform(line.get_xydata())[0, index]
            if start - 0.01 <= position <= end + 0.01:
                found += [(position, each) for each in (tick.label1, tick.label2) if shown(each)]
    return found


def outline(text):
    """Return the rectangle around a text, which is slanted if the text is."""
    box = text.get_window_extent()
    angle = math.radians(text.get_rotation())
    cos = math.cos(angle)
    sin = math.sin(angle)
    size = np.linalg.solve(np.abs([[cos, sin], [sin, cos]]), box.size)
    corners = np.array([[-1, -1], [1, -1], [1, 1], [-1, 1], [-1, -1]]) * (size / 2 - TOUCH_PIXELS)
    return Path(corners @ [[cos, sin], [-sin, cos]] + box.get_points().mean(axis=0))
