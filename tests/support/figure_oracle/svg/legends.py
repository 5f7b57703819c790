"""Read the legends, and the colour keys of heat maps."""

from contextlib import suppress
from itertools import product

import numpy as np

from tests.support.figure_oracle.keys import Key, Symbols
from tests.support.figure_oracle.picture import Legend, Unreadable
from tests.support.figure_oracle.scales import fit_scale
from tests.support.figure_oracle.svg.elements import (
    colour_of,
    dash_of,
    rectangle,
    rgb,
    shape_of,
)


def read_symbols(root, glossary):
    legends = [group for group in root.items("role-legend") if group.items("role-legend-symbol")]
    return [_symbols(group, glossary) for group in legends]


def _symbols(group, glossary):
    entries = tuple(_entry(symbol, glossary) for symbol in group.items("role-legend-symbol"))
    legend = Legend(glossary.read("legend", _title(group)), tuple(label for label, _ in entries))
    return Symbols(legend, entries, owner=group.ancestors()[2])


def _title(group):
    return " ".join(title.text for title in group.items("role-legend-title"))


def _entry(symbol, glossary):
    (label,) = symbol.parent.parent.items("role-legend-label")
    colour = colour_of(symbol)
    if colour is None or symbol.opacity == 0:
        raise Unreadable(f"the entry {label.text!r} has no symbol")
    look = {"colour": colour, "dash": dash_of(symbol), "shape": shape_of(symbol)}
    return glossary.read("entry", label.text), look | {"opacity": symbol.opacity}


def read_keys(root, glossary):
    groups = [group for group in root.items("role-legend") if group.items("role-legend-gradient")]
    return [_key(group, root, glossary) for group in groups]


def _key(group, root, glossary):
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
    title = glossary.read("key", _title(group))
    notes = " ".join(text.text for text in root.items("role-title-subtitle"))
    says_log = "log scale" in title or "colour scale is logarithmic" in notes
    for places in product(*choices):
        with suppress(Unreadable):
            shown = list(zip(places, texts, strict=True))
            scale = fit_scale(shown, ends, says_log=says_log)
            return Key(left, top, ends[0] + shares * (ends[1] - ends[0]), colours, scale, title)
    raise Unreadable(f"no scale fits the key's labels {texts}")


def _heights(label, top, height):
    """Return the heights that a label may point at. Those at the ends are set inside the bar."""
    size = float(label.attributes["font-size"].removesuffix("px"))
    baselines = {top: round(0.79 * size), top + height: round(-0.21 * size)}
    ends = [end for end, baseline in baselines.items() if abs(label.y - baseline - end) < 1e-6]
    return [*ends, label.y - round(0.3 * size)]
