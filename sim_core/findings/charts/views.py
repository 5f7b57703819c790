"""Charts of a metric over the factors that the reader chooses, for files, Python and the report.

The report lets its reader choose any metric and any axes, without a server. A finished chart for
each choice would make the page far too large, since their number grows with the fourth power of the
number of factors. So a chart is put together from parts:

- a template for each kind of chart (`view_parts.TEMPLATES`), with gaps such as `$x` and `$color`,
- the encodings of each factor, for every role that it can have (`view_parts.factor_parts`),
- the titles, axis and columns of each metric (`Views.parts_of`).

A `View` says which factor has which role, and `Views.specification` fills the gaps accordingly. For
example, `View("wait", "curves", x=0, color=1)` draws `wait` over the first factor, with a line for
each value of the second. Vega-Lite averages over any other factors, but only among lines that have the
same values of the first. Other lines are drawn apart, and the lines of other factors not at all.

`Views.for_page` gives all parts to the report, where `explorer.js` fills the gaps in the same way.
If you change `specification`, change that script too. A browser test checks that both join the parts
alike.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from functools import cached_property
from types import MappingProxyType
from typing import Any, NamedTuple

import altair as alt
import numpy as np
import pandas as pd

from quorumlab.sim_core.analysis.comparison.formatting import number_format, plain
from quorumlab.sim_core.analysis.comparison.sweeps.effect import MAX_CURVES, Sweep
from quorumlab.sim_core.analysis.comparison.sweeps.layout import Layout
from quorumlab.sim_core.analysis.comparison.sweeps.lines import Codes, balanced_groups, varying_axes
from quorumlab.sim_core.analysis.comparison.sweeps.scattered import bins_of
from quorumlab.sim_core.analysis.comparison.sweeps.surface import spans_powers_of_ten
from quorumlab.sim_core.analysis.per_draw import per_draw
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of, metric_names
from quorumlab.sim_core.findings.charts import view_parts
from quorumlab.sim_core.findings.charts.assembly import as_chart, filled, in_panels, layered
from quorumlab.sim_core.findings.charts.points import values_of
from quorumlab.sim_core.findings.charts.theme import (
    CONFIG,
    DASHES,
    PALETTE,
    full_title,
    mean_table,
    metric_label,
)
from quorumlab.sim_core.findings.charts.view_parts import Spec, factor_parts, in_tooltip, texts_of
from quorumlab.sim_core.text.escaping import for_json, printable

MAX_PANELS = 16
MAX_SCATTERS = 9
MAX_DOTS = 2_000
"""Single runs or points in one chart."""
MAX_VALUES = 400_000
"""The most numbers that the report's page holds for these charts."""
OF_METRIC = ("axis", "scale", "ticks", "shades", "format", "runs_opacity", "mean_opacity")
ENTRY = "entry"
"""The field that tells several metrics on one axis apart."""
CROWDED = 0.02
"""An axis is logarithmic if most means would lie within this share of a linear one."""
WIDEST = 3.0
"""Intervals are left out if one is this many times as wide as the range of all runs, as with two runs."""
NOTES = {
    "curves": "mean with 95 % interval",
    "map": "means",
    "scatter": "dots: points; line: mean",
}


class View(NamedTuple):
    """What a chart shows. Factors are given by their places."""

    metric: str
    kind: str
    """One of the `TEMPLATES`."""
    x: int
    color: int | None = None
    """In a heat map, the factor of the rows."""
    panels: tuple[int, ...] = ()


class Views:
    """Makes the charts of points over their factors."""

    def __init__(self, layout: Layout, runs: Sequence[RunRecord], sweep: Sweep | None) -> None:
        """With a `sweep`, its findings decide on the usual metric and axes."""
        self.layout = layout
        self._sweep = sweep
        self._runs = per_draw(runs)
        every = (sweep.lead, *sweep.responses, *sweep.further) if sweep else ()
        self._responses = {each.metric: each for each in every}
        self.metrics = list(self._responses) or meanings_of(runs).told(metric_names(runs))
        self.factors = [
            factor_parts(f, k, is_grid=layout.is_grid)
            | {"partners": self.partners_of(k), "averaged": self.averaged_with(k)}
            for k, f in enumerate(layout.factors)
        ]
        self._metrics: dict[str, Spec] = {}

    def partners_of(self, axis: int) -> list[int]:
        """Return the other factors that vary among the lines of a factor."""
        blocks = self.layout.blocks[axis] if self.layout.is_grid else []
        codes = self.layout.codes[np.concatenate(blocks)] if blocks else self.layout.codes
        return [other for other in varying_axes(codes) if other != axis]

    def averaged_with(self, axis: int) -> list[int]:
        """Return the other factors that a curve over a factor averages, unless they have a role."""
        codes = self.layout.codes
        groups = self._balanced_groups(axis) if self.layout.is_grid else []
        return sorted({k for cells in groups for k in varying_axes(codes[cells])} - {axis})

    def _balanced_groups(self, axis: int) -> list[Codes]:
        are_numbers = [factor.is_number for factor in self.layout.factors]
        return balanced_groups(self.layout.codes, axis, are_numbers)

    def usual(self, metric: str, axes: Sequence[int] = ()) -> View:
        """Return the view that shows a metric best. `axes` are the factors, the strongest first."""
        x, *others = axes or self.axes_of(metric)
        if not self.layout.is_grid:
            return View(metric, "scatter", x)
        others = [axis for axis in others if axis in self.factors[x]["partners"]]
        sizes = [len(factor.levels) for factor in self.layout.factors]
        panels = list[int]()
        for axis in (axis for axis in others[1:] if self.factors[axis]["panel"]):
            if len(panels) < 2 and math.prod(sizes[k] for k in (*panels, axis)) <= MAX_PANELS:
                panels.append(axis)
        has_map = (
            len(sizes) == 2 or self.layout.is_complete
        )  # or a cell would be an unbalanced mean
        kind = "map" if has_map and others and sizes[others[0]] > MAX_CURVES else "curves"
        return View(metric, kind, x, next(iter(others), None), tuple(panels))

    def best_chart(self, metric: str) -> alt.TopLevelMixin:
        """Return the chart that shows a metric best."""
        is_one = self.layout.is_grid and self.layout.has_all_lines(self.axes_of(metric)[0])
        return self.chart(self.usual(metric)) if is_one else self.each_factor(metric)

    def chart(self, view: View) -> alt.TopLevelMixin:
        """Return a view as an Altair chart."""
        return as_chart(self.specification(view), self.table(view.metric))

    def with_entries(
        self, view: View, names: Mapping[str, str], theories: Collection[str] = ()
    ) -> tuple[pd.DataFrame, Spec]:
        """Return the data of several metrics on one axis, and the `changes` that tell them apart.

        `names` has the words for each metric. The `theories` among them get a line without dots.
        """
        words = list(map(printable, names.values()))
        tables = [
            self.table(metric).assign(**{ENTRY: own}).assign(is_theory=metric in theories)
            for metric, own in zip(names, words, strict=True)
        ]
        key = {"field": ENTRY, "type": "nominal", "title": None, "legend": view_parts.LEGEND}
        changes: Spec = {
            "keys": [ENTRY],
            "scale": view_parts.LINEAR,
            "ticks": {},
            "mean_opacity": 1,
            "dash": key | {"scale": {"domain": words, "range": list(DASHES)}},
        }
        if view.color is None:
            changes["color"] = key | {"scale": {"domain": words, "range": list(PALETTE)}}
            changes["offset"] = {"field": ENTRY, "type": "nominal", "scale": {"domain": words}}
        table = pd.concat(tables, ignore_index=True)
        table.loc[table["is_theory"], ["low", "high"]] = None  # a formula has no uncertainty
        table["runs"] = table["runs"].str[:0]  # the dots of several entries would hide their lines
        return table, changes

    def each_factor(self, metric: str) -> alt.TopLevelMixin:
        """Return a panel for each of the strongest factors: its curves, or else a dot for each point."""
        if not self.layout.is_grid or self.layout.is_complete:
            return self._scatters(metric)
        axes = self.axes_of(metric)
        colours = sorted(axes, key=lambda k: self.layout.factors[k].is_number)  # choices first
        views = [
            self.usual(metric, [k, *(other for other in colours if other != k)])
            for k in axes
            if self.layout.blocks[k]
        ]
        specs = [
            self.specification(view._replace(kind="curves", panels=()))
            for view in views[:MAX_SCATTERS]
        ]
        notes = [spec.pop("title")["subtitle"][0].rpartition("; runs per")[0] for spec in specs]
        parts = self.parts_of(metric)
        if len(set(notes)) > 1:
            for spec, note in zip(specs, notes, strict=True):
                spec["title"] = {"text": note, "fontSize": 11, "fontWeight": "normal", "limit": 300}
            notes = ["points that differ in one factor"]
        title = {"text": parts["map_title"], "subtitle": [f"{notes[0]}; {parts['size']}"]}
        panels = [layered(spec | {"width": 220, "height": 180}) for spec in specs]
        scales = {"y": "shared", "color": "independent", "strokeDash": "independent"}
        return alt.ConcatChart(
            data=self.table(metric),
            concat=panels,
            columns=3,
            title=title,
            resolve={"scale": scales},
        )

    def _scatters(self, metric: str) -> alt.TopLevelMixin:
        """Return a panel for each of the strongest factors, with a dot for each point."""
        axes = self.axes_of(metric)[:MAX_SCATTERS]
        shown = self._responses[metric].shown if metric in self._responses else []
        partners = {}  # the strongest interaction colours the panel of its weaker factor
        for pair in [effect.factors for effect in shown if len(effect.factors) == 2][:1]:
            stronger, weaker = sorted(map(self.layout.axis, pair), key=self.axes_of(metric).index)
            partners[weaker] = stronger
        specs = [self.specification(View(metric, "scatter", k, partners.get(k))) for k in axes]
        title, *_ = (spec.pop("title") for spec in specs)
        most = MAX_DOTS // len(axes)
        if len(self.layout.labels) > most:
            title["subtitle"].append(f"{most:,} of the {len(self.layout.labels):,} dots are drawn")
        panels = [layered(spec | {"width": 200, "height": 180}) for spec in specs]
        return alt.ConcatChart(data=self.table(metric, most), concat=panels, columns=3, title=title)

    def specification(self, view: View, changes: Mapping[str, Any] = MappingProxyType({})) -> Spec:
        """Put the parts of a view together, without data. `explorer.js` does the same in a browser.

        `changes` replace some parts of the template, and their `keys` are added.
        """
        metric = self.parts_of(view.metric)
        x = self.factors[view.x]
        panels = [self.factors[k] for k in view.panels]
        colour: Spec = view_parts.NO_COLOUR if view.color is None else self.factors[view.color]
        used = [f for k, f in enumerate(self.factors) if k in (view.x, view.color, *view.panels)]
        used = self.factors if view.kind == "scatter" else used
        is_labelled = x["is_small"] and colour["is_small"] and not panels
        parts = {
            **{name: x[name] for name in ("x", "bin", "effect", "across", "group", "is_on_line")},
            "cell_width": x["cell_width"],
            **{n: colour.get(n) for n in ("color", "dash", "down", "offset", "cell_height")},
            **{name: metric[name] for name in OF_METRIC},
            "tooltip": [*(factor["tooltip"] for factor in used), *metric["tooltip"]],
            "is_labelled": "isValid(datum.mean)" if is_labelled else "false",
            **changes,
            "keys": [*(key for factor in used for key in factor["keys"]), *changes.get("keys", ())],
        }
        if view.kind == "curves":
            parts["keys"].append(x["group"])
        note = metric["notes"][view.kind]
        if ENTRY in parts["keys"]:
            note = note.partition("; small dots")[0]
        hidden = [k for k in x["partners"] if self.factors[k] not in used]
        averaged = [k for k in hidden if k in x["averaged"] or view.kind == "map"]
        apart = [k for k in hidden if k not in averaged]
        if averaged:
            note = f"mean over {', '.join(self.factors[k]['name'] for k in averaged)}"
        if apart:
            note += (
                f"; a separate curve for each {', '.join(self.factors[k]['name'] for k in apart)}"
            )
        kind = x["curves"] if view.kind == "curves" else view.kind
        template = filled(view_parts.TEMPLATES[kind], parts)
        layers = template.pop("layer")
        whole: Spec = template | {
            "title": {"text": metric["title"], "subtitle": [f"{note}; {metric['size']}"]}
        }
        if view.kind == "map":
            whole["title"]["text"] = metric["map_title"]
        return in_panels(whole, layers, panels)

    def for_page(self) -> Spec | None:
        """Return all that a page needs to draw any view; None if the points are too many."""
        n_cells = len(self.cells["label"])
        n_columns = 5 if self.layout.is_grid else 5 + len(self.factors)
        room = (MAX_VALUES - n_cells * len(self.cells)) // (n_columns * n_cells + MAX_DOTS)
        if room < 1:
            return None
        return {
            "config": CONFIG,
            "templates": view_parts.TEMPLATES,
            "sizes": view_parts.SIZES,
            "no_colour": view_parts.NO_COLOUR,
            "is_grid": self.layout.is_grid,
            "has_map": self.layout.is_grid and (len(self.factors) == 2 or self.layout.is_complete),
            "factors": self.factors,
            "cells": self._columns(MAX_DOTS),
            "metrics": [
                self.parts_of(m) | {"usual": self.usual(m)._asdict()} for m in self.metrics[:room]
            ],
        }

    def varies(self, metric: str) -> bool:
        """Return whether the means of a metric differ."""
        return len(set(self.parts_of(metric)["columns"]["mean"]) - {None}) > 1

    def axes_of(self, metric: str) -> list[int]:
        """Return the factors, the strongest first."""
        if self._sweep is not None and metric in self._responses:
            return self._sweep.axes(self._responses[metric])
        factors = self.layout.factors
        return sorted(
            range(len(factors)), key=lambda k: (not factors[k].is_number, -len(factors[k].levels))
        )

    def table(self, metric: str, n_dots: int = MAX_DOTS) -> pd.DataFrame:
        """Return the data of a metric's charts: a row for each cell."""
        return pd.DataFrame(self._columns(n_dots) | self.parts_of(metric)["columns"])

    def _columns(self, n_dots: int) -> dict[str, list[Any]]:
        is_drawn = np.random.default_rng(0).permutation(len(self.cells["label"])) < n_dots
        return self.cells | {"is_drawn": is_drawn.tolist()}

    @cached_property
    def cells(self) -> dict[str, list[Any]]:
        """The columns of the factors."""
        layout = self.layout
        columns: dict[str, list[Any]] = {"label": list(layout.labels)}
        for k, (factor, codes) in enumerate(zip(layout.factors, layout.codes.T, strict=True)):
            columns[f"g{k}"] = self._groups(k)
            texts = texts_of(factor)
            values = [*map(float, factor.levels)] if view_parts.has_axis(factor) else texts
            bins = codes if layout.is_grid else bins_of(factor, codes)
            middles = pd.Series(codes).groupby(bins).transform("median").astype(int)
            columns[f"c{k}"] = codes.tolist()
            columns[f"t{k}"] = [texts[code] for code in codes]
            title = view_parts.title_of(factor)
            has_panels = bool(self.factors[k]["panel"])
            columns[f"p{k}"] = [f"{title} {texts[c]}" if has_panels else "" for c in codes]
            columns[f"f{k}"], columns[f"b{k}"] = (
                [values[c] for c in own] for own in (codes, middles)
            )
        return columns

    def _groups(self, axis: int) -> list[int | None]:
        """Return the curve of each cell over a factor, or None for a cell on the lines of other factors.

        A cell on no line at all is a dot by itself. So is every cell if the factor has no lines.
        """
        layout = self.layout
        if not layout.is_grid:
            return [0] * len(layout.labels)
        numbers = np.full(len(layout.labels), -1)
        for number, cells in enumerate(self._balanced_groups(axis)):
            numbers[cells] = number
        groups = numbers.tolist()
        alone = set(layout.cells_on_no_line if layout.blocks[axis] else range(len(groups)))
        return [g if g >= 0 else -1 - n if n in alone else None for n, g in enumerate(groups)]

    def parts_of(self, name: str) -> Spec:
        """Return what a chart needs of a metric: its titles, its axis and its columns."""
        if name not in self._metrics:
            self._metrics[name] = self._metric_parts(name)
        return self._metrics[name]

    def _metric_parts(self, name: str) -> Spec:
        labels = self.cells["label"]
        meanings = meanings_of(self._runs)
        label = metric_label(name, meanings.of(name))
        outcome = meanings.outcome(name)
        values = values_of([run for run in self._runs if run.state == "finished"], name)
        table = mean_table(values, label, ["label"]).set_index("label").reindex(labels)
        lost = Counter(run.label for run in self._runs if run.state != "finished")
        lost.update(values.loc[values["value"].isna(), "label"])
        sizes = table["n"].fillna(0).astype(int)
        notes = NOTES | {"panel": ""}
        dots = {}
        is_split = name in self._responses and self._responses[name].groups is not None
        if is_split or sizes.max() < 2:
            table = table.assign(low=np.nan, high=np.nan)
            notes["curves"] = "line: mean"
        width = (table["high"] - table["low"]).dropna()
        span = table["mean"].max() - table["mean"].min()
        # Bands as wide as this would hide the curves.
        if len(self.factors) > 1 and len(width) and width.median() > span / 2:
            table = table.assign(low=np.nan, high=np.nan)
            notes["curves"] = f"means, whose 95 % intervals are about ± {plain(width.median() / 2)}"
            notes["panel"] = f"no bands: intervals are about ± {plain(width.median() / 2)}"
        elif len(width) and width.max() > WIDEST * (values["value"].max() - values["value"].min()):
            table = table.assign(low=np.nan, high=np.nan)
            notes["curves"] = "means, of too few runs for useful intervals"
            notes["panel"] = "means, of too few runs for useful intervals"
        if (is_split or len(self.factors) == 1) and sizes.max() > 1 and len(labels) <= MAX_DOTS:
            some = values.dropna().groupby("label").head(MAX_DOTS // len(labels))
            dots = some.groupby("label")["value"].agg(list).to_dict()
            notes["curves"] += "; small dots: runs"
        is_log = self._is_logarithmic(values, table["mean"])
        if is_log:  # an interval may reach 0, which such an axis does not have
            table = table.assign(low=table["low"].clip(lower=values["value"].min()))
        columns = {key: for_json(table[key].tolist()) for key in ("mean", "low", "high")}
        columns |= {
            "n": sizes.tolist(),
            "lost": [lost[x] for x in labels],
            "runs": [dots.get(x, []) for x in labels],
        }
        if not self.layout.is_grid:
            columns |= self._effects(name, columns["mean"])
        size = " to ".join(map(str, sorted({min(sizes[sizes > 0], default=0), sizes.max()})))
        if any(columns["lost"]):
            size += "; ×: values are missing"
        return {
            "name": printable(name),
            "title": label.title,
            "axis": label.axis + view_parts.LOG_SCALE if is_log else label.axis,
            # A heat map has no axis that could say which outcome of its metric it shows.
            "map_title": full_title(name, meanings) if outcome and outcome.detail else label.title,
            "scale": view_parts.LOGARITHMS if is_log else view_parts.LINEAR,
            "shades": {"scheme": "viridis"},
            "ticks": _ticks(table["mean"], is_log=is_log),
            "format": number_format(table["mean"].tolist()),
            "runs_opacity": 0.8 if is_split else 0.4,
            "mean_opacity": 0.35 if is_split else 1,
            "notes": notes,
            "size": f"runs per point: {size}",
            "tooltip": [
                in_tooltip("mean", f"mean {name}", type="quantitative", format=",.6~g"),
                in_tooltip("n", "number of runs"),
            ],
            "columns": columns,
        }

    def _is_logarithmic(self, values: pd.DataFrame, means: pd.Series[float]) -> bool:
        if not (self.layout.is_grid and means.median() < CROWDED * means.max()):
            return False
        samples = [own.to_numpy() for _, own in values.dropna().groupby("label")["value"]]
        return spans_powers_of_ten(np.array(means.dropna(), dtype=np.float64), samples)

    def _effects(self, metric: str, means: list[float | None]) -> dict[str, list[Any]]:
        """Return the columns `e{k}`. Without a regression, they are the points' own means."""
        columns = {f"e{k}": means for k in range(len(self.factors))}
        for effect in self._responses[metric].effects if metric in self._responses else ():
            k = self.layout.axis(effect.factors[0])
            if effect.means and view_parts.has_axis(self.layout.factors[k]):
                levels, values = np.array(effect.means, dtype=np.float64).T
                line = np.interp(self.cells[f"b{k}"], levels, values).tolist()
                columns[f"e{k}"] = [
                    None if m is None else x for m, x in zip(means, line, strict=True)
                ]
        return columns


def _ticks(means: pd.Series[float], *, is_log: bool) -> Spec:
    """Return the ticks of a metric's axis: powers of ten, or Vega's own choice."""
    if not is_log:
        return {}
    low = math.floor(math.log10(means.min()))
    high = math.ceil(math.log10(means.max()))
    powers = range(low, high + 1, math.ceil((high - low) / 6))
    return {"values": [10.0**power for power in powers], "format": ",~g", "tickCount": 100}
