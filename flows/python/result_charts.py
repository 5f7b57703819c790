"""The methods of `Results` that find the chart for `plot` and display the answer in a notebook.

The `name` argument of `plot` is either a chart of the report, such as `"intervals"`, or a metric,
such as `"wait"`. If both exist, the report's chart takes precedence. `y="wait"` always means the
metric.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from quorumlab.sim_core.analysis.records import metric_names
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.figures import Figure
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.findings.charts.sections import altair_of
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.findings.of_study import source_of, within
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.escaping import for_file
from quorumlab.sim_core.text.messages import expect_known, listed, shown
from quorumlab.tasks.report.notebook import notebook_view

if TYPE_CHECKING:
    import altair as alt


class ResultCharts:
    """Builds each chart on demand, because Altair is slow."""

    name: str
    state: str
    _results: ExperimentResults
    _conclude: Callable[[], Findings]
    _history: History
    config: ExperimentConfig

    def _chart_called(self, name: str | None) -> alt.TopLevelMixin:
        names = []
        for chart_name, chart in self._charts():
            if name in (None, chart_name):
                return chart
            names.append(chart_name)
        metrics = self._metrics()
        if name in metrics:
            return self._chart_of(name)
        if name is not None and (unsaved_chart := self._chart_without_a_file(name)) is not None:
            return unsaved_chart
        if not names:
            raise UserError(f"{self.name} has no results to draw. Its state is {self.state}")
        raise UserError(
            f"{self.name} has no chart {shown(name)}. Choose from {', '.join(names)}, "
            f"or a metric: {listed(metrics)}"
        )

    def _metrics(self) -> list[str]:
        return metric_names((self._conclude().outcomes or self._results).records)

    def _drawn(self, figure: Figure) -> alt.TopLevelMixin:
        """Return the chart that a figure describes."""
        from quorumlab.sim_core.findings.charts.of_table import draw

        findings = self._conclude()
        history = self._history
        if not findings.is_sample:
            raise UserError(
                f"{self.name} has no factors to draw results over. Name one of its charts"
            )
        source = source_of(
            findings,
            history.results,
            history.ledger,
            self.config,
            lambda _: [history.results.steps],
        )
        try:
            return draw(within(figure, self.config.comparison.where), source).chart
        finally:
            history.ledger.dispose()

    def _chart_of(self, metric: str) -> alt.TopLevelMixin:
        """Chart a metric against the factors, or at each point if there are no factors."""
        from quorumlab.sim_core.findings.charts.points import intervals
        from quorumlab.sim_core.findings.charts.theme import Colours
        from quorumlab.sim_core.findings.figures.source import Source

        views = self._conclude().views
        if views is not None:
            return views().best_chart(metric).chart
        finished = [run for run in self._results.records if run.state == State.FINISHED]
        if not finished:
            raise UserError(f"{self.name} has no results to draw. Its state is {self.state}")
        expect_known("metric", [metric], metric_names(finished))
        return intervals(Source(finished), [metric], Colours(self._results.labels))

    def _charts(self) -> Iterator[tuple[str, alt.TopLevelMixin]]:
        # A figure of the study may show points that the `where` filter of `load` has excluded.
        findings = self._conclude()
        results = self._history.results if findings.figure_files else self._results
        for _, charts in findings.charts(lambda _: [results.steps]):
            yield from (
                (for_file(name, charts), altair_of(chart)) for name, chart in charts.items()
            )

    def _chart_without_a_file(self, name: str) -> alt.TopLevelMixin | None:
        """Return a chart such as `over_wait` for any metric.

        The experiment saves only a few of these charts as files, and its findings determine which.
        """
        from quorumlab.sim_core.findings.charts.factors import named_chart

        kind, _, metric = name.partition("_")
        views = self._conclude().views
        if views is None or metric not in metric_names(self._results.records):
            return None
        layout = views().layout
        kinds = ["factors", *(["over", "map"][: len(layout.factors)] if layout.is_grid else [])]
        return named_chart(views(), name).chart if kind in kinds else None

    def _repr_html_(self) -> str:
        """Return the answer, its chart, the warnings and the main table as HTML."""
        from quorumlab.sim_core.findings.charts.theme import render_chart

        first_chart = next(
            (render_chart(*name_and_chart).svg for name_and_chart in self._charts()), None
        )
        return notebook_view(self.name, self._results.records, self._conclude(), first_chart)
