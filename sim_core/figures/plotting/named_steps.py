"""Mark the steps that have a title, such as `step=15: Lockdown`, in a time course.

Each one gets a vertical line, with its title along it. The title stands at the top of the panel. If it
would lie on a mark there, it moves to the first end and side of its line that is free. If none is, it
stands above the panel, unless a heading or another title is there.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Literal

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.text import Annotation

from quorumlab.sim_core.figures.plotting.keys import is_free
from quorumlab.sim_core.figures.plotting.layout import lay_out
from quorumlab.sim_core.figures.plotting.lettering import characters_in, lettered
from quorumlab.sim_core.figures.tables.table import FigureTable

End = Literal["top", "bottom"]
Side = Literal["left", "right"]
PLACES: list[tuple[End, Side]] = [
    ("top", "left"),
    ("top", "right"),
    ("bottom", "left"),
    ("bottom", "right"),
]
LABEL = "_named step"
"""Tells these titles from other annotations. Matplotlib ignores a label with an underscore."""


def mark_named_steps(axes: Axes, table: FigureTable, inches: float) -> None:
    """Draw the line and the title of each named step in a panel that is `inches` high."""
    for place, words in table.named_steps:
        axes.axvline(place, color="0.45", linewidth=0.6, linestyle=":")
        title = axes.annotate(
            lettered(words, characters_in(inches)),
            (place, 1),
            xycoords=("data", "axes fraction"),
            xytext=(0, 0),
            textcoords="offset points",
            color="0.3",
            fontsize="small",
            label=LABEL,
        )
        _place(title, *PLACES[0])


def move_off_marks(figure: Figure, panels: Sequence[Axes]) -> None:
    """Move each title to a free place, if it has one. The panels must have their final limits."""
    titles = [(axes, text) for axes in panels for text in axes.texts if text.get_label() == LABEL]
    if titles:
        lay_out(figure)
    for axes, title in titles:
        others = [text.get_window_extent() for text in axes.texts if text is not title]
        for place in PLACES:
            _place(title, *place)
            box = title.get_window_extent()
            is_inside = all(map(axes.bbox.containsx, box.intervalx))
            if is_inside and is_free(axes, box) and not box.count_overlaps(others):
                break
        else:
            _place_above(title)
            if axes.get_title() or title.get_window_extent().count_overlaps(others):
                _place(title, *PLACES[0])


def _place(title: Annotation, end: End, side: Side) -> None:
    """Move a title to one end and one side of its line."""
    title.xy = (title.xy[0], 1 if end == "top" else 0)
    offset = (-1 if side == "left" else 2, 0 if end == "top" else 3)
    title.set(position=offset, rotation=90, ha="right" if side == "left" else "left", va=end)


def _place_above(title: Annotation) -> None:
    title.xy = (title.xy[0], 1)
    title.set(position=(0, 2), rotation=0, ha="center", va="bottom")
