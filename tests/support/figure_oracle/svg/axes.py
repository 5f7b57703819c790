"""Read the axes, and find those that belong to a panel."""

from dataclasses import dataclass

from tests.support.figure_oracle.picture import Unreadable, number_in
from tests.support.figure_oracle.scales import Categories, fit_scale

CRISP_PIXELS = 0.5
"""Vega shifts an axis by this much, so that its lines are sharp."""


@dataclass(frozen=True)
class Axis:
    direction: str
    start: float
    """Where it begins along its direction."""
    side: float
    """Where it stands in the other direction."""
    title: str
    labels: tuple
    has_ticks: bool

    def scale(self, length, notes):
        is_numeric = all(number_in(label) is not None for _, label in self.labels if label)
        if not (self.has_ticks and is_numeric):
            return Categories(self.labels)
        ends = (self.start, self.start + length)
        note = f"{'horizontal' if self.direction == 'x' else 'vertical'} axis is logarithmic"
        return fit_scale(self.labels, ends, says_log="log scale" in self.title or note in notes)


def read_axes(root, glossary):
    groups = [group for group in root.items("role-axis") if group.items("role-axis-label")]
    return [_axis(group, glossary) for group in groups]


def _axis(group, glossary):
    labels = group.items("role-axis-label")
    ticks = group.items("role-axis-tick")
    is_below = all(label.y > group.y and label.x >= group.x - 1 for label in labels)
    direction, other = ("x", "y") if is_below else ("y", "x")
    positions = [getattr(label, direction) - CRISP_PIXELS for label in labels]
    if len(ticks) == len(labels):
        # Ticks are rounded to pixels. Labels are not, but their baseline is some pixels lower.
        gaps = [
            getattr(label, direction) - getattr(tick, direction)
            for label, tick in zip(labels, ticks, strict=True)
        ]
        baseline = round((min(gaps) + max(gaps)) / 2 + 1e-6) if direction == "y" else 0
        positions = [position - baseline for position in positions]
    texts = [glossary.read(f"{direction} label", label.shown_text) for label in labels]
    title = " ".join(title.text for title in group.items("role-axis-title"))
    return Axis(
        direction=direction,
        start=getattr(group, direction) - CRISP_PIXELS,
        side=getattr(group, other),
        title=glossary.read(direction, title),
        labels=tuple(zip(positions, texts, strict=True)),
        has_ticks=bool(ticks),
    )


def axis_of(frame, direction, axes):
    """Return the nearest axis below a panel, or to its left, that lines up with it."""
    if direction == "x":
        beside = [
            axis for axis in axes if abs(axis.start - frame.x) < 1 and axis.side > frame.y + 1
        ]
    else:
        beside = [
            axis for axis in axes if abs(axis.start - frame.y) < 1 and axis.side < frame.x + 1
        ]
    beside = [axis for axis in beside if axis.direction == direction]
    if not beside:
        raise Unreadable(f"a panel has no {direction} axis")
    return (min if direction == "x" else max)(beside, key=lambda axis: axis.side)
