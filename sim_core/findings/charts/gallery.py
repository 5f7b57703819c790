"""Select the charts of a report, and draw the time series."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, islice
from typing import Any

import altair as alt
import numpy as np
import pandas as pd
from altair.utils.schemapi import debug_mode

from quorumlab.sim_core.analysis.comparison.comparison import by_p_value
from quorumlab.sim_core.analysis.comparison.factors import PointResult
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.curves import CARRIED, point_curves, series_behind
from quorumlab.sim_core.analysis.frames import StepsOf
from quorumlab.sim_core.analysis.interventions import change_steps
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of, metric_names
from quorumlab.sim_core.analysis.running_sums import Curve
from quorumlab.sim_core.analysis.spans import mean_samples, span_notes
from quorumlab.sim_core.config.experiment import TimeConfig
from quorumlab.sim_core.findings.charts.factors import Line, factor_charts, line_through
from quorumlab.sim_core.findings.charts.points import effects, intervals, standings
from quorumlab.sim_core.findings.charts.theme import (
    GREY,
    MAX_DRAWN,
    Colours,
    Drawing,
    Picture,
    drawing_of,
    heading,
    metric_label,
    series,
    with_intervals,
)
from quorumlab.sim_core.findings.charts.tradeoffs import chances_by_price, plane
from quorumlab.sim_core.findings.charts.uncertainty import (
    band_curves,
    difference_curves,
    shares_of_variance,
    tornado_chart,
    value_of_information,
)
from quorumlab.sim_core.findings.charts.views import Views
from quorumlab.sim_core.metrics.expressions import LENGTH
from quorumlab.sim_core.metrics.meanings import Meanings
from quorumlab.sim_core.system.machine.operating_system import allowed_processors
from quorumlab.sim_core.text.escaping import for_file

MAX_X_VALUES = 300
WIDTH = 400
HEIGHT = 220
MAX_METRICS = 4
MAX_CURVES = 8
INTERVENTION = "intervention"
OVER_STEPS = "Over steps"
LEAD_IN = 5
"""The chart of that name shows at least so many steps before the change."""
STEPS = TimeConfig()
Gallery = dict[str, list[Picture]]
"""Pictures by the title of their section."""
Section = tuple[str, Mapping[str, alt.TopLevelMixin]]
"""A title, and charts by name."""


def render(parts: Iterable[Section]) -> Gallery:
    """Render the sections that have charts."""
    pictures: Gallery = {}
    for title, drawing in drawings(parts):
        pictures.setdefault(title, []).append(drawing.draw())
    return pictures


def main_charts(parts: Iterable[Section]) -> Iterator[Section]:
    """Yield the first chart, which shows the answer, and the time courses.

    The sections after these two are never built.
    """
    is_first = True
    has_courses = False
    for title, charts in parts:
        kept = charts if title == OVER_STEPS else dict(islice(charts.items(), is_first))
        is_first = is_first and not kept
        has_courses = has_courses or title == OVER_STEPS
        yield title, kept
        if has_courses and not is_first:
            return


def drawings(parts: Iterable[Section]) -> Iterator[tuple[str, Drawing]]:
    """Yield each chart of some sections, with the title of its section."""
    with debug_mode(False):  # or Altair checks each part of a chart against its schema
        for title, charts in parts:
            for name, chart in charts.items():
                yield title, drawing_of(for_file(name, charts), chart)


def sections(
    points: Sequence[PointResult],
    records: Sequence[RunRecord],
    report: Report | None,
    steps_of: StepsOf,
    time: TimeConfig,
    views: Views,
) -> Iterator[Section]:
    """Yield the charts of an experiment. The first one shows its answer."""
    finished = [record for record in records if record.state == "finished"]
    meanings = meanings_of(records)
    drawn = [m for m in metric_names(finished) if any(_can_draw(r, m) for r in finished)]
    shown = meanings.told(drawn)
    if not shown:
        return
    sweep = report.sweep if report and report.is_sweep else None
    colours = Colours((point.label for point in points), are_alike=sweep is not None)
    compared = _compared(report) if report else []
    ranked = [metric for metric in compared or shown if metric in drawn]
    of_metrics = [metric for metric in ranked if metric not in meanings.added]
    told = (
        [sweep.lead.metric, *(r.metric for r in sweep.shown if r.has_finding)][:3] if sweep else []
    )

    def choose(names: Sequence[str]) -> list[str]:
        main = meanings.main(names)
        counts = [m for m in main if meanings.of(m).is_count]
        lists = [m for m in main if m not in drawn][:2]  # series that have no final value
        wanted = (*told, shown[0], *counts, *of_metrics[:2], *lists)
        behind = (series_behind(metric, names, has_cost=meanings.has_cost) for metric in wanted)
        return [name for name in dict.fromkeys(behind) if name is not None]

    def courses() -> Iterator[Section]:
        has_factors = not (report and report.uncertainty)
        yield (
            "Factors",
            factor_charts(views, of_metrics, sweep) if has_factors else {},
        )
        if report and report.bands:
            yield OVER_STEPS, dict(_band_charts(report, meanings, colours))
            return
        line = line_through(sweep) if sweep and sweep.layout.is_grid else None
        labels = line.names if line else _labels_to_plot(points, report)
        runs = [record for record in finished if record.label in labels]
        curves = {
            f"curve_{metric}": step_curves(
                own, metric, meanings, len(points), line or colours, time
            )
            for metric, own in point_curves(steps_of, runs, choose, MAX_DRAWN, MAX_X_VALUES).items()
        }
        yield OVER_STEPS, {name: chart for name, chart in curves.items() if chart}

    changes = change_steps(finished)
    if changes:
        line = line_through(sweep, "intervention.") if sweep and sweep.layout.is_grid else None
        labels = line.names if line else _labels_to_plot(points, report)
        runs = [record for record in finished if record.label in labels]
        leading = [*told, *ranked[:1], *shown]
        chart = _parting(steps_of, runs, leading, changes, len(points), line or colours, time)
        yield "The intervention", {INTERVENTION: chart} if chart else {}
    of_points = _of_points(finished, shown, compared, report, colours)
    yield from chain(courses(), of_points) if sweep else chain(of_points, courses())


def _parting(
    steps_of: StepsOf,
    runs: Sequence[RunRecord],
    metrics: Sequence[str],
    changes: Sequence[int],
    n_points: int,
    colours: Colours | Line,
    time: TimeConfig,
) -> alt.TopLevelMixin | None:
    """Plot the series behind some metrics, each in a panel with a line at the step of each intervention.

    Most of the warm-up is left out. It is the same for all, and its transient would set the scale.
    """
    meanings = meanings_of(runs)

    def choose(names: Sequence[str]) -> list[str]:
        behind = (series_behind(metric, names, has_cost=meanings.has_cost) for metric in metrics)
        return [name for name in dict.fromkeys(behind) if name is not None][:MAX_METRICS]

    panels: list[Any] = []
    for metric, curves in point_curves(steps_of, runs, choose, MAX_DRAWN).items():
        end = max(run.details.get(LENGTH, run.horizon) for run in runs)
        begin = changes[0] - max(LEAD_IN, (end - changes[0]) // 2) if end > changes[0] else 0
        late = {label: _part_of(curve, begin) for label, curve in curves.items()}
        panels.append(step_curves(late, metric, meanings, n_points, colours, time, changes))
    panels = [panel for panel in panels if panel is not None]
    if len(panels) < 2:
        return next(iter(panels), None)
    return alt.concat(*panels, columns=2)


def _part_of(curve: Curve, begin: int) -> Curve:
    """Return a curve from a step on. Of a long one, every Nth step is kept, counted from its end."""
    places = np.flatnonzero(curve.steps >= begin)
    places = places[:: -max(1, len(places) // MAX_X_VALUES)][::-1]
    return curve._replace(
        steps=curve.steps[places], n=curve.n[places], mean=curve.mean[places], sd=curve.sd[places]
    )


def _compared(report: Report) -> list[str]:
    """Return the compared metrics, the clearest first. Where verdicts are the answer, its outcomes lead."""
    own = [*report.findings, *report.comparisons]
    if not report.is_sweep:
        own[:0] = report.of_outcomes.findings
    return list(dict.fromkeys(comparison.metric for comparison in own))


def _of_points(
    finished: Sequence[RunRecord],
    shown: Sequence[str],
    compared: Sequence[str],
    report: Report | None,
    colours: Colours,
) -> Iterator[Section]:
    meanings = meanings_of(finished)
    further = list(_beyond_verdicts(report, meanings, colours)) if report else []
    if report and report.tradeoff and report.tradeoff.is_priced and not report.tornados:
        yield further.pop(0)  # the answer begins with the trade-off
    if report and report.tornados:
        first, *rest = report.tornados[:MAX_METRICS]
        yield "Ranking", {"tornado": tornado_chart(first)}
        yield "Factors", {f"tornado_{n}": tornado_chart(each) for n, each in enumerate(rest, 2)}
    elif report and report.rankings:
        yield "Ranking", {"ranking": standings(report.rankings[0], colours)}
    yield "Results", {"intervals": intervals(finished, shown, colours)}
    yield from further
    if report:
        differences = {}
        every = (*report.comparisons, *report.of_expressions)
        for metric in compared:
            chart = effects([c for c in every if c.metric == metric], colours)
            if chart is not None:
                differences[f"effects_{metric}"] = chart
        yield f"Differences from {report.baseline}", differences


def _beyond_verdicts(report: Report, meanings: Meanings, colours: Colours) -> Iterator[Section]:
    found = report.tradeoff
    if found is not None:
        charts = {"tradeoff": plane(found, meanings, colours)}
        if found.chances:
            charts["chance_by_price"] = chances_by_price(found, meanings, colours)
        yield "Trade-off", charts
    if report.uncertainty is not None:
        influences = report.uncertainty.influences
        charts = {}
        for metric in list(dict.fromkeys(each.metric for each in influences))[:MAX_METRICS]:
            own = [each for each in influences if each.metric == metric]
            charts[f"inputs_{metric}"] = shares_of_variance(own, colours)
        valuable = [each for each in report.uncertainty.information if each.perfect]
        for worth in valuable[:MAX_METRICS]:
            charts[f"information_{worth.metric}"] = value_of_information(
                worth, meanings.of(worth.metric)
            )
        yield "Which input matters?", charts


def _band_charts(
    report: Report, meanings: Meanings, colours: Colours
) -> Iterator[tuple[str, alt.TopLevelMixin]]:
    for bands in report.bands:
        meaning = meanings.of(bands.metric)
        yield f"curve_{bands.metric}", band_curves(bands, meaning, colours)
        if bands.differences:
            yield f"difference_{bands.metric}", difference_curves(bands, meaning, colours)


def _can_draw(record: RunRecord, metric: str) -> bool:
    value = record.metrics.get(metric)
    return value is not None and abs(value) < MAX_DRAWN


def _labels_to_plot(points: Sequence[PointResult], report: Report | None) -> list[str]:
    """Return the labels to plot: the baseline and the points with the smallest p-values."""
    labels = [point.label for point in points if any(i.n for i in point.intervals.values())]
    if report is None or len(labels) <= MAX_CURVES:
        return labels[:MAX_CURVES]
    ranked = [
        report.baseline,
        *(c.point for c in sorted(report.of_outcomes.comparisons, key=by_p_value)),
    ]
    chosen = list(dict.fromkeys(ranked))[:MAX_CURVES]
    return [label for label in labels if label in chosen]


def step_curves(
    curves: Mapping[str, Curve],
    metric: str,
    meanings: Meanings,
    n_points: int,
    colours: Colours | Line,
    time: TimeConfig = STEPS,
    changes: Sequence[int] = (),
) -> alt.TopLevelMixin | None:
    """Plot a metric over steps, one curve per point. Return None if there is too little data.

    `curves` may cover only some of the `n_points` points. `changes` are the steps of interventions.
    """
    label = metric_label(metric, meanings.of(metric))
    tables = [
        pd.DataFrame({"label": x, "step": c.steps, "mean": c.mean, "sd": c.sd, "n": c.n})
        for x, c in curves.items()
    ]
    means = pd.concat(tables, ignore_index=True).astype({"n": int})
    means = with_intervals(
        means,
        label,
        is_binary=all(curve.are_events for curve in curves.values()),
        is_never_negative=all(curve.is_never_negative for curve in curves.values()),
    )
    is_carried = any(curve.is_carried for curve in curves.values())
    if means.dropna(subset="mean")["step"].nunique() < 2:
        return None
    labels = list(dict.fromkeys(means["label"]))
    up = label.axis + (" so far" if label.is_count else "")
    across = alt.X("step:Q", title=time.unit).scale(nice=False, zero=False).axis(grid=False)
    few = f"; {len(labels)} of {n_points} points" if len(labels) < n_points else ""
    if isinstance(colours, Line):
        means["value"] = means["label"].map(colours.names)
        styles = colours.styles
        few = colours.note
    else:
        styles = colours.series("label:N", labels)
    base = alt.Chart(means.assign(step=time.at(means["step"]))).encode(across, **styles)
    band = base.mark_area(opacity=min(0.18, 0.6 / len(labels)), stroke=None)
    band = band.encode(alt.Y("low:Q", title=up).scale(zero=label.is_count), alt.Y2("high"))
    line = base.mark_line().encode(alt.Y("mean:Q"))
    notes = span_notes(max(curve.width for curve in curves.values()))
    if is_carried:
        notes.append(CARRIED)
    layers = [band, line]
    if changes:
        marked = changes if len(changes) <= MAX_CURVES else [changes[0], changes[-1]]
        moments = pd.DataFrame({"step": [time.at(step) for step in marked]})
        rule = alt.Chart(moments).mark_rule(color=GREY, strokeWidth=1, strokeDash=[3, 3])
        layers.insert(0, rule.encode(across))
        when = f" to {time.at(changes[-1]):,g}" if len(changes) > 1 else ""
        notes.append(f"the intervention begins at {time.unit} {time.at(changes[0]):,g}{when}")
    title = heading(label, means, f"mean with 95 % interval{few}", *notes)
    return alt.layer(*layers).properties(width=WIDTH, height=HEIGHT, title=title)


def resource_curves(history: pd.DataFrame) -> alt.TopLevelMixin:
    """Plot the CPU and memory use of the last command. See `read_resources`."""
    history = history.iloc[np.flatnonzero(history["seconds"] == 0)[-1] :]
    means, notes = mean_samples(history, MAX_X_VALUES)
    panels = {
        "processors in use (% of all)": {
            "this experiment": means["process_tree_cpu_percentage"] / len(allowed_processors()),
            "other programs": means["other_programs_cpu_percentage"],
        },
        "resident memory (MB)": {
            "driver": means["driver_rss_megabytes"],
            "workers": means["workers_rss_megabytes"],
        },
    }
    charts = []
    for title, columns in panels.items():
        table = pd.DataFrame({"seconds": means["seconds"], **columns}).melt("seconds")
        lines = alt.Chart(table).mark_line().encode(
            alt.X("seconds:Q", title="seconds since the start").scale(nice=False).axis(grid=False),
            alt.Y("value:Q", title=title),
            **series("variable:N", list(columns)),
        )  # fmt: skip
        charts.append(lines.properties(width=WIDTH, height=150))
    name = alt.Title("Resources of the last command", subtitle=["sampled while it ran", *notes])
    chart: alt.VConcatChart = alt.vconcat(*charts, title=name).resolve_scale(
        color="independent", strokeDash="independent"
    )
    return chart
