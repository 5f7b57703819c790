"""The forms in which findings hold their charts. Importing this module does not import Altair."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    import altair as alt

    from quorumlab.sim_core.figures.tables.table import FigureTable


class FigureChart(NamedTuple):
    """A chart with the tables that it shows."""

    chart: alt.TopLevelMixin
    tables: Sequence[FigureTable]


type Chart = alt.TopLevelMixin | FigureChart
Section = tuple[str, Mapping[str, Chart]]
"""A title, and Vega-Lite charts by name. They hold data, and are not drawn yet."""


def altair_of(chart: Chart) -> alt.TopLevelMixin:
    """Return a chart without its tables."""
    return chart.chart if isinstance(chart, FigureChart) else chart
