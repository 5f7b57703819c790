"""The parts of the Vega-Lite charts of a metric over factors. A text such as `$x` stands for another part.

Fields have fixed names, and users' texts are only ever data or titles. For the factor k, `f{k}` is
its value, `t{k}` that as text, `p{k}` the title of its panel, `c{k}` its place among the values, and
`b{k}` the middle of its bin. For scattered points, `e{k}` is the metric's mean in that bin, without
the effects of other factors. `g{k}` numbers the groups of points that a curve over that factor may
average (`lines.balanced_groups`).
"""

from __future__ import annotations

import json
import math
from typing import Any

import numpy as np

from quorumlab.sim_core.analysis.comparison.factors import Factor
from quorumlab.sim_core.findings.charts.theme import BLUE, DASHES, GRID, INK, PALETTE, VERMILLION
from quorumlab.sim_core.text.escaping import printable

Spec = dict[str, Any]
MAX_TICKS = 25
MAX_IN_KEY = 12
MAX_LABELLED = 14
MAX_PANELS = 12
LOGARITHMIC = 30.0
"""An axis can be logarithmic if its values span at least this ratio."""
SHADES = {"name": "viridis", "extent": [0.1, 0.88]}
STEPS = ["#482475", "#453781", "#3e4989", "#365c8d", "#2e6d8e", "#287d8e", "#228c8d", "#1e9c89", "#25ab82", "#3dbc74", "#60ca60", "#9bd93c"]  # fmt: skip
"""The same shades for single values. Vega's own choice leaves out both ends."""
GRADIENT = {"orient": "right", "gradientLength": 140, "tickCount": 4}
LEGEND = {"orient": "right", "symbolLimit": MAX_TICKS, "symbolOpacity": 1}
"""Without our theme, as in Python, the symbols would be as pale as the bands."""
NO_COLOUR = {"color": {"value": BLUE}, "dash": {"value": DASHES[0]}, "offset": {}, "is_small": True}
LOG_SCALE = ", log scale"
LINEAR, LOGARITHMS = (
    {"type": kind, "zero": False, "nice": False, "padding": 12} for kind in ("linear", "log")
)


def _up(field: str) -> Spec:
    return {"field": field, "type": "quantitative", "title": "$axis", "scale": "$scale", "axis": "$ticks"}  # fmt: skip


def _layer(mark: Spec, *transform: Spec, **encoding: Any) -> Spec:
    return {"mark": mark, "transform": list(transform), "encoding": encoding}


_MEANS = {
    "aggregate": [
        *({"op": "mean", "field": name, "as": name} for name in ("mean", "low", "high")),
        *({"op": "sum", "field": name, "as": name} for name in ("n", "lost")),
        {"op": "count", "as": "cells"},
        {"op": "valid", "field": "mean", "as": "known"},
    ],
    "groupby": "$keys",
}
_BALANCED = {"calculate": "datum.known == datum.cells ? datum.mean : null", "as": "mean"}
"""A mean that lacks one of its points is not drawn, since it would differ for that reason alone."""
_ALONG = {"x": "$x", "color": "$color"}
_BESIDE = _ALONG | {"xOffset": "$offset"}
_CELL = {"x": "$across", "y": "$down"}
_ON_LINES = {"filter": "$is_on_line"}
_GROUP = {"field": "$group", "type": "nominal"}
_MEASURED = {"filter": "!datum.is_theory"}
_LOST = {"filter": "datum.lost > 0"}
_CROSS = {"type": "text", "text": "×", "color": VERMILLION, "fontSize": 16, "fontWeight": "bold"}
_AT_FOOT = _CROSS | {"y": "height", "dy": -4, "color": INK}
_ENDS = [{"op": op, "field": "mean", "as": op} for op in ("min", "max")]
_ON_LIGHT = {"test": "datum.mean > 0.45 * datum.min + 0.55 * datum.max", "value": "black"}
TEMPLATES: dict[str, Spec] = {
    "curves": {
        "transform": [_ON_LINES],
        "layer": [
            _layer({"type": "area", "opacity": 0.15}, _MEANS, {"filter": "datum.cells == 1"}, **_ALONG, y=_up("low"), y2={"field": "high"}, detail=_GROUP),
            _layer({"type": "circle", "size": 26, "opacity": "$runs_opacity", "xOffset": {"expr": "((datum.k + 2) % 5 - 2) * 2.5"}}, {"calculate": "sequence(length(datum.runs))", "as": "places"}, {"flatten": ["runs", "places"], "as": ["run", "k"]}, **_ALONG, y=_up("run")),
            _layer({"type": "line", "opacity": "$mean_opacity"}, _MEANS, _BALANCED, **_ALONG, y=_up("mean"), strokeDash="$dash", detail=_GROUP),
            _layer({"type": "circle", "size": 45, "opacity": "$mean_opacity"}, _MEASURED, _MEANS, _BALANCED, **_ALONG, y=_up("mean"), tooltip="$tooltip"),
            _layer(_AT_FOOT, _MEANS, _BALANCED, _LOST, x="$x", tooltip="$tooltip"),
        ],
    },
    # Texts have no order, so no line joins them.
    "dots": {
        "transform": [_ON_LINES],
        "layer": [
            _layer({"type": "circle", "size": 26, "opacity": "$runs_opacity", "xOffset": {"expr": "(datum.k % 5) * 2.5 + 9"}}, {"calculate": "sequence(length(datum.runs))", "as": "places"}, {"flatten": ["runs", "places"], "as": ["run", "k"]}, **_ALONG, y=_up("run")),
            _layer({"type": "rule"}, _MEANS, {"filter": "datum.cells == 1"}, **_BESIDE, y=_up("low"), y2={"field": "high"}),
            _layer({"type": "point", "filled": True, "size": 70, "opacity": "$mean_opacity"}, _MEANS, _BALANCED, **_BESIDE, y=_up("mean"), tooltip="$tooltip"),
            _layer(_AT_FOOT, _MEANS, _BALANCED, _LOST, x="$x", tooltip="$tooltip"),
        ],
    },
    "map": {
        "transform": [_MEANS, _BALANCED, {"joinaggregate": _ENDS}],
        "layer": [
            _layer({"type": "rect", "color": GRID}, _LOST, **_CELL, tooltip="$tooltip"),
            _layer({"type": "rect", "width": "$cell_width", "height": "$cell_height"}, **_CELL, tooltip="$tooltip", fill={"field": "mean", "type": "quantitative", "title": None, "scale": "$shades", "legend": GRADIENT}),
            _layer({"type": "text", "fontSize": 11}, {"filter": "$is_labelled"}, **_CELL, tooltip="$tooltip", text={"field": "mean", "type": "quantitative", "format": "$format"}, color={"condition": _ON_LIGHT, "value": "white"}),
            _layer(_CROSS | {"dx": {"expr": "isValid(datum.mean) ? 15 : 0"}}, _LOST, **_CELL, tooltip="$tooltip"),
        ],
    },
    "scatter": {
        "transform": [],
        "layer": [
            _layer({"type": "point", "size": 9, "strokeWidth": 3, "opacity": 0.65}, {"filter": "datum.is_drawn"}, **_ALONG, y=_up("mean"), tooltip="$tooltip"),
            _layer({"type": "line", "color": INK}, x="$bin", y=_up("$effect") | {"aggregate": "mean"}),
            _layer(_AT_FOOT, _LOST, x="$x", tooltip="$tooltip"),
        ],
    },
}  # fmt: skip
SIZES = [(440, 260), (230, 170), (200, 130)]
"""Width and height of a panel, by the number of factors that make panels."""


def in_tooltip(field: str, title: str, **more: str) -> Spec:
    """Return a line of a tooltip. Vega-Lite puts its title into an expression, and escapes no backslash."""
    return {"field": field, "type": "nominal", "title": printable(title).replace("\\", "⧵"), **more}


def texts_of(factor: Factor) -> list[str]:
    """Return the values of a factor as a chart shows them."""
    return [printable(factor.text(level)) for level in factor.levels]


def title_of(factor: Factor) -> str:
    """Return the name of a factor for an axis or a key, written like those of metrics."""
    return printable(factor.name).replace("_", " ")


def has_axis(factor: Factor) -> bool:
    """Return whether a factor's values can stand at their true distances. Infinity cannot."""
    return factor.is_number and all(map(math.isfinite, factor.levels))


def colours_of(factor: Factor, texts: list[str], field: str) -> Spec:
    """Return colour and line style for some values of a factor, with their key. Numbers get shades."""
    key = {"field": field, "type": "ordinal", "title": title_of(factor)}
    key_at_side = {**key, "legend": LEGEND}
    offset = {"field": field, "type": "ordinal", "scale": {"domain": texts}}
    if factor.is_number:
        shades = [STEPS[round(k)] for k in np.linspace(0, len(STEPS) - 1, len(texts))]
        return NO_COLOUR | {
            "color": key_at_side | {"scale": {"domain": texts, "range": shades}},
            "offset": offset,
        }
    return {
        "offset": offset,
        "color": key_at_side | {"scale": {"domain": texts, "range": list(PALETTE)}},
        "dash": key_at_side | {"scale": {"domain": texts, "range": list(DASHES)}},
    }


def factor_parts(factor: Factor, k: int, *, is_grid: bool) -> Spec:
    """Return the encodings of a factor in each role that it can have."""
    name = printable(factor.name)
    texts = texts_of(factor)
    is_finite = has_axis(factor)
    is_continuous = is_finite and len(texts) > MAX_IN_KEY
    stride = math.ceil(len(texts) / MAX_TICKS)
    is_long = not factor.is_number and sum(map(len, texts)) > 40
    angle = -40 if is_long else 0
    axis = {"ticks": False, "domain": False, "labelAngle": angle, "values": texts[::stride]}
    axis |= {
        "labelOverlap": "parity" if factor.is_number else False,
        "labelSeparation": 5,
        "labelPadding": 5,
        "tickCount": len(texts),
    }
    named: Spec = {"field": f"t{k}", "type": "ordinal", "title": title_of(factor)}
    x = across = named | {"scale": {"domain": texts}, "axis": axis}
    colours = colours_of(factor, texts, f"t{k}")
    if is_finite:
        number = {"field": f"f{k}", "type": "quantitative", "title": title_of(factor)}
        scale = _scale_of(factor)
        ticks = list(factor.levels[::stride])
        labels = f"{json.dumps(texts[::stride])}[indexof({json.dumps(ticks)}, datum.value)]"
        marked = {"values": ticks, "labelExpr": labels, "tickCount": 10 * len(ticks)}
        x = number | {
            "title": title_of(factor) + ("" if scale["type"] == "linear" else LOG_SCALE),
            "scale": scale | {"zero": False, "nice": False, "padding": 14},
            "axis": {
                "grid": False,
                "labelOverlap": "greedy",
                "labelSeparation": 4,
                "labelFlush": False,
            }
            | (marked if is_grid or not is_continuous else {}),
        }
        if is_continuous:
            colours["color"] = number | {"scale": scale | {"scheme": SHADES}, "legend": GRADIENT}
    down = {
        "scale": {"domain": texts, "reverse": factor.is_number},
        "axis": axis | {"labelAngle": 0},
    }
    panel = named | {"field": f"p{k}", "title": None, "sort": {"field": f"c{k}", "op": "min"}}
    return colours | {
        "name": name,
        "keys": [f"{kind}{k}" for kind in "ftpc"],
        "tooltip": in_tooltip(f"t{k}", factor.name),
        "x": x,
        "group": f"g{k}",
        "is_on_line": f"isValid(datum.g{k})",
        "curves": "curves" if factor.is_number else "dots",
        "effect": "mean" if is_grid else f"e{k}",
        "bin": x | {"field": f"b{k}"},
        "across": across if is_grid else None,
        # Cells overlap by about half a pixel, or the background would show between them as lines.
        "cell_width": {"band": 1 + len(texts) / 500},
        "cell_height": {"band": 1 + len(texts) / 300},
        "categories": across,
        "down": named | down if is_grid else None,
        "panel": panel if len(texts) <= MAX_PANELS else None,
        "is_small": len(texts) <= MAX_LABELLED,
    }


def _scale_of(factor: Factor) -> Spec:
    """Return a logarithmic scale if that spreads the values more evenly. It may begin with 0."""
    levels = np.array([level for level in factor.levels if level], dtype=np.float64)
    if levels[0] > 0 and levels[-1] / LOGARITHMIC >= levels[0]:
        even = np.linspace(0, 1, len(levels))
        plain, log = (abs((x - x[0]) / np.ptp(x) - even).mean() for x in (levels, np.log(levels)))
        if log < plain:
            return (
                {"type": "log"}
                if factor.levels[0]
                else {"type": "symlog", "constant": factor.levels[1] / 4}
            )
    return {"type": "linear"}
