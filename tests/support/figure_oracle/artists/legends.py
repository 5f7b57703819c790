"""Read the legends, and the colour bars of heat maps."""

from itertools import combinations

import numpy as np
from matplotlib.collections import QuadMesh
from matplotlib.lines import Line2D

from tests.support.figure_oracle.artists.axes import labels_of, scale_of
from tests.support.figure_oracle.artists.shapes import dash_of, fill_of, marker_of, rgb
from tests.support.figure_oracle.artists.texts import shown
from tests.support.figure_oracle.keys import Key, Symbols, is_neutral
from tests.support.figure_oracle.picture import Legend

ALIKE_GREY = 12
"""Of 255. In a grey print, shades that are closer than this look the same."""
LIGHTNESS = (0.299, 0.587, 0.114)


def read_legend(legend, colours, glossary):
    """Return one legend, or two if its grey entries explain the styles of all `colours` of the marks."""
    title = glossary.read("legend", shown(legend.get_title()))
    entries = [
        (glossary.read("entry", shown(text)), _look(handle))
        for text, handle in zip(legend.get_texts(), legend.legend_handles, strict=True)
    ]
    own = [look["colour"] for _, look in entries]

    def is_style(look):
        colour = look["colour"]
        return is_neutral(colour) and (own.count(colour) > 1 or colour not in colours)

    groups = (
        [entry for entry in entries if not is_style(entry[1])],
        [entry for entry in entries if is_style(entry[1])],
    )
    return [
        Symbols(Legend(title, tuple(label for label, _ in group)), tuple(group), legend.axes)
        for group in groups
        if group
    ]


def _look(handle):
    if not isinstance(handle, Line2D):
        return fill_of(handle) | {"dash": (), "shape": None, "opacity": handle.get_facecolor()[3]}
    dash = None if handle.get_linestyle() == "None" else dash_of(handle)
    return {
        "colour": rgb(handle.get_color()),
        "hatch": "",
        "opacity": 1,
        "dash": dash,
        "shape": marker_of(handle),
    }


def flaws_in_grey(symbols):
    for (label, look), (other_label, other) in combinations(symbols.entries, 2):
        is_same_form = all(look[name] == other[name] for name in ("dash", "shape", "hatch"))
        if is_same_form and abs(_grey(look) - _grey(other)) < ALIKE_GREY:
            yield "entries look alike in grey", f"{label!r} and {other_label!r}"


def _grey(look):
    return look["opacity"] * np.dot(look["colour"], LIGHTNESS) + 255 * (1 - look["opacity"])


def is_colour_bar(axes):
    """A colour bar is a narrow strip of many colours, without labels below it."""
    meshes = [each for each in axes.collections if isinstance(each, QuadMesh)]
    is_narrow = axes.bbox.height > 5 * axes.bbox.width
    return is_narrow and bool(meshes) and not len(axes.get_xticks())


def read_colour_bar(axes, glossary):
    (mesh,) = (each for each in axes.collections if isinstance(each, QuadMesh))
    edges = mesh.get_transform().transform(mesh.get_coordinates()[:, 0])[:, 1]
    colours = np.array([rgb(colour) for colour in mesh.get_facecolor()])
    scale = scale_of(axes.yaxis, labels_of(axes.yaxis, "key label", glossary))
    title = glossary.read("key", shown(axes.yaxis.label))
    return Key(*axes.bbox.p0, (edges[1:] + edges[:-1]) / 2, colours, scale, title)
