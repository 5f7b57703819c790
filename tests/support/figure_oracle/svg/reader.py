"""Find the panels of a picture, with the headings that stand above or beside them."""

import math

from tests.support.figure_oracle.picture import Panel, Picture
from tests.support.figure_oracle.svg.axes import Axis, axis_of, read_axes
from tests.support.figure_oracle.svg.elements import dash_of, parse
from tests.support.figure_oracle.svg.legends import read_keys, read_symbols
from tests.support.figure_oracle.svg.marks import MarkReader

FOOT_PIXELS = 14
"""A panel has some padding below its lowest value."""


def read_svg(svg, glossary):
    """Return what a reader sees.

    Raises:
        Unreadable: An axis or a legend does not tell what the marks are.
    """
    root = parse(svg)
    axes = read_axes(root, glossary)
    legends = read_symbols(root, glossary)
    keys = read_keys(root, glossary)
    for role, name in (("heading", "role-title-text"), ("notes", "role-title-subtitle")):
        for text in root.items(name):
            text.text = glossary.read(role, text.text)
    (whole,) = root.items("role-frame")
    has_dashed_lines = any(map(dash_of, root.items("mark-line")))
    flaws = [flaw for each in legends for flaw in each.flaws(has_dashed_lines=has_dashed_lines)]
    panels = [_panel(frame, whole, axes, legends, keys, flaws) for frame in _frames(whole)]
    title = " ".join(_own_texts(whole, "role-title-text"))
    return Picture(title, tuple(panels), tuple(flaws))


def _frames(whole):
    """Return the groups that hold marks. Vega wraps each line in a further group."""
    frames = [
        next(
            group
            for group in shape.ancestors()
            if group is whole
            or (
                group.parent.has("role-scope")
                and "pathgroup" not in group.parent.attributes["class"]
            )
        )
        for shape in whole.items("role-mark")
    ]
    return list(dict.fromkeys(frames))


def _own_texts(group, role):
    titles = [each for inner in group.children for each in inner.children if each.has("role-title")]
    return [text.text for title in titles for text in title.items(role)]


def _headings(frame, whole):
    around = [group for group in [frame, *frame.ancestors()] if whole in group.ancestors()]
    headings = [text for group in around for text in _own_texts(group, "role-title-text")]
    width, height = frame.size
    above = [
        text
        for header in whole.items("role-column-header")
        for text in header.items("role-title-text")
        if frame.x - 1 <= text.x <= frame.x + width and text.y < frame.y
    ]
    beside = [
        text
        for header in whole.items("role-row-header")
        for text in header.items("role-title-text")
        if frame.y - 1 <= text.y <= frame.y + height and text.x < frame.x
    ]
    nearest = sorted(above, key=lambda text: -text.y)[:1] + sorted(beside, key=lambda t: -t.x)[:1]
    return (*headings, *(text.text for text in nearest))


def _panel(frame, whole, axes, legends, keys, flaws):
    width, height = frame.size
    groups = [frame, *frame.ancestors()]
    legends = [each for each in legends if each.owner in groups]
    x_axis = axis_of(frame, "x", axes)
    if any(shape.text == "×" for shape in frame.items("role-mark")):  # crosses need no y axis
        axes = [*axes, Axis("y", frame.y, -math.inf, "", ((frame.y, "×"),), has_ticks=False)]
    y_axis = axis_of(frame, "y", axes)
    notes = "; ".join(text for each in groups for text in _own_texts(each, "role-title-subtitle"))
    x_scale = x_axis.scale(width, notes)
    y_scale = y_axis.scale(height, notes)
    right = [key for key in keys if key.left > frame.x] or keys
    key = min(
        right, key=lambda key: math.dist((key.left, key.top), (frame.x, frame.y)), default=None
    )
    marks = MarkReader(frame, x_scale, y_scale, legends, key, flaws).read()
    return Panel(
        headings=_headings(frame, whole),
        notes=notes,
        x_title=x_axis.title,
        y_title=y_axis.title,
        marks=marks,
        foot=y_scale.read(frame.y + height - FOOT_PIXELS).high if y_scale.is_log else -math.inf,
        legends=tuple(each.legend for each in legends),
    )
