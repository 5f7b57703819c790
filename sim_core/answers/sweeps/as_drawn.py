"""Analyse each outcome as the study's figures show it, so that a sentence agrees with its figure.

    a figure has                  its sentence begins
    `where: {size: 3}`            where size is 3, wait
    `estimator: sd`               the standard deviation of wait
    `relative_to: {dose: 0}`      wait, divided by the mean where dose is 0,
    `estimator: median`, a box    the mean of wait

The last form also serves wherever `jackknife.py` cannot test a figure's estimates. The `Report` stays
about the means of all points, and so do the files and the tables other than the first.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.inference.column import Column
from quorumlab.sim_core.inference.factors import PointResult, points_of
from quorumlab.sim_core.inference.findings import Report
from quorumlab.sim_core.inference.sweeps.analysis import sweep_of
from quorumlab.sim_core.inference.sweeps.effect import Response, Sweep, View
from quorumlab.sim_core.inference.sweeps.layout import Layout, layout_of
from quorumlab.sim_core.inference.verdicts import SmallestEffect
from quorumlab.sim_core.results.runs import Runs
from quorumlab.sim_core.runs.points.slices import conditions_of, in_words, selected
from quorumlab.sim_core.settings.figures import STEP, Figure
from quorumlab.sim_core.settings.metrics.drawings import Drawing
from quorumlab.sim_core.settings.metrics.outcomes import Statistic

MEAN_OF = "the mean of "
ESTIMATES = {"sd": "the standard deviation", "rms": "the root mean square"}


def with_views(report: Report, labels: Sequence[str], runs: Runs) -> Report:
    """Return the report with a `View` for each way in which the figures show an outcome."""
    drawn = runs.meanings.drawn
    sweep = report.sweep
    if sweep is None or all(each.is_plain for own in drawn.values() for each in own):
        return report
    viewer = _Viewer(report, sweep, points_of(labels, runs), runs)
    subjects = [
        (response, subject)
        for response in sweep.responses
        for subject in viewer.subjects(response.column, drawn.get(response.metric, ()))
    ]
    views = (viewer.view(response, subject, len(subjects)) for response, subject in subjects)
    return replace(report, views=tuple(filter(None, views)))


class _Subject(NamedTuple):
    """What a `View` analyses."""

    layout: Layout
    where: str
    column: Column


class _Viewer:
    def __init__(
        self,
        report: Report,
        sweep: Sweep,
        points: Sequence[PointResult],
        runs: Runs,
    ) -> None:
        self._question = report.question
        self._sweep = sweep
        self._points = points
        self._settings = runs.settings
        self._horizon = int(runs.horizon.max())

    def subjects(self, column: Column, drawings: Sequence[Drawing]) -> list[_Subject]:
        """Return each estimate in each of its slices. A figure of all points stands for its slices."""
        drawings = [each for each in drawings if each.x != STEP] or drawings
        if all(each.is_plain for each in drawings):
            return []
        by_estimate: dict[str, dict[str, _Subject]] = {}
        for drawing in drawings:
            layout, where = self._slice(drawing)
            drawn = self._column(column, drawing, layout)
            slices = by_estimate.setdefault(drawn.words if drawn.is_estimate else "", {})
            if where not in slices or drawn.words != column.words:
                slices[where] = _Subject(layout, where, drawn)
        subjects = [
            subject
            for slices in by_estimate.values()
            for subject in ([slices[""]] if "" in slices else slices.values())
        ]
        is_changed = any(each.where or each.column.words != column.words for each in subjects)
        return subjects if is_changed else []

    def view(self, response: Response, subject: _Subject, n_views: int) -> View | None:
        """Return the analysis of a subject, unless it has no value. The views share the error rate."""
        layout, where, column = subject
        if not (where or column.is_estimate):
            return View(Sweep(layout, (replace(response, column=column),)))
        smallest = SmallestEffect() if column.is_estimate else self._question.smallest
        column = replace(column, alpha=column.alpha / n_views)
        sweep = sweep_of(layout, [column], smallest, self._horizon)
        return View(sweep, where) if sweep else None

    def _slice(self, drawing: Drawing) -> tuple[Layout, str]:
        """Return a figure's points and their description, or all points if its own have no factor."""
        whole = self._sweep.layout, ""
        try:
            labels = set(selected(self._settings, drawing.where))
        except UserError:  # the question is about another slice
            return whole
        points = [point for point in self._points if point.label in labels]
        if not 1 < len(points) < len(self._points):
            return whole
        layout = layout_of(points, is_sampled=self._question.is_sampled, among=self._points)
        return (layout, in_words(conditions_of(drawing.where))) if layout else whole

    def _column(self, column: Column, drawing: Drawing, layout: Layout) -> Column:
        """Return an outcome at the points of a layout, as a figure's estimates if possible."""
        if drawing.estimator != "mean" or drawing.relative_to:
            column = self._estimates(column, drawing, layout) or _called_a_mean(column)
        labels = {*layout.labels, *layout.controls}
        points = {label: own for label, own in column.points.items() if label in labels}
        return replace(column, points=points, drawing=drawing)

    def _estimates(self, column: Column, drawing: Drawing, layout: Layout) -> Column | None:
        from quorumlab.sim_core.inference.sweeps.jackknife import estimated  # few studies need it

        # A figure of a series does not show the spread or the ratio of its peaks.
        if drawing.estimator == "median" or drawing.y != column.metric:
            return None
        words = column.words
        if drawing.estimator in ESTIMATES:
            words = f"{ESTIMATES[drawing.estimator]} of {words} over runs"
        controls: Mapping[str, str] = {}
        if drawing.relative_to:
            controls, note = self._controls(drawing, layout)
            words = f"{words}, {note}"
            if not controls:
                return None
        found = estimated(column, drawing.estimator, controls)
        return found and _called(found, words)

    def _controls(self, drawing: Drawing, layout: Layout) -> tuple[dict[str, str], str]:
        """Return the control of each point, and their description. Empty unless each has one."""
        from quorumlab.sim_core.figures.tables.controls import controls_of  # imports pandas

        figure = Figure.model_validate(
            {"relative_to": drawing.relative_to, "estimator": drawing.estimator}
        )
        cells = range(len(layout.labels))
        try:
            controls = controls_of(figure, layout, cells, self._points, self._settings)
        except UserError:  # the controls lie outside the slice of the question
            return {}, ""
        pairs = set(zip(layout.labels, controls.labels, strict=True))
        return dict(pairs) if len(pairs) == len(set(layout.labels)) else {}, controls.note


def _called_a_mean(column: Column) -> Column:
    """Return a column whose words say that it is a mean, if they do not yet."""
    if column.outcome.statistic in (Statistic.MEAN, Statistic.SHARE, Statistic.MISSING):
        return column
    return _called(column, MEAN_OF + column.words)


def _called(column: Column, words: str) -> Column:
    return replace(column, outcome=column.outcome._replace(words=words))
