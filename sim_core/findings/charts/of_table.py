"""Draw the table of a figure with Altair. This module places rows, and computes no number.

The table comes from `findings/figures`. Its rows become the chart's data, under the fixed names that
`view_parts.py` explains: `mean` is the table's `value`, `n` its `runs`, and `entry` its `outcome`. The kinds
that the report's explorer can draw too are filled in from the shared `TEMPLATES`.

Two things are left out of a picture, though the table and its CSV file have them. An interval is cut where
it passes the possible values of its axis. And a picture has room for only so many dots and steps.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import altair as alt
import numpy as np
import pandas as pd

from quorumlab.sim_core.analysis.comparison.formatting import number_format
from quorumlab.sim_core.config.figures import STEP, Figure
from quorumlab.sim_core.findings.charts import view_parts
from quorumlab.sim_core.findings.charts.assembly import as_chart, filled, in_panels
from quorumlab.sim_core.findings.charts.sections import FigureChart
from quorumlab.sim_core.findings.charts.theme import BLACK, GREY, PAPER, dashes, palette, shapes
from quorumlab.sim_core.findings.charts.view_parts import (
    CURVE,
    ENTRY,
    IS_COLOURED,
    IS_MARK,
    IS_NEUTRAL,
    IS_RUN,
    JOINED,
    LEGEND,
    MAX_LEVEL_LABELS,
    NO_COLOUR,
    ONE_SHAPE,
    Spec,
    factor_parts,
    in_tooltip,
    layer,
    named_colours,
    number_encoding,
    number_in_tooltip,
    texts_of,
)
from quorumlab.sim_core.findings.figures.axes import Axis, has_axis, in_words
from quorumlab.sim_core.findings.figures.over_factors import MAX_DOTS
from quorumlab.sim_core.findings.figures.source import Source
from quorumlab.sim_core.findings.figures.table import FigureTable
from quorumlab.sim_core.findings.figures.tabulate import tables_of
from quorumlab.sim_core.text.escaping import printable

MAX_STEPS = 300
"""A picture has about as many pixels in its width."""
MAX_EVENTS = 1_000
"""A line in steps needs each of its corners."""
MAX_VALUES = 60_000
MAX_BOX_WIDTH = 36
FIELDS = {
    "value": "mean",
    "runs": "n",
    "missing": "lost",
    "single_runs": "runs",
    "outliers": "runs",
}
"""The field of each column of the table that has another name in the chart."""
REST = ("#d4d7db", "#8c9196")
DOTS = LEGEND | {"symbolSize": 70, "symbolStrokeWidth": 1, "symbolFillColor": GREY}
SQUARES = LEGEND | {"symbolType": "square", "symbolSize": 100, "symbolStrokeWidth": 0}


def draw(figure: Figure, source: Source) -> FigureChart:
    """Return the chart that a figure describes, with its tables.

    Raises:
        UserError: A factor or a result is unknown, or the fields do not go together.
    """
    tables = tables_of(figure, source)
    if len(tables) == 1:
        return FigureChart(Placement(tables[0]).chart(), tables)
    # Each outcome has its own range of shades, and each category its own values.
    own = ["fill"]
    placements = [Placement(table) for table in tables]
    has_own_key = any(len(table.entries) > 1 or not table.arrangement.colors for table in tables)
    if has_own_key or any(placed.styles != placements[0].styles for placed in placements):
        own += ["color", "strokeDash", "shape"]
    panels: list[Any] = [placed.chart() for placed in placements]
    n_columns = 1 if any(table.arrangement.panels for table in tables) else 2
    resolve = {"scale": dict.fromkeys(own, "independent")}
    return FigureChart(alt.concat(*panels, columns=n_columns, resolve=resolve), tables)


@dataclass(frozen=True)
class Placement:
    """The data and the encodings with which a table is drawn."""

    whole: FigureTable
    room: int = MAX_LEVEL_LABELS
    """The characters of labels that fit side by side below the chart."""
    max_dots: int = MAX_DOTS
    colours: Spec | None = None
    """Replaces the usual encodings of the colour."""

    @cached_property
    def table(self) -> FigureTable:
        """The table, with as many steps as a picture has room for."""
        if STEP not in self.whole.rows:
            return self.whole
        return self.whole.thinned(MAX_EVENTS if self.whole.clock else MAX_STEPS, MAX_VALUES)

    def chart(self, *below: Spec) -> alt.TopLevelMixin:
        """Return the chart. `below` are further layers, under those of the table."""
        return as_chart(self.specification(*below), self.data)

    def specification(self, *below: Spec) -> Spec:
        """Return the chart without its data."""
        table = self.table
        subtitle = list(map(printable, table.notes))
        whole: Spec = {"title": {"text": printable(table.title), "subtitle": subtitle}}
        if table.kind in LAYERS:
            layers = LAYERS[table.kind](self)
            whole["transform"] = view_parts.ROW_PER_RUN if table.kind == "boxes" else []
        else:
            whole |= self._from_template()
            layers = whole.pop("layer")
        if "has_own_dot" in self.data:
            layers = [*layers, *self._lone_values()]
        n_cells = len(table.arrangement.layout.labels)
        if table.kind == "scatter" and n_cells > self.max_dots:
            subtitle.append(f"{self.max_dots:,} of the {n_cells:,} dots are drawn")
        panels = [self.factors[axis] for axis in table.arrangement.panels]
        return in_panels(whole, [*below, *layers], panels)

    @cached_property
    def data(self) -> pd.DataFrame:
        """The rows of the table, with the chart's fields."""
        table = self.table
        found = table.arrangement
        rows = table.rows.reset_index(drop=True)
        cells = rows["cell"].to_numpy()
        entries = rows["entry"].to_numpy()
        columns: dict[str, Any] = {"label": np.array(found.layout.labels, dtype=object)[cells]}
        columns["label"][rows["is_pooled"]] = ""
        for axis in table.factors:
            codes = found.layout.codes[cells, axis]
            for name, own in view_parts.columns_of(found.layout.factors[axis], axis).items():
                if name[0] != "p" or axis in found.panels:
                    columns[name] = np.array(own, dtype=None if name[0] == "c" else object)[codes]
        if found.color is not None and len(found.colors) > 1:
            columns[JOINED] = np.array(texts_of(found.color), object)[found.color_codes[cells]]
        colours = np.where(rows["is_neutral"], found.color_codes.max(), found.color_codes[cells])
        columns[CURVE] = colours * len(table.entries) + entries
        columns[ENTRY] = np.array(self.entries, dtype=object)[entries]
        columns["is_theory"] = np.array([entry.is_theory for entry in table.entries])[entries]
        numbers = rows.drop(columns=["cell", "entry", "is_pooled"]).rename(columns=FIELDS)
        data = pd.DataFrame(columns).infer_objects().join(numbers)
        if table.kind != "boxes":  # whiskers are values of runs
            data = self._with_intervals(data, table.y_axis, "low", "high")
        data = self._of_kind(data)
        flags = {name: own for name, own in self._flags_of_lone_values(data).items() if own.any()}
        if "has_own_dot" in flags:
            data["lone"] = data[ENTRY]
        return data.assign(**flags)

    def _flags_of_lone_values(self, data: pd.DataFrame) -> dict[str, pd.Series[bool]]:
        """Return the rows that need a dot or a rule of their own, since no line or band reaches them."""
        if self.table.kind == "courses":
            return {
                "has_own_dot": self._is_alone(data, "mean"),
                "has_no_band": self._is_alone(data, "low"),
            }
        if self.table.kind != "curves" or self._template != "curves":
            return {}
        is_alone = self._is_alone(data, "mean")
        needs_shapes = self._has_only_dashes and bool(is_alone.any())
        return {"has_own_dot": is_alone.where(data["is_theory"], needs_shapes)}

    @property
    def _has_only_dashes(self) -> bool:
        """Whether only the dashes of their lines tell the entries apart."""
        return self.table.arrangement.color is not None and len(self.entries) > 1

    def _is_alone(self, data: pd.DataFrame, field: str) -> pd.Series[bool]:
        """Return whether each row has a value, while its neighbours on its curve have none."""
        has_value = data[field].notna()
        keys = [CURVE, *(f"c{k}" for k in self.table.arrangement.panels)]
        of_curve = has_value.groupby([data[key] for key in keys], sort=False)
        before, after = (of_curve.shift(n, fill_value=False) for n in (1, -1))
        return has_value & ~(before | after)

    def _lone_values(self) -> list[Spec]:
        """Return the dots of values that no line reaches. Shapes stand in for the dashes of entries."""
        table = self.table
        x = _time(table) if table.kind == "courses" else self.x["x"]
        dots: Spec = {"x": x, "y": number_encoding("mean", table.y_axis)}
        transform = [{"filter": "datum.has_own_dot"}]
        if self._has_only_dashes:
            key = DOTS | {"values": self.entries}
            # With the same field or order as the dashes, the two keys would be merged.
            scale = {"domain": self.entries[::-1], "range": shapes(len(self.entries))[::-1]}
            dots["shape"] = self.by_entry([], key) | {"field": "lone", "scale": scale}
        mark = {"type": "point", "filled": True, "size": 45, "opacity": 1}
        dots["tooltip"] = [*self.tooltip, *value_tooltip("")]
        return [
            layer(mark, *transform, IS_COLOURED, color=self.styles["color"], **dots),
            layer(mark, *transform, IS_NEUTRAL, color={"value": GREY}, **dots),
        ]

    def _with_intervals(self, data: pd.DataFrame, axis: Axis, *ends: str) -> pd.DataFrame:
        if not self.table.shows_intervals:
            return data.assign(**dict.fromkeys(ends, math.nan))
        return data.assign(**{end: data[end].clip(axis.least, axis.most) for end in ends})

    def _of_kind(self, data: pd.DataFrame) -> pd.DataFrame:
        table = self.table
        if STEP in data:
            data[STEP] = data.pop("place")
        if table.kind in ("bars", "areas"):
            data["share"] = data["mean"]
        if "lost" in data:  # the control of a ratio may be what is missing
            data["lost"] = data["lost"].where(data["mean"].notna(), data["lost"].clip(lower=1))
        if "q3" in data and table.kind == "courses":
            return self._with_intervals(data, table.y_axis, "q1", "q3")
        if table.kind == "curves" and "runs" not in data:
            return data.assign(runs=pd.Series([list[float]()] * len(data), dtype=object))
        if table.kind == "ecdf":
            return data.rename(columns={"mean": "value"})
        if table.kind == "boxes":
            return data.rename(columns={"mean": "median"})
        if table.kind == "pairs" and table.x_axis is not None:
            data = self._with_intervals(data, table.x_axis, "x_low", "x_high")
            return data.dropna(subset=["x", "mean"])
        return self._some_dots(data) if table.kind == "scatter" else data

    def _some_dots(self, data: pd.DataFrame) -> pd.DataFrame:
        found = self.table.arrangement
        assert found.x is not None
        factor = found.layout.factors[found.x]
        if not has_axis(factor):
            data["trend_x"] = [printable(factor.text(value)) for value in data["trend_x"]]
        is_drawn = is_dot_drawn(len(found.layout.labels), self.max_dots)
        data["is_drawn"] = is_drawn[self.table.rows["cell"]]
        data["is_trend"] = ~data.duplicated([ENTRY, "trend_x", *(f"c{k}" for k in found.panels)])
        return data[data["is_drawn"] | data["is_trend"] | (data["lost"] > 0)]

    @cached_property
    def entries(self) -> list[str]:
        """The words for each entry."""
        return [printable(entry.words) for entry in self.table.entries]

    @cached_property
    def factors(self) -> dict[int, Spec]:
        """The encodings of the factors that have a role."""
        found = self.table.arrangement
        return {
            k: factor_parts(
                found.layout.factors[k],
                k,
                is_grid=found.layout.is_grid,
                axis=self.table.x_axis if k == found.x else None,
                room=self.room,
            )
            for k in found.shown
        }

    @cached_property
    def styles(self) -> Spec:
        """`color`, `dash`, `shape` and `offset`, whose keys list only what is drawn."""
        styles = self._all_styles()
        return styles | {name: self.with_key(styles[name]) for name in ("color", "dash", "shape")}

    def with_key(self, encoding: Spec) -> Spec:
        """Return an encoding whose key leaves out the values without marks. The others keep their styles."""
        every = encoding.get("scale", {}).get("domain")
        if not every or not encoding.get("legend"):
            return encoding
        data = self.data
        field = encoding["field"]
        rows = self.table.rows.iloc[data.index]
        has_mark = rows["value"] > 0 if "top" in rows else rows["value"].notna()
        is_coloured = field == ENTRY or ~rows["is_neutral"].to_numpy()
        drawn = set(data[field][has_mark.to_numpy() & is_coloured].unique())
        if drawn >= set(every):
            return encoding
        values = [value for value in every if value in drawn]
        return encoding | {"legend": encoding["legend"] | {"values": values} if values else None}

    def _all_styles(self) -> Spec:
        """Several entries take whichever styles no factor has."""
        found = self.table.arrangement
        styles: Spec = self.colours or NO_COLOUR
        if self.colours is None and len(found.colors) == 1:
            styles = self.factors[found.colors[0]]
        elif self.colours is None and found.color is not None:
            styles = named_colours(texts_of(found.color), JOINED, in_words(found.color.name))
        n_entries = len(self.entries)
        if n_entries == 1:
            return styles | {"shape": ONE_SHAPE}
        styles = styles | {
            "dash": self.by_entry(dashes(n_entries)),
            "shape": self.by_entry(shapes(n_entries), DOTS),
            "offset": {"field": CURVE, "type": "ordinal", "scale": view_parts.BESIDE},
        }
        if found.color is None:
            colours = iter(palette(n_entries))
            own = [GREY if entry.is_theory else next(colours) for entry in self.table.entries]
            has_lines = self.table.kind in ("courses", "ecdf") or self._template == "curves"
            return styles | {"color": self.by_entry(own, LEGEND if has_lines else DOTS)}
        return styles

    def by_entry(self, styles: Sequence[object], legend: Spec = LEGEND) -> Spec:
        """Return an encoding that gives each entry one of some styles."""
        scale = {"domain": self.entries, "range": list(styles)}
        return {"field": ENTRY, "type": "nominal", "title": None, "legend": legend, "scale": scale}

    @property
    def tooltip(self) -> list[Spec]:
        """The lines of a tooltip that name a mark."""
        layout = self.table.arrangement.layout
        lines = [in_tooltip(f"t{k}", layout.factors[k].name) for k in sorted(self.table.factors)]
        return [*lines, in_tooltip(ENTRY, "of")] if len(self.entries) > 1 else lines

    @property
    def x(self) -> Spec:
        """The encodings of the factor on the horizontal axis."""
        assert self.table.arrangement.x is not None
        return self.factors[self.table.arrangement.x]

    @property
    def _template(self) -> str:
        kind = self.table.kind
        return str(self.x["curves"]) if kind == "curves" else kind

    def _from_template(self) -> Spec:
        """Fill the template of the table's kind. `explorer.js` does the same in a browser."""
        table = self.table
        x = self.x
        styles = self.styles
        is_labelled = x["is_small"] and styles["is_small"] and not table.arrangement.panels
        is_single = len(self.entries) == 1
        parts = {
            **{name: x[name] for name in ("x", "bin", "across", "cell_width")},
            **{name: styles.get(name) for name in ("color", "dash", "shape", "offset", "down", "cell_height")},
            **value_parts(table.y_axis, table.rows["value"].tolist(), shows_groups=table.shows_groups),
            "tooltip": [*self.tooltip, *value_tooltip(table.entries[0].name if is_single else "")],
            "trend_dash": NO_COLOUR["dash"] if is_single else styles["dash"],
            "is_labelled": "isValid(datum.mean)" if is_labelled else "false",
        }  # fmt: skip
        template = view_parts.TEMPLATES[self._template]
        if table.rows["is_neutral"].any():
            neutral = view_parts.NEUTRAL_LAYERS[self._template]
            template = template | {"layer": [*template["layer"], neutral]}
        found: Spec = filled(template, parts)
        return found


def value_parts(axis: Axis, values: Sequence[float], *, shows_groups: bool) -> Spec:
    """Return the parts of a template that depend on the values that it shows."""
    return view_parts.axis_parts(axis) | {
        "format": number_format(values),
        "runs_opacity": 0.8 if shows_groups else 0.4,
        "mean_opacity": 0.35 if shows_groups else 1,
    }


def value_tooltip(name: str) -> list[Spec]:
    """Return the lines of a tooltip that have a mean."""
    return [number_in_tooltip("mean", f"mean {name}".strip()), in_tooltip("n", "number of runs")]


def is_dot_drawn(n_cells: int, most: int) -> np.typing.NDArray[np.bool_]:
    """Return which dots of a sample are drawn. They are chosen at random, and the same each time."""
    return np.random.default_rng(0).permutation(n_cells) < most


def _time(table: FigureTable) -> Spec:
    assert table.x_axis is not None
    x = number_encoding(STEP, table.x_axis, padding=0)
    return x | {"axis": x["axis"] | {"grid": False}}


def _courses(placed: Placement) -> list[Spec]:
    table = placed.table
    x = _time(table)
    y = number_encoding("mean", table.y_axis)
    colour = placed.styles["color"]
    each = {"x": x, "detail": {"field": CURVE, "type": "nominal"}}
    line: Spec = {"interpolate": "step-after"} if table.clock else {}
    layers = []
    if table.shows_intervals:
        n_curves = placed.data[CURVE].nunique()
        opacity = min(0.18, 0.6 / n_curves)
        ends = [("low", "high"), ("q1", "q3")] if "q3" in table.rows else [("low", "high")]
        for low, high in ends:
            band = {"y": y | {"field": low}, "y2": {"field": high}, "color": colour}
            mark = line | {"type": "area", "opacity": opacity}
            layers.append(layer(mark, {"filter": "!datum.is_theory"}, **each, **band))
            if "has_no_band" in placed.data:
                rule = {"type": "rule", "opacity": 0.4}
                layers.append(layer(rule, {"filter": "datum.has_no_band"}, x=x, **band))
    curves = each | {"y": y, "strokeDash": placed.styles["dash"]}
    layers.append(layer(line | {"type": "line"}, IS_COLOURED, color=colour, **curves))
    if table.rows["is_neutral"].any():
        layers.append(layer({"type": "line"}, IS_NEUTRAL, color={"value": GREY}, **curves))
    return layers


def _stack(placed: Placement) -> Spec:
    y = {"field": "bottom", "type": "quantitative", "title": "share", "scale": {"domain": [0, 1]}}
    n_rest = sum(entry.is_rest for entry in placed.table.entries)  # these come last
    colours = [*palette(len(placed.entries) - n_rest), *REST[:n_rest]]
    colour = placed.with_key(placed.by_entry(colours, SQUARES))
    return {"y": y, "y2": {"field": "top"}, "color": colour}


def _areas(placed: Placement) -> list[Spec]:
    line = {"interpolate": "step-after"} if placed.table.clock else {}
    return [layer({"type": "area", **line}, x=_time(placed.table), **_stack(placed))]


def _bars(placed: Placement) -> list[Spec]:
    x = placed.x["across"]
    tooltip = [*placed.tooltip, number_in_tooltip("share", "share")]
    lost = filled(view_parts.LOST_AT_FOOT, {"x": x, "tooltip": placed.tooltip})
    return [layer({"type": "bar"}, x=x, tooltip=tooltip, **_stack(placed)), lost]


def _boxes(placed: Placement) -> list[Spec]:
    found = placed.table.arrangement
    assert found.x is not None
    y = number_encoding("q1", placed.table.y_axis)
    place = {"x": placed.x["across"], "xOffset": placed.styles["offset"]}
    own = place | {"color": placed.styles["color"]}
    numbers = [number_in_tooltip(name, name) for name in ("low", "q1", "median", "q3", "high")]
    n_boxes = len(found.layout.factors[found.x].levels) * (found.color_codes.max() + 1)
    width = min(MAX_BOX_WIDTH, 0.55 * view_parts.SIZES[len(found.panels)][0] / int(n_boxes))
    whisker = {"type": "rule", "strokeWidth": 1}
    # A thick rule is centred on its place like the whisker, which a bar beside others is not.
    box = {"type": "rule", "strokeWidth": width, "opacity": 0.85}
    median = {"type": "point", "filled": True, "size": 36, "opacity": 1}
    median |= {"fill": PAPER, "stroke": BLACK, "strokeWidth": 1}
    return [
        layer(whisker, IS_MARK, y=y | {"field": "low"}, y2={"field": "high"}, **own),
        layer(box, IS_MARK, y=y, y2={"field": "q3"}, tooltip=[*placed.tooltip, *numbers], **own),
        layer(median, IS_MARK, y=y | {"field": "median"}, **place),
        layer({"type": "circle", "size": 16}, IS_RUN, y=y | {"field": "run"}, **own),
    ]


def _ecdf(placed: Placement) -> list[Spec]:
    table = placed.table
    assert table.x_axis is not None
    curves = layer(
        {"type": "line", "interpolate": "step-after"},
        x=number_encoding("value", table.x_axis),
        y={"field": "share", "type": "quantitative", "title": table.y_axis.title},
        order={"field": "share"},
        detail={"field": CURVE, "type": "nominal"},
        color=placed.styles["color"],
        strokeDash=placed.styles["dash"],
        tooltip=[*placed.tooltip, *(number_in_tooltip(n, n) for n in ("value", "share"))],
    )
    return [curves]


def _pairs(placed: Placement) -> list[Spec]:
    table = placed.table
    assert table.x_axis is not None
    x = number_encoding("x", table.x_axis)
    y = number_encoding("mean", table.y_axis)
    colour = placed.styles["color"]
    layers = []
    if table.shows_intervals:
        rule = {"type": "rule", "strokeWidth": 1, "opacity": 0.5}
        layers.append(layer(rule, x=x, y=y | {"field": "low"}, y2={"field": "high"}, color=colour))
        ends = {"x": x | {"field": "x_low"}, "x2": {"field": "x_high"}}
        layers.append(layer(rule, y=y, color=colour, **ends))
    if "place" in table.rows:
        line = {"order": {"field": "place"}, "detail": {"field": CURVE, "type": "nominal"}}
        dash = placed.styles["dash"]
        layers.append(layer({"type": "line"}, x=x, y=y, color=colour, strokeDash=dash, **line))
    numbers = [number_in_tooltip("x", table.x_axis.name), number_in_tooltip("mean", "mean")]
    tooltip = [in_tooltip("label", "point"), *numbers]
    dots = {"type": "point", "size": 12, "strokeWidth": 4, "opacity": 1}
    shape = placed.styles["shape"]
    return [*layers, layer(dots, x=x, y=y, color=colour, shape=shape, tooltip=tooltip)]


LAYERS: dict[str, Callable[[Placement], list[Spec]]] = {
    "courses": _courses,
    "areas": _areas,
    "bars": _bars,
    "boxes": _boxes,
    "ecdf": _ecdf,
    "pairs": _pairs,
}
"""The layers of each kind that has no template."""
