"""Turn charts into SVG and PNG: in the driver, or in a process that does so for the driver.

    python -P -m quorumlab.tasks.charts.drawing DESCRIPTOR NICE

vl-convert holds Python's lock while it draws, so a thread would gain nothing.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from quorumlab.tasks.execution.serving import serve

PIXELS = 2
"""Scale of PNG files: 192 dots per inch."""


class Drawing(NamedTuple):
    """A chart to draw."""

    spec: str
    """Vega-Lite, as JSON."""
    config: dict[str, Any]
    attributes: str
    """Those of the SVG element, in place of its class."""


def start_engine() -> None:
    """Start the JavaScript engine, which takes 90 MB and most of a second, and load the fonts."""
    as_png(as_svg(Drawing('{"mark": "point", "title": "a"}', {}, "")))


def as_svg(drawing: Drawing) -> str:
    """Return a chart as an SVG element."""
    import vl_convert

    svg = vl_convert.vegalite_to_svg(drawing.spec, config=drawing.config)
    return svg.replace('class="marks"', drawing.attributes, 1)


def as_png(svg: str) -> bytes:
    """Return the content of a PNG file."""
    import vl_convert

    return vl_convert.svg_to_png(svg, scale=PIXELS)


def answer(drawings: Iterable[Drawing]) -> Iterator[tuple[str, bytes]]:
    """Yield each chart in both formats."""
    return ((svg, as_png(svg)) for svg in map(as_svg, drawings))


if __name__ == "__main__":
    start_engine()
    serve(sys.argv[1:], answer)
