"""Select the charts of a report."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, islice

import altair as alt
import numpy as np
import pandas as pd
from altair.utils.schemapi import debug_mode

from quorumlab.sim_core.answers.charts.points import effects, intervals, standings
from quorumlab.sim_core.answers.charts.time_courses import DefaultCourses
from quorumlab.sim_core.figures.charts.factors import factor_charts
from quorumlab.sim_core.figures.charts.sections import Chart, Section, altair_of
from quorumlab.sim_core.figures.charts.theme import Colours, Drawing, Picture, drawing_of, series
from quorumlab.sim_core.figures.charts.views import Views
from quorumlab.sim_core.figures.tables.axes import MAX_DRAWN
from quorumlab.sim_core.figures.tables.source import Source
from quorumlab.sim_core.inference.factors import PointResult
from quorumlab.sim_core.inference.findings import Report
from quorumlab.sim_core.results.records.interventions import change_steps
from quorumlab.sim_core.results.records.record import RunRecord, metric_names
from quorumlab.sim_core.results.series.curves import series_behind
from quorumlab.sim_core.results.series.spans import mean_samples
from quorumlab.sim_core.results.series.steps import StepsOf
from quorumlab.sim_core.settings.metrics.meanings import Meanings
from quorumlab.sim_core.system.machine.operating_system import allowed_processors
from quorumlab.sim_core.text.escaping import for_file

MAX_X_VALUES = 300
WIDTH = 400
MAX_METRICS = 4
INTERVENTION = "intervention"
OVER_STEPS = "Over steps"
Gallery = dict[str, list[Picture]]
"""Pictures by the title of their section."""


def render(parts: Iterable[Section]) -> Gallery:
    """Render the sections that have charts."""
    pictures: Gallery = {}
    for title, drawing, _ in drawings(parts):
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


def drawings(parts: Iterable[Section]) -> Iterator[tuple[str, Drawing, Chart]]:
    """Yield each chart of some sections, with the title of its section and its drawing."""
    with debug_mode(False):  # or Altair checks each part of a chart against its schema
        for title, charts in parts:
            for name, chart in charts.items():
                yield title, drawing_of(for_file(name, charts), altair_of(chart)), chart


def sections(
    points: Sequence[PointResult], report: Report | None, steps_of: StepsOf, views: Views
) -> Iterator[Section]:
    """Yield the charts of an experiment. The first one shows its answer.

    Args:
        points: The results of the points.
        report: The analysis of the experiment, if there is one.
        steps_of: Provides the values of runs over steps, for the time courses.
        views: The views of metrics over factors. Their source has the finished runs.
    """
    source = views.source
    finished = source.finished
    meanings = source.meanings
    drawn = [
        metric
        for metric in metric_names(finished)
        if any(_can_draw(record, metric) for record in finished)
    ]
    shown = meanings.told(drawn)
    if not shown:
        return
    sweep = report.sweep if report and report.is_sweep else None
    colours = Colours((point.label for point in points), are_alike=sweep is not None)
    compared = _compared(report) if report else []
    ranked = [metric for metric in compared or shown if metric in drawn]
    headline_metrics = (
        [sweep.lead.metric, *(response.metric for response in sweep.shown if response.has_finding)][
            :3
        ]
        if sweep
        else []
    )

    def choose(names: Sequence[str]) -> list[str]:
        main = meanings.main(names)
        counts = [metric for metric in main if meanings.of(metric).is_count]
        lists = [metric for metric in main if metric not in drawn][
            :2
        ]  # series that have no final value
        wanted = (*headline_metrics, shown[0], *counts, *ranked[:2], *lists)
        series_names = (
            series_behind(metric, names, has_cost=meanings.has_cost) for metric in wanted
        )
        return [name for name in dict.fromkeys(series_names) if name is not None]

    over_time = DefaultCourses(replace(source, steps_of=steps_of), points, report, colours)

    def courses() -> Iterator[Section]:
        has_factors = not (report and report.uncertainty)
        yield "Factors", factor_charts(views, ranked, sweep) if has_factors else {}
        yield (
            OVER_STEPS,
            over_time.with_bands()
            if report and report.distributions.bands
            else over_time.means(choose),
        )

    changes = change_steps(finished)
    if changes:
        chart = over_time.parting([*headline_metrics, *ranked[:1], *shown], changes)
        yield "The intervention", {INTERVENTION: chart} if chart else {}
    of_points = _of_points(source, shown, compared, report, colours)
    yield from chain(courses(), of_points) if sweep else chain(of_points, courses())


def _compared(report: Report) -> list[str]:
    """Return the compared metrics, the clearest first."""
    comparisons = [*report.verdicts.findings, *report.verdicts.comparisons]
    return list(dict.fromkeys(comparison.metric for comparison in comparisons))


def _of_points(
    source: Source,
    shown: Sequence[str],
    compared: Sequence[str],
    report: Report | None,
    colours: Colours,
) -> Iterator[Section]:
    meanings = source.meanings
    further = list(_beyond_verdicts(report, meanings, colours)) if report else []
    if report and report.tradeoff and report.tradeoff.is_priced and not report.tornados:
        yield further.pop(0)  # the answer begins with the trade-off
    if report and report.tornados:
        first, *rest = report.tornados[:MAX_METRICS]
        from quorumlab.sim_core.answers.charts.uncertainty import tornado_chart

        yield "Ranking", {"tornado": tornado_chart(first)}
        yield (
            "Factors",
            {f"tornado_{number}": tornado_chart(tornado) for number, tornado in enumerate(rest, 2)},
        )
    elif report and report.rankings:
        yield "Ranking", {"ranking": standings(report.rankings[0], colours)}
    yield "Results", {"intervals": intervals(source, shown, colours)}
    yield from further
    if report:
        differences = {}
        for metric in compared:
            chart = effects(
                [
                    comparison
                    for comparison in report.verdicts.comparisons
                    if comparison.metric == metric
                ],
                colours,
            )
            if chart is not None:
                differences[f"effects_{metric}"] = chart
        yield f"Differences from {report.verdicts.baseline}", differences


def _beyond_verdicts(report: Report, meanings: Meanings, colours: Colours) -> Iterator[Section]:
    tradeoff = report.tradeoff
    if tradeoff is not None:
        from quorumlab.sim_core.answers.charts.tradeoffs import chances_by_price, plane

        charts = {"tradeoff": plane(tradeoff, meanings, colours)}
        if tradeoff.chances:
            charts["chance_by_price"] = chances_by_price(tradeoff, meanings, colours)
        yield "Trade-off", charts
    if report.uncertainty is not None:
        influences = report.uncertainty.influences
        charts = {}
        from quorumlab.sim_core.answers.charts.uncertainty import (
            shares_of_variance,
            value_of_information,
        )

        for metric in list(dict.fromkeys(influence.metric for influence in influences))[
            :MAX_METRICS
        ]:
            metric_influences = [
                influence for influence in influences if influence.metric == metric
            ]
            charts[f"inputs_{metric}"] = shares_of_variance(metric_influences, colours)
        valuable = [
            information for information in report.uncertainty.information if information.perfect
        ]
        for information in valuable[:MAX_METRICS]:
            charts[f"information_{information.metric}"] = value_of_information(
                information, meanings.of(information.metric)
            )
        yield "Which input matters?", charts


def _can_draw(record: RunRecord, metric: str) -> bool:
    value = record.metrics.get(metric)
    return value is not None and abs(value) < MAX_DRAWN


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
    heading = alt.Title("Resources of the last command", subtitle=["sampled while it ran", *notes])
    chart: alt.VConcatChart = alt.vconcat(*charts, title=heading).resolve_scale(
        color="independent", strokeDash="independent"
    )
    return chart
