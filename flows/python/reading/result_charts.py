"""The methods of `Results` that find the picture for `plot` and `figure`, and display the answer in a notebook.

The `name` argument of `plot` is either a chart of the report, such as `"intervals"`, or a metric,
such as `"wait"`. If both exist, the report's chart takes precedence. `y="wait"` always means the
metric.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any
from warnings import warn

from quorumlab.sim_core.answers.findings import Findings
from quorumlab.sim_core.answers.of_study import figures_of, source_of, unused_titles, within
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.figures.charts.sections import altair_of
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.results.records.record import metric_names
from quorumlab.sim_core.results.results import ExperimentResults
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.settings.experiment import validated
from quorumlab.sim_core.settings.figures import Figure
from quorumlab.sim_core.text.escaping import for_file
from quorumlab.sim_core.text.matplotlib_start import start_matplotlib
from quorumlab.sim_core.text.messages import expect_known, listed, shown
from quorumlab.tasks.report.drawing.figure_functions import project_of
from quorumlab.tasks.report.notebook import notebook_view

if TYPE_CHECKING:
    import altair as alt
    from matplotlib.figure import Figure as MatplotlibFigure

    from quorumlab.sim_core.figures.tables.table import FigureTable

MERGED = ("where", "titles")
"""The arguments of `figure` that add to the fields of a study's figure, and do not replace them."""


class ResultCharts:
    """Builds each chart on demand, because Altair is slow."""

    name: str
    state: str
    folder: Path
    _results: ExperimentResults
    _conclude: Callable[[], Findings]
    _history: History
    config: ExperimentConfig

    def _chart_called(self, name: str | None) -> alt.TopLevelMixin:
        """Return a figure of the study, or else one of the default charts."""
        described = figures_of(self.config)
        own = self._figure_named(name) if name else next(iter(described), None)
        if own in described:
            return self._drawn(described[own])
        if own is not None:
            return self._of_function(own, is_for_matplotlib=False)  # type: ignore[no-any-return]
        names = list(self.config.named_figures)
        for chart_name, chart in self._charts() if name is None or not names else ():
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

    def _figure_named(self, name: str) -> str | None:
        """Return the name of a study's figure, given that name or the name of its files."""
        figures = self.config.named_figures
        return next((own for own in figures if name in (own, for_file(own, figures))), None)

    @property
    def _project(self) -> Path:
        return project_of(self.config, self.folder.parents[1])

    def _of_function(self, name: str, *, is_for_matplotlib: bool) -> Any:
        """Call the function of a study's figure in this process, and return its picture."""
        start_matplotlib()
        from matplotlib.figure import Figure as MatplotlibFigure

        from quorumlab.flows.python.reading.figure_calls import called
        from quorumlab.sim_core.figures.plotting.assembly import for_notebooks
        from quorumlab.sim_core.figures.plotting.files import embed_fonts
        from quorumlab.sim_core.figures.plotting.style import paper_style

        with paper_style(self._project, keeps_changes=True):
            picture, _ = called(self.config.figure_functions[name], self._project, self)
            if isinstance(picture, MatplotlibFigure):
                embed_fonts(picture)
        if isinstance(picture, MatplotlibFigure) != is_for_matplotlib:
            library, method = ("Altair", "plot") if is_for_matplotlib else ("Matplotlib", "figure")
            raise UserError(f"the figure {name} is drawn with {library}. Use {method}({name!r})")
        return for_notebooks(picture) if is_for_matplotlib else picture

    def _figure(self, name: str | None, fields: Mapping[str, Any], ax: Any) -> MatplotlibFigure:
        """Return the picture of a study's figure with some fields replaced, or that of these fields alone."""
        start_matplotlib()
        import numpy as np

        from quorumlab.sim_core.figures.plotting.assembly import figure_of

        figures = self.config.named_figures
        described = figures_of(self.config)
        if name is None and not fields:
            name = next(iter(described), None)
        own = None if name is None else self._figure_named(name)
        if name is not None and own is None:
            choices = f"Choose from {listed(list(figures))}" if figures else "The study names none"
            raise UserError(
                f"{self.name} has no figure {shown(name)}. {choices}. To draw a result, pass it as y"
            )
        if own is not None and own not in described:
            if fields or ax is not None:
                raise UserError(f"the figure {own} is a function, so it takes no other arguments")
            return self._of_function(own, is_for_matplotlib=True)
        base = {} if own is None else described[own].model_dump(exclude_defaults=True)
        merged = {key: base.get(key, {}) | fields[key] for key in MERGED if key in fields}
        tables = self._tables(validated(Figure, {**base, **fields, **merged}))
        given = [] if ax is None else list(np.ravel(ax))
        return figure_of(tables, self._project, keeps_changes=True, given=given)

    def _metrics(self) -> list[str]:
        return self._results.names

    def _drawn(self, figure: Figure) -> alt.TopLevelMixin:
        """Return the chart that a figure describes."""
        from quorumlab.sim_core.figures.charts.of_table import chart_of

        return chart_of(self._tables(figure)).chart

    def _tables(self, figure: Figure) -> list[FigureTable]:
        """Return the tables of a description. It may show points that the `where` of `load` has left out."""
        from quorumlab.sim_core.figures.tables.tabulate import tables_of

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
            for doubt in unused_titles(figure, source):
                warn(str(doubt), stacklevel=4)
            return tables_of(within(figure, self.config.comparison.where), source)
        finally:
            history.ledger.dispose()

    def _chart_of(self, metric: str) -> alt.TopLevelMixin:
        """Chart a metric against the factors, or at each point if there are no factors."""
        from quorumlab.sim_core.answers.charts.points import intervals
        from quorumlab.sim_core.figures.charts.theme import Colours
        from quorumlab.sim_core.figures.tables.source import Source

        views = self._conclude().views
        if views is not None:
            return views().best_chart(metric).chart
        finished = [run for run in self._results.records if run.state == State.FINISHED]
        if not finished:
            raise UserError(f"{self.name} has no results to draw. Its state is {self.state}")
        expect_known("metric", [metric], metric_names(finished))
        return intervals(Source(finished), [metric], Colours(self._results.labels))

    def _charts(self) -> Iterator[tuple[str, alt.TopLevelMixin]]:
        for _, charts in self._conclude().charts(lambda _: [self._results.steps]):
            yield from (
                (for_file(name, charts), altair_of(chart)) for name, chart in charts.items()
            )

    def _chart_without_a_file(self, name: str) -> alt.TopLevelMixin | None:
        """Return a chart such as `over_wait` for any metric.

        The experiment saves only a few of these charts as files, and its findings determine which.
        """
        from quorumlab.sim_core.figures.charts.factors import named_chart

        kind, _, metric = name.partition("_")
        views = self._conclude().views
        if views is None or metric not in self._results.names:
            return None
        layout = views().layout
        kinds = ["factors", *(["over", "map"][: len(layout.factors)] if layout.is_grid else [])]
        return named_chart(views(), name).chart if kind in kinds else None

    def _repr_html_(self) -> str:
        """Return the answer, its chart, the warnings and the main table as HTML."""
        from quorumlab.sim_core.figures.charts.theme import render_chart
        from quorumlab.tasks.report.drawing.study_figures import as_image, draw_tables

        # Displaying results must not run the code of their study, so functions are left out.
        first_chart = None
        for name, figure in list(figures_of(self.config).items())[:1]:
            with suppress(UserError):  # the run has warned of it
                first_chart = as_image(
                    draw_tables(self._tables(figure), self._project, name, [".png"]), name
                )
        if first_chart is None:
            first_chart = next((render_chart(*each).svg for each in self._charts()), None)
        return notebook_view(self.name, self._results.records, self._conclude(), first_chart)
