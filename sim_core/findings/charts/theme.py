"""What all charts share: the theme, the labels of metrics, tables of means, and rendering."""

from __future__ import annotations

import json
import re
import zlib
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from html import escape
from pathlib import Path
from typing import Any

import altair as alt
import numpy as np
import pandas as pd

from quorumlab.sim_core.analysis.events import are_events, share_interval
from quorumlab.sim_core.analysis.intervals import CONFIDENCE
from quorumlab.sim_core.findings.charts.drawing import as_pdf, as_png, as_svg
from quorumlab.sim_core.findings.charts.metadata import (
    pdf_with_title,
    png_with_title,
    svg_with_title,
)
from quorumlab.sim_core.metrics.meanings import Meanings, Metric
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.sim_core.text.escaping import for_json, printable

PALETTE = ("#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", "#000000")
"""Colours that colour-blind readers can tell apart (Okabe and Ito 2008), without the yellow."""
BLUE, VERMILLION, GREEN, PURPLE, ORANGE, SKY, BLACK = PALETTE
DASHES = ([1, 0], [7, 4], [1, 4], [9, 4, 1, 4])
"""Line styles, so that curves differ in print and where one hides another."""
INK = "#1f2328"
GREY = "#5f6368"
GRID = "#e3e6ea"
PAPER = "#ffffff"
DARK = {
    INK: "#e6edf3", GREY: "#9da7b3", GRID: "#2a313a", PAPER: "#0d1117",
    BLUE: "#4aa3df", BLACK: "#e6edf3", "#482475": "#9a72d0", "#453781": "#8573cf", "#3e4989": "#6f7dd0",
}  # fmt: skip
"""Replacement colours for dark pages."""
MAX_DRAWN = 1e150
"""The squares of larger values overflow."""
CONTROL = "(\\\\\\\\)|\\\\(?:u00..|[bfnrt])|[\ufffe\uffff]"
"""Matches JSON-escaped control characters, which crash vl-convert. Group 1 is a backslash to keep."""
TRANSFORMER = "quorumlab"
CONFIG: dict[str, Any] = {
    "font": "Liberation Sans, Arial, Helvetica, sans-serif",
    "aria": False,
    "background": PAPER,
    "padding": {"left": 16, "top": 8, "right": 24, "bottom": 8},
    "view": {"stroke": None},
    "title": {
        "anchor": "start", "frame": "group", "fontSize": 14, "color": INK, "offset": 10,
        "subtitleColor": GREY, "subtitleFontSize": 12, "subtitlePadding": 4,
    },
    "axis": {
        "labelColor": GREY, "titleColor": INK, "titleFontWeight": "normal", "gridColor": GRID,
        "domainColor": GREY, "tickColor": GREY, "labelFontSize": 11, "titleFontSize": 12,
        "labelLimit": 260, "titleLimit": 420, "titlePadding": 8, "tickCount": 5, "labelSeparation": 8,
    },
    "legend": {
        "orient": "bottom", "offset": 12, "columnPadding": 18,
        "titleColor": INK, "titleFontWeight": "normal", "titleFontSize": 12, "labelColor": INK,
        "labelFontSize": 12, "labelLimit": 260, "rowPadding": 4,
        "symbolType": "stroke", "symbolSize": 300, "symbolOpacity": 1, "symbolFillColor": "transparent",
        "symbolStrokeWidth": 2,
    },
    "header": {"labelColor": INK, "labelFontSize": 12},
    "headerFacet": {"title": None, "labelColor": INK, "labelFontSize": 12, "labelAnchor": "start"},
    "line": {"strokeWidth": 2, "strokeCap": "round", "strokeJoin": "round"},
    "text": {"color": INK, "fontSize": 12},
    "rule": {"strokeWidth": 2},
}  # fmt: skip


class Colours:
    """Gives each point the same colour and line style in every chart."""

    def __init__(self, labels: Iterable[str], *, are_alike: bool = False) -> None:
        """`labels` are all points, in their order. With `are_alike`, they differ only as curves."""
        self.are_alike = are_alike
        self._places = {label: place for place, label in enumerate(dict.fromkeys(labels))}

    def __getitem__(self, label: str) -> str:
        return BLUE if self.are_alike else PALETTE[self._places[label] % len(PALETTE)]

    def series(self, shorthand: str, labels: Sequence[str]) -> dict[str, Any]:
        """Return encodings for curves of some of the points."""
        return series(shorthand, labels, places=[self._places[label] for label in labels])


def series(
    shorthand: str, names: Sequence[str], title: str | None = None, places: Sequence[int] = ()
) -> dict[str, Any]:
    """Return encodings that give each name its colour and line style, with one legend."""
    columns = max(1, 60 // (max(map(len, names)) + 5))
    legend = alt.Legend(title=title, columns=columns) if len(names) > 1 else None
    places = places or range(len(names))
    colours = [PALETTE[place % len(PALETTE)] for place in places]
    dashes = [DASHES[place % len(DASHES)] for place in places]
    return {
        "color": alt.Color(shorthand, legend=legend).scale(domain=names, range=colours),
        "strokeDash": alt.StrokeDash(shorthand, legend=legend).scale(domain=names, range=dashes),
    }


def metric_label(metric: str, meaning: Metric) -> Metric:
    """Return a metric with its chart `title` and `axis` label filled in.

    >>> metric_label("mean_wait", Metric(unit="min")).axis
    'mean wait (min)'
    """
    name = printable(metric).replace("_", " ")
    axis = f"{name} ({meaning.unit})" if meaning.unit else name
    return meaning._replace(title=meaning.title or name, axis=meaning.axis or axis)


def full_title(metric: str, meanings: Meanings) -> str:
    """Return a title that needs no axis beside it, such as `stock: mean of the last 100 steps`."""
    label = metric_label(metric, meanings.of(metric))
    outcome = meanings.outcome(metric)
    return f"{label.title}: {label.axis}" if outcome and outcome.detail else label.axis


def drawable(values: pd.Series[Any]) -> pd.Series[float]:
    """Return values with NaN for those that no axis can show."""
    numbers = values.astype("float64")
    return numbers.where(numbers.abs() < MAX_DRAWN)


def mean_table(values: pd.DataFrame, metric: Metric, by: Sequence[str]) -> pd.DataFrame:
    """Return mean, 95 % interval (`low`, `high`) and number `n` of column `value` in each group.

    Intervals are clipped to the metric's range. They are NaN for fewer than two values.

    >>> mean_table(pd.DataFrame({"label": "a", "value": [0.5, 0.7]}), Metric(is_share=True), ["label"]).round(2).values.tolist()
    [['a', 0.6, 0.0, 1.0, 2]]
    """
    numbers = drawable(values["value"])
    groups = numbers.groupby([values[name] for name in by], sort=False)
    table = groups.agg(mean="mean", sd="std", n="count").reset_index()
    is_binary = are_events(numbers) and (metric.is_share or numbers.nunique() > 1)
    return with_intervals(
        table, metric, is_binary=is_binary, is_never_negative=values["value"].min() >= 0
    )


def with_intervals(
    means: pd.DataFrame, metric: Metric, *, is_binary: bool, is_never_negative: bool
) -> pd.DataFrame:
    """Return a table of `mean`, `sd` and `n` with `low` and `high` in place of `sd`."""
    from scipy.special import stdtrit  # Student's t without the 60 MB of scipy.stats

    mean = means["mean"]
    n = means["n"]
    table = means.drop(columns=["sd", "n"])
    if is_binary and not metric.is_count:
        counts = zip(mean * n, n, strict=True)
        ends = [share_interval(round(k), m) if m > 1 else (np.nan, np.nan) for k, m in counts]
        lows, highs = np.reshape(ends, (-1, 2)).T
        return table.assign(low=lows, high=highs, n=n)
    half = stdtrit(n.clip(lower=2) - 1, (1 + CONFIDENCE) / 2) * means["sd"] / np.sqrt(n)
    low = (mean - half).clip(lower=0 if metric.is_share or is_never_negative else None)
    high = (mean + half).clip(upper=1 if metric.is_share else None)
    return table.assign(low=low, high=high, n=n)


def heading(metric: Metric, means: pd.DataFrame, note: str, *more: str) -> alt.Title:
    """Return a chart title with the metric, a note and the sample size, and `more` lines."""
    low, high = means.loc[means["n"] > 0, "n"].agg(["min", "max"])
    size = f"n = {low}" if low == high else f"n = {low} to {high}"
    return alt.Title(metric.title, subtitle=[f"{note}; {size}", *more])


@dataclass(frozen=True)
class Picture:
    """A rendered chart."""

    name: str
    """File name without a suffix."""
    svg: str
    """An element that `dark_style` adapts to dark pages."""

    def contents(self, origin: str = "") -> dict[str, str | bytes]:
        """Return the chart's files by name: SVG, for light and dark pages, PNG and PDF.

        `origin` goes into their metadata.
        """
        title = f"{self.name}: {origin}" if origin else self.name
        return {self.name + each: self.content(each, title) for each in (".svg", ".png", ".pdf")}

    def content(self, suffix: str, title: str = "") -> str | bytes:
        """Return the file in one of those formats. `title` goes into its metadata."""
        title = title or self.name
        if suffix == ".png":
            return png_with_title(as_png(self.svg), title)
        if suffix == ".pdf":
            return pdf_with_title(as_pdf(self.svg), title)
        return svg_with_title(self.svg.replace(">", f"><style>{dark_style()}</style>", 1), title)

    def save(self, folder: Path, origin: str = "") -> list[Path]:
        """Write the files of `contents`, and return them."""
        contents = {folder / name: content for name, content in self.contents(origin).items()}
        for file, content in contents.items():
            write_whole(file, content)
        return list(contents)


@dataclass(frozen=True)
class Drawing:
    """A chart that is yet to be drawn. It holds only text, so another process can draw it."""

    name: str
    specification: str
    """Vega-Lite's JSON."""
    attributes: str
    """For the SVG element."""

    def draw(self) -> Picture:
        """Return the picture."""
        svg = _with_own_ids(as_svg(self.specification, CONFIG))
        return Picture(self.name, svg.replace('class="marks"', self.attributes, 1))


def render_chart(name: str, chart: alt.TopLevelMixin) -> Picture:
    """Return a chart as a picture."""
    return drawing_of(name, chart).draw()


def drawing_of(name: str, chart: alt.TopLevelMixin) -> Drawing:
    """Return what is needed to draw a chart; its title and subtitle become the description."""
    spec = _specification(chart)
    title = spec.get("title", name)
    title = title if isinstance(title, dict) else {"text": title}
    description = f"{title['text']}: {', '.join(title.get('subtitle', []))}"
    text = json.dumps(spec, ensure_ascii=False).encode(errors="replace").decode()
    text = re.sub(CONTROL, lambda found: found[1] or "\ufffd", text)
    kind = "chart wide" if isinstance(chart, alt.FacetChart | alt.ConcatChart) else "chart"
    return Drawing(name, text, f'class="{kind}" role="img" aria-label="{escape(description)}"')


def _with_own_ids(svg: str) -> str:
    """Name gradients by their content. Vega counts them, so their ids would differ each time, and clash in a page."""
    for counted, content in re.findall(r'<linearGradient id="(\w+)"(.*?)</linearGradient>', svg):
        own = f"shades-{zlib.crc32(content.encode()):x}"
        svg = svg.replace(f'id="{counted}"', f'id="{own}"').replace(f"#{counted})", f"#{own})")
    return svg


def without_row_limit(chart: alt.TopLevelMixin) -> alt.TopLevelMixin:
    """Return a chart that Altair shows however large it is. It limits data frames, but not plain rows."""
    try:
        chart.to_dict(validate=False)
    except alt.MaxRowsError:
        chart = _with_plain_rows(chart)
    return chart


def _with_plain_rows(chart: Any) -> Any:
    """Return a copy of a chart and its parts, with rows in place of data frames."""
    chart = chart.copy(deep=False)
    if isinstance(chart.data, pd.DataFrame):
        chart.data = alt.InlineData(**_as_rows(chart.data))
    if isinstance(chart, alt.FacetChart):
        chart.spec = _with_plain_rows(chart.spec)
    for kind in ("layer", "concat", "hconcat", "vconcat"):
        parts = getattr(chart, kind, None)
        if isinstance(parts, list):
            chart[kind] = list(map(_with_plain_rows, parts))
    return chart


def _specification(chart: alt.TopLevelMixin) -> dict[str, Any]:
    alt.data_transformers.register(TRANSFORMER, _as_rows)
    with alt.data_transformers.enable(TRANSFORMER):
        return chart.to_dict(validate=False)


def _as_rows(table: Any) -> dict[str, Any]:
    """Return a chart's data. Altair's own conversion takes a third of the time of a small chart."""
    names = list(table)
    rows = zip(*(for_json(column.tolist()) for _, column in table.items()), strict=True)
    return {"values": [dict(zip(names, row, strict=True)) for row in rows]}


def dark_style() -> str:
    """Return the CSS that shows charts in other colours on dark pages; print stays light."""
    rules = "".join(
        f'.chart [{kind}="{light}"]{{{kind}:{dark}}}'
        for light, dark in DARK.items()
        for kind in ("fill", "stroke")
    )
    return f"@media screen and (prefers-color-scheme:dark){{{rules}}}"
