"""Turn a `Figure` into an Altair chart. The package's docstring has the steps."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Any, cast

import altair as alt

from quorumlab.sim_core.analysis.comparison.factors import PointResult, points_of
from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.comparison.sweeps.effect import Sweep
from quorumlab.sim_core.analysis.comparison.sweeps.layout import layout_of
from quorumlab.sim_core.analysis.curves import series_behind
from quorumlab.sim_core.analysis.frames import StepsOf
from quorumlab.sim_core.analysis.records import (
    RunRecord,
    meanings_of,
    metric_names,
    settings_by_label,
)
from quorumlab.sim_core.analysis.series import stored_series
from quorumlab.sim_core.config.experiment import TimeConfig
from quorumlab.sim_core.config.figures import STEP, Figure
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.findings.charts.views import Views
from quorumlab.sim_core.findings.figures import distributions, values
from quorumlab.sim_core.findings.figures.frame import Frame
from quorumlab.sim_core.findings.figures.over_factors import over_factors
from quorumlab.sim_core.findings.figures.over_outcome import over_outcome
from quorumlab.sim_core.findings.figures.over_steps import (
    Courses,
    expect_series,
    over_steps,
    series_names,
)
from quorumlab.sim_core.findings.figures.roles import (
    POINT,
    Roles,
    Settings,
    controls_of,
    is_factor,
    panels_of,
    roles_of,
)
from quorumlab.sim_core.runs.point_values import plain_name
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.runs.slices import conditions_of, factor_names, in_words, selected
from quorumlab.sim_core.text.messages import expect_known

if TYPE_CHECKING:
    from quorumlab.sim_core.ledger.store import Ledger


@dataclass(frozen=True)
class Source:
    """What figures are drawn from. Another program's table has only runs."""

    runs: Sequence[RunRecord]
    sweep: Sweep | None = None
    """Its findings choose the default axis and value."""
    ledger: Ledger | None = None
    steps_of: StepsOf | None = None
    time: TimeConfig = field(default_factory=TimeConfig)

    @cached_property
    def finished(self) -> list[RunRecord]:
        """The runs that have a valid result."""
        return [run for run in self.runs if run.state == State.FINISHED]

    @cached_property
    def settings(self) -> Settings:
        """The settings of each point."""
        return settings_by_label(self.runs)

    @cached_property
    def points(self) -> list[PointResult]:
        """The points, without results."""
        return points_of(list(self.settings), self.runs)

    @cached_property
    def series(self) -> Collection[str]:
        """The metrics that stand for the last value of several steps."""
        has_steps = self.ledger is not None and any(run.horizon > 1 for run in self.finished)
        return stored_series(self.ledger, self.finished[:1]) if self.ledger and has_steps else ()

    @property
    def outcomes(self) -> list[str]:
        """The outcomes, with the one that leads the answer first."""
        told = meanings_of(self.runs).told(metric_names(self.finished))
        return [self.sweep.lead.metric, *told] if self.sweep else told


def draw(figure: Figure, source: Source) -> alt.TopLevelMixin:
    """Return the chart that a figure describes.

    Raises:
        UserError: A factor or a result is unknown, or the fields do not go together.
    """
    if not source.finished or not (figure.y or source.outcomes):
        raise UserError("no run has a result to draw")
    panels: list[Any] = [_panel(each, source) for each in panels_of(figure, source.settings)]
    if len(panels) == 1:
        return cast("alt.TopLevelMixin", panels[0])
    # Each outcome has its own range of shades, and each category its own values.
    own = {"fill": "independent"} | ({} if figure.color else {"color": "independent"})
    return alt.concat(*panels, columns=1 if figure.facet[1:] else 2, resolve={"scale": own})


def _panel(figure: Figure, source: Source) -> alt.TopLevelMixin:
    figure, names = _with_entries(figure, source)
    if figure.x == STEP:
        return _over_steps(figure, names, source)
    names = names or {name: name for name in source.outcomes[:1]}
    figure = _with_default_axes(figure, source, next(iter(names)))
    is_over_factor = figure.x is not None and is_factor(figure.x, source.settings)
    across = [] if is_over_factor or figure.x is None else [figure.x]
    if across and figure.kind not in (None, "line"):
        expect_known("factor", across, factor_names(source.settings))
    roles = roles_of(figure, source.points, source.settings, x_is_factor=is_over_factor)
    theories = [name for name in names if values.is_theory(name, source.finished)]
    runs = values.with_values(_with_x(source, across), list(names), source.ledger)
    if len(theories) == len(names):
        raise UserError(
            f"y: {some(theories)} is not a result of the runs, because it is computed from the "
            f"settings alone. The results are {some(source.outcomes)}"
        )
    notes = [values.what_it_is(name, runs, source.series) for name in (*across, *names)]
    title = _title(figure, names)
    if figure.relative_to:
        ratios = {name: f"{name} to its control" for name in names}
        controls = controls_of(figure, source.points, source.settings)
        runs, are_paired = values.relative(runs, ratios, controls)
        names = {ratios[name]: words for name, words in names.items()}
        theories = [ratios[name] for name in theories]
        notes.append(_on_control(figure, are_paired=are_paired))
    frame = _frame(figure, roles, runs, source, names, notes)
    if not any(run.metrics.get(name) is not None for run in frame.runs for name in names):
        raise UserError(f"no run of these points has a value of {title}")
    if across:
        return over_outcome(frame, across[0], f"{title} over {across[0]}")
    kinds = {
        "box": distributions.boxes,
        "ecdf": distributions.cumulative,
        "shares": distributions.shares,
    }
    if figure.kind in kinds:
        return kinds[figure.kind](frame, title)
    return over_factors(frame, title, theories)


def _with_entries(figure: Figure, source: Source) -> tuple[Figure, dict[str, str]]:
    """Return the words for each value of `y`. A category or a state of agents stands for all its values."""
    names: dict[str, str] = {}
    for name in figure.y:
        entries = values.entries_of(name, source.finished)
        names |= {each: each[len(name) + 1 :] for each in entries} or {name: name}
    is_category = len(figure.y) == 1 and any(name.startswith(f"{figure.y[0]}=") for name in names)
    suits_shares = not (figure.kind or figure.color or figure.relative_to or figure.log)
    if is_category and suits_shares and figure.x != STEP:
        figure = figure.model_copy(update={"kind": "shares"})
    if figure.kind == "shares" and len(names) < 2 and not is_category:
        raise UserError(
            "kind: shares draws how a whole is divided, but y is a single quantity. Set y to a "
            "list of several metrics, to a category (a result that is a string or an enum), or to "
            "an attribute that holds each agent's state"
        )
    if figure.kind in ("heatmap", "box") and len(names) > 1:
        raise UserError(f"kind: {figure.kind} draws one y. Choose one of {some(list(names))}")
    return figure, names


def _with_default_axes(figure: Figure, source: Source, metric: str) -> Figure:
    """Return a figure with `x`, and with the rows of a heat map: the strongest factors without a role."""
    if figure.kind == "ecdf":
        return figure
    labels = set(selected(source.settings, figure.where))
    layout = layout_of([point for point in source.points if point.label in labels])
    taken = {*map(plain_name, (figure.x or "", *figure.color, *figure.facet))}
    free = []
    if layout is not None and not layout.has_own_names:
        sweep = source.sweep if source.sweep and source.sweep.layout == layout else None
        axes = Views(layout, source.runs, sweep).axes_of(metric)
        free = [layout.factors[k].name for k in axes if layout.factors[k].name not in taken]
    x = figure.x or (free.pop(0) if free else POINT)
    color = figure.color or tuple(free[:1] if figure.kind == "heatmap" else ())
    return figure.model_copy(update={"x": x, "color": color})


def _with_x(source: Source, across: Sequence[str]) -> Sequence[RunRecord]:
    """Return the runs with the outcome on the horizontal axis. Its error also names the factors."""
    try:
        return values.with_values(source.runs, across, source.ledger)
    except UserError as error:
        if error.code.endswith("-metric"):
            known = [*factor_names(source.settings), STEP, *metric_names(source.runs)]
            expect_known("factor or metric", error.subjects or across, known)
        raise


def _over_steps(figure: Figure, names: dict[str, str], source: Source) -> alt.TopLevelMixin:
    if source.steps_of is None:
        raise UserError(
            "x: step needs an experiment, and cannot be drawn from a table file. To draw one step "
            "of a table, name the step in y, as in 'NAME[10]'"
        )
    roles = roles_of(figure, source.points, source.settings, x_is_factor=False)
    labels = set(roles.layout.labels)
    examples = {run.label: run for run in source.finished if run.label in labels}
    series = series_names(source.steps_of, list(examples.values()) or source.finished[:1])
    if not names:
        defined = meanings_of(source.runs).defined
        metrics = (defined[n].formula if n in defined else n for n in source.outcomes)
        behind = [*filter(None, (series_behind(metric, series) for metric in metrics)), *series]
        names = {name: name for name in behind[:1]}
    expect_series(list(names), series, source.finished)
    title = _title(figure, names)
    notes = []
    controls = {}
    formulas = {name: name for name in names}
    if figure.relative_to:
        controls = controls_of(figure, source.points, source.settings)
        formulas = {f"{name} to its control": name for name in names}
        names = {ratio: names[name] for ratio, name in formulas.items()}
        notes.append(_on_control(figure, are_paired=True))
    frame = _frame(figure, roles, source.runs, source, names, notes)
    courses = Courses(source.steps_of, source.finished, formulas, controls)
    return over_steps(frame, courses, source.time, title)


def _frame(
    figure: Figure,
    roles: Roles,
    runs: Sequence[RunRecord],
    source: Source,
    names: dict[str, str],
    notes: Sequence[str],
) -> Frame:
    layout = roles.layout
    sweep = source.sweep
    labels = set(layout.labels)
    own = [run for run in runs if run.label in labels]
    is_same = sweep and (sweep.layout.labels, sweep.layout.factors) == (
        layout.labels,
        layout.factors,
    )
    views = Views(layout, own, sweep if is_same else None)
    where = {**conditions_of(figure.where), **roles.fixed}
    words = "; ".join(filter(None, [*notes, f"where {in_words(where)}" if where else ""]))
    return Frame(figure, roles, own, views, names, [words] if words else [])


def _title(figure: Figure, names: dict[str, str]) -> str:
    return some(list(figure.y or names))


def _on_control(figure: Figure, *, are_paired: bool) -> str:
    what = "the run with the same seed" if are_paired else "the mean"
    return f"divided by {what} where {in_words(figure.relative_to)}"
