"""What a study's figures say about a result: that it matters, over which factors, and on which scale."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from quorumlab.sim_core.settings.figures import STEP, Figure


class Drawing(NamedTuple):
    """How a figure shows one result."""

    x: str | None
    factors: tuple[str, ...]
    """The names in `x`, `color` and `facet`, in that order. They need not all be factors."""
    is_log: bool | None
    """Whether the result's axis is logarithmic, or None if the figure does not say."""


def drawings_in(section: Mapping[str, Any]) -> dict[str, tuple[Drawing, ...]]:
    """Return the drawings of each `y` in the setting `figures`. A function says nothing.

    >>> drawings_in({"a": {"x": "rate", "y": "wait", "log": "x"}, "b": "figures.py:b"})
    {'wait': (Drawing(x='rate', factors=('rate',), is_log=False),)}
    """
    drawings: dict[str, tuple[Drawing, ...]] = {}
    for fields in section.values():
        if isinstance(fields, str):
            continue
        figure = Figure.model_validate(fields)
        factors = *filter(None, [figure.x]), *figure.color, *figure.facet
        # An ecdf has only one axis of values.
        is_log = figure.has_log if figure.kind == "ecdf" else "y" in figure.log
        drawing = Drawing(
            STEP if figure.is_over_steps else figure.x, factors, is_log if figure.log else None
        )
        for name in figure.y:
            drawings[name] = *drawings.get(name, ()), drawing
    return drawings
