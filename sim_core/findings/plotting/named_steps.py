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

from quorumlab.sim_core.findings.figures.table import FigureTable
from quorumlab.sim_core.findings.plotting.keys import is_free
from quorumlab.sim_core.findings.plotting.lettering import characters_in, lettered

End = Literal["top", "bottom"]
Side = Literal["left", "right"]
PLACES: list[tuple[End, Side]] = [
    ("top", "left"),
    ("top", "right"),
    ("bottom", "left"),
    ("bottom", "right"),
]


class StepTitle(Annotation):
    """The title of a named step."""

    def place(self, end: End, side: Side) -> None:
        """Move the title to one end and one side of its line."""
        self.xy = (self.xy[0], 1 if end == "top" else 0)
        self.set_position((-1 if side == "left" else 2, 0 if end == "top" else 3))
        self.set_horizontalalignment("right" if side == "left" else "left")
        self.set_verticalalignment(end)
        self.set_rotation(90)

    def place_above(self) -> None:
        """Move the title above the panel, centred on its line."""
        self.xy = (self.xy[0], 1)
        self.set(position=(0, 2), rotation=0, ha="center", va="bottom")


def mark_named_steps(axes: Axes, table: FigureTable, inches: float) -> None:
    """Draw the line and the title of each named step in a panel that is `inches` high."""
    for place, words in table.named_steps:
        axes.axvline(place, color="0.45", linewidth=0.6, linestyle=":")
        title = StepTitle(
            lettered(words, characters_in(inches)),
            (place, 1),
            xycoords=("data", "axes fraction"),
            xytext=(0, 0),
            textcoords="offset points",
            color="0.3",
            fontsize="small",
            clip_on=False,
        )
        title.place(*PLACES[0])
        axes.add_artist(title)


def move_off_marks(figure: Figure, panels: Sequence[Axes]) -> None:
    """Move each title to a free place, if it has one. The panels must have their final limits."""
    titles = [(axes, text) for axes in panels for text in axes.texts if isinstance(text, StepTitle)]
    if titles:
        figure.draw_without_rendering()
    for axes, title in titles:
        others = [text.get_window_extent() for text in axes.texts if text is not title]
        for place in PLACES:
            title.place(*place)
            box = title.get_window_extent()
            is_inside = all(map(axes.bbox.containsx, box.intervalx))
            if is_inside and is_free(axes, box) and not box.count_overlaps(others):
                break
        else:
            title.place_above()
            if axes.get_title() or title.get_window_extent().count_overlaps(others):
                title.place(*PLACES[0])
