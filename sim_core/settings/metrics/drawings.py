"""What a study's figures say about a result: that it matters, over which factors, and on which scale."""

from __future__ import annotations

from typing import NamedTuple


class Drawing(NamedTuple):
    """How a figure shows one result."""

    x: str | None
    factors: tuple[str, ...]
    """The names in `x`, `color` and `facet`, in that order. They need not all be factors."""
    is_log: bool | None
    """Whether the result's axis is logarithmic, or None if the figure does not say."""
