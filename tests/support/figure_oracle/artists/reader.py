"""Find the panels of a figure, with their headings, their legends and their part of the caption."""

import math
import re

import numpy as np

from tests.support.figure_oracle.artists import crowding
from tests.support.figure_oracle.artists.axes import (
    axis_of,
    in_line_with,
    labels_of,
    read_cell,
    scale_of,
)
from tests.support.figure_oracle.artists.legends import (
    flaws_in_grey,
    is_colour_bar,
    read_colour_bar,
    read_legend,
)
from tests.support.figure_oracle.artists.shapes import shapes_in
from tests.support.figure_oracle.artists.texts import shown
from tests.support.figure_oracle.keys import is_neutral
from tests.support.figure_oracle.picture import Mark, Panel, Picture, Reading, Unreadable

FOOT_PIXELS = 1


def read_figure(figure, caption, glossary):
    """Draw a figure, and return what a reader sees in it and in its caption.

    Raises:
        Unreadable: An axis or a legend does not tell what the marks are.
    """
    figure.canvas.draw()
    keys = [read_colour_bar(axes, glossary) for axes in figure.axes if is_colour_bar(axes)]
    shapes = {axes: shapes_in(axes) for axes in figure.axes if not is_colour_bar(axes)}
    every = [shape for own in shapes.values() for shape in own]
    legends = [*figure.legends, *filter(None, (axes.get_legend() for axes in shapes))]
    flaws = list(crowding.flaws_of_texts(figure, legends))
    for legend in legends:
        flaws += crowding.flaws_of_legend(legend, every)
    colours = {shape.look.get("colour") for shape in every}
    symbols = [each for legend in legends for each in read_legend(legend, colours, glossary)]
    flaws += [flaw for each in symbols for flaw in flaws_in_grey(each)]
    caption = glossary.read("caption", caption)
    panels = [
        _panel(axes, shapes, _legends_of(axes, symbols, shapes), keys, caption, glossary, flaws)
        for axes in shapes
        if shapes[axes]
    ]
    return Picture(caption.partition(". ")[0], tuple(panels), tuple(flaws))


def _legends_of(axes, symbols, panels):
    """A figure's only legend holds for all panels. One of several holds for those with the same y."""
    if len({each.owner for each in symbols}) < 2:
        return symbols
    titles = {each: shown(axis_of(each, "y", panels).label) for each in panels}
    return [each for each in symbols if titles[each.owner] == titles[axes]]


def _headings(axes, panels):
    above = [shown(other.title) for other in in_line_with(axes, panels, "above")]
    beside = [shown(text) for other in in_line_with(axes, panels, "right") for text in other.texts]
    return [*filter(None, above)][:1] + beside[:1]


def _notes(caption, y_title):
    """Return the caption without the sentences on other panels, which begin with "For TITLE:"."""
    shared, *others = re.split(r"(?<=\.) For ", caption)
    return " ".join([shared, *(each for each in others if each.startswith(f"{y_title}:"))]).lower()


def _panel(axes, shapes, legends, keys, caption, glossary, flaws):
    x_axis = axis_of(axes, "x", shapes)
    y_axis = axis_of(axes, "y", shapes)
    y_title = glossary.read("y", shown(y_axis.label))
    labels = labels_of(x_axis, "x label", glossary), labels_of(y_axis, "y label", glossary)
    notes = _notes(caption, y_title)
    foot = -math.inf
    keys = sorted(keys, key=lambda key: _distance(axes, key))
    if keys or any(shape.kind == "tile" for own in shapes.values() for shape in own):
        marks = list(_cells(shapes[axes], (x_axis, y_axis), labels, legends, keys, flaws))
    else:
        has_bands = any(shape.kind in ("bar", "box") for own in shapes.values() for shape in own)
        scales = scale_of(x_axis, labels[0], has_bands=has_bands), scale_of(y_axis, labels[1])
        marks = [_mark(shape, scales, legends) for shape in shapes[axes]]
        flaws += [flaw for shape in shapes[axes] for flaw in _flaws(shape, scales, axes.bbox)]
        if scales[1].is_log:
            foot = scales[1].read(axes.bbox.y0 + FOOT_PIXELS).high
        if any(scale.is_log for scale in scales) and "logarithmic" not in notes:
            flaws.append(("wrong subtitle", f"an axis is logarithmic: {notes!r}"))
    return Panel(
        headings=tuple(glossary.read("heading", each) for each in _headings(axes, shapes)),
        notes=notes,
        x_title=glossary.read("x", shown(x_axis.label)),
        y_title=y_title,
        marks=tuple(marks),
        legends=tuple(each.legend for each in legends),
        foot=foot,
        key_title=keys[0].title if keys else "",
    )


def _distance(axes, key):
    """Of several colour bars, a panel has the next one on its right, at its own height."""
    return key.left < axes.bbox.x1, abs(key.left - axes.bbox.x1) + abs(key.top - axes.bbox.y0)


def _entries(shape, legends):
    return tuple(each.labels_like(shape.look) for each in legends) if shape.look else ()


def _mark(shape, scales, legends):
    x_scale, y_scale = scales
    xs = [np.mean(shape.x)] if shape.kind in ("bar", "box") else shape.x
    return Mark(
        kind=shape.kind,
        x=tuple(map(x_scale.read, xs)),
        y=tuple(map(y_scale.read, shape.y)),
        top=tuple(map(y_scale.read, shape.top)),
        entries=_entries(shape, legends),
        is_neutral=bool(shape.look) and is_neutral(shape.look["colour"]),
    )


def _flaws(shape, scales, box):
    for name, scale, positions, (start, end) in (
        ("x", scales[0], shape.x, box.intervalx),
        ("y", scales[1], [*shape.y, *shape.top], box.intervaly),
    ):
        for position in (min(positions), max(positions)):
            where = f"{shape.kind} at {name} = {scale.read(position)}"
            if not start - 1 <= position <= end + 1:
                yield "mark is outside its panel", where
            elif shape.kind in ("dot", "line", "median", "run") and scale.is_sparse_at(position):
                yield "labels are too sparse", where


def _cells(shapes, axes, labels, legends, keys, flaws):
    """Yield the marks of a heat map. A cross belongs to the cell that it stands in."""
    for shape in shapes:
        if shape.kind == "cross":
            x, y = (
                _read_cross(axis, own, place[0])
                for axis, own, place in zip(axes, labels, (shape.x, shape.y), strict=True)
            )
            yield Mark("cross", (x,), (y,))
            continue
        x = read_cell(axes[0], labels[0], *shape.x)
        y = read_cell(axes[1], labels[1], *shape.y, *shape.top)
        value = Reading()
        if keys:
            value = keys[0].read(shape.look["colour"])
            if keys[0].scale.is_sparse_at(keys[0].position_of(shape.look["colour"])):
                flaws.append(("labels are too sparse", f"in the key at {value}"))
        elif not legends:
            raise Unreadable("a heat map has no key")
        yield Mark("tile", (x,), (y,), value=value, entries=_entries(shape, legends))


def _read_cross(axis, labels, position):
    return read_cell(axis, labels, position - 0.5, position + 0.5)
