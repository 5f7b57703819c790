"""The numbers of an entry at each step, one cell at a time.

A formula such as `ill / size` is computed for each run and step, after final values have been carried
forward and before any mean is taken. A formula of the settings and `step` alone is computed once for each
point. `relative_to` divides the finished means, as it does over a factor.

The steps of all runs may not fit into memory, so only sums are kept of a point's runs. The exceptions are
the runs of controls, which every point needs for its pairs, and the runs of one point for its percentiles
or for another estimate than its mean.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import groupby

import numpy as np

from quorumlab.sim_core.analysis.aligned_runs import AlignedRuns, Batch
from quorumlab.sim_core.analysis.bands import LEVELS
from quorumlab.sim_core.analysis.estimates import Estimate, relative
from quorumlab.sim_core.analysis.events import Values
from quorumlab.sim_core.analysis.intervals import Samples
from quorumlab.sim_core.analysis.named_outcomes import setting_of
from quorumlab.sim_core.analysis.per_draw import has_several_seeds
from quorumlab.sim_core.analysis.ratios import Pairs, divided, ratios_of
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.analysis.running_sums import Curve, RunningSums
from quorumlab.sim_core.config.figures import STEP
from quorumlab.sim_core.findings.figures.axes import MAX_DRAWN, drawable
from quorumlab.sim_core.findings.figures.marks import (
    UNBOUNDED,
    ZERO_CONTROL,
    MarkSums,
    Subject,
    settings_of,
)
from quorumlab.sim_core.findings.figures.values import evaluated
from quorumlab.sim_core.metrics.arithmetic import Formula

Seed = tuple[int, int]
BANDS = ("low", "q1", "value", "q3", "high")
"""The column of each of the `LEVELS`."""


@dataclass
class Course:
    """One entry over time, while its points are read."""

    formula: Formula
    series: Sequence[str]
    """The operands that are series. A theory has none."""
    grid: Values
    sums: MarkSums
    is_never_negative: bool = True
    are_events: bool = True
    sizes: set[float] = field(default_factory=set)
    """The numbers of runs that a point has at a step."""
    notes: dict[str, None] = field(default_factory=dict)
    of_controls: dict[str, Values] = field(default_factory=dict)
    """The estimate of each control, by label."""


class _PointRuns:
    """Collects the runs of one point for one entry."""

    def __init__(self, n_places: int, controls: Mapping[str, _PointRuns], *, keeps: bool) -> None:
        self._sums = RunningSums(MAX_DRAWN)
        self._sums.add_complete(np.full((1, n_places), np.nan))  # a point may have no runs
        self._controls = controls
        self._pairs = {label: [RunningSums() for _ in range(3)] for label in controls}
        self._keeps = keeps
        self.runs: dict[Seed, Values] = {}

    def add(self, seeds: Sequence[Seed], values: Values) -> None:
        self._sums.add_complete(values)
        if self._keeps:
            self.runs.update(zip(seeds, values, strict=True))
        lacking = np.full(values.shape[1], np.nan)
        for label, control in self._controls.items():
            others = np.array([control.runs.get(seed, lacking) for seed in seeds])
            differences = values - others
            is_pair = ~np.isnan(differences)
            for sums, own in zip(self._pairs[label], (values, others, differences), strict=True):
                sums.add_complete(np.where(is_pair, own, np.nan))

    @cached_property
    def curve(self) -> Curve:
        """The means, once all runs have been added."""
        return self._sums.curve(is_carried=False)

    def pairs(self, control: str) -> Pairs:
        curves = [sums.curve(is_carried=False) for sums in self._pairs[control]]
        if not len(curves[0].n):  # the point has no runs
            return Pairs(*np.zeros((4, len(self.curve.n))))
        return Pairs(curves[0].n, *(curve.sd for curve in curves))

    def estimated(self, estimate: Estimate) -> dict[str, Values]:
        """Return `value`, `low` and `high`. The runs must have been kept."""
        return estimate.of(np.reshape(list(self.runs.values()), (-1, len(self.curve.n))))

    def percentiles(self) -> Values:
        """Return the `LEVELS` of the runs as `[5, n_places]`."""
        found = np.full((len(LEVELS), len(self.curve.n)), np.nan)
        if self.runs:
            values = np.array(list(self.runs.values()))
            is_whole = ~np.isnan(values).any(axis=0)
            is_partial = ~is_whole & ~np.isnan(values).all(axis=0)
            found[:, is_whole] = np.percentile(values[:, is_whole], LEVELS, axis=0)
            if is_partial.any():  # this function is much slower
                found[:, is_partial] = np.nanpercentile(values[:, is_partial], LEVELS, axis=0)
        return found


def add_theory(subject: Subject, course: Course, clock: str | None) -> None:
    """Add a formula of the settings and the step, or the clock, to its sums."""

    def at(label: str) -> Values:
        operands = {
            name: course.grid if name == (clock or STEP) else settings_of(subject, [label], name)
            for name in course.formula.operands
        }
        return evaluated(course.formula, operands, (1, len(course.grid)))

    nothing = np.full((1, len(course.grid)), np.nan)
    for cell, label in enumerate(subject.labels):
        values = at(label)
        if subject.controls is not None:
            values = divided(values, at(subject.controls.labels[cell]))
        numbers = {"value": values, "low": nothing, "high": nothing, "runs": np.zeros_like(values)}
        course.sums.add(np.array([cell]), numbers)
        course.is_never_negative &= not (values < 0).any()


def add_runs(
    subject: Subject, runs: AlignedRuns, courses: Sequence[Course], *, has_bands: bool
) -> None:
    """Add the numbers of each cell to the sums of some entries that are results of the runs.

    A plain mean gets the column `sd` in place of its interval. Which interval is right depends on whether
    all points have only the values 0 and 1.
    """
    cells: dict[str, list[int]] = {}
    for cell, label in enumerate(subject.labels):
        cells.setdefault(label, []).append(cell)
    controls = subject.controls.labels if subject.controls else []
    reader = _Reader(subject.source.runs, runs, courses, counts_draws=not has_bands)
    of_controls = dict(reader.points({label: {} for label in controls}, keeps=True))
    estimate = subject.estimate
    for label, of_courses in of_controls.items():
        for course, point in zip(courses, of_courses, strict=True):
            course.of_controls[label] = point.estimated(estimate)["value"]
    has_pairs = bool(controls) and not estimate.needs_runs
    partners = {
        label: {controls[cell]: of_controls[controls[cell]] for cell in own if has_pairs}
        for label, own in cells.items()
    }
    for label, of_courses in reader.points(partners, keeps=has_bands or estimate.needs_runs):
        for place, (course, point) in enumerate(zip(courses, of_courses, strict=True)):
            curve = point.curve
            course.sizes.update(np.unique(curve.n).tolist())
            course.are_events &= curve.are_events
            course.is_never_negative &= curve.is_never_negative
            of_point = {"value": curve.mean, "sd": curve.sd}
            if has_bands:
                of_point = dict(zip(BANDS, point.percentiles(), strict=True))
            elif estimate.needs_runs:
                of_point = point.estimated(estimate)
            for cell in cells[label]:
                numbers = of_point
                if has_pairs:
                    control = of_controls[controls[cell]][place]
                    numbers = _ratios(course, point, control, controls[cell], label)
                elif controls:
                    divisors = course.of_controls[controls[cell]]
                    numbers = relative(of_point, divisors, estimate)
                    course.notes |= dict.fromkeys([ZERO_CONTROL] if (divisors == 0).any() else [])
                columns = {name: own[np.newaxis] for name, own in numbers.items()}
                course.sums.add(np.array([cell]), columns | {"runs": curve.n[np.newaxis]})


def _ratios(
    course: Course, point: _PointRuns, control: _PointRuns, control_label: str, label: str
) -> dict[str, Values]:
    own, other = (Samples(c.n, c.mean, c.sd) for c in (point.curve, control.curve))
    ratios = ratios_of(own, other, point.pairs(control_label))
    if (other.mean == 0).any():
        course.notes[ZERO_CONTROL] = None
    if label == control_label:
        nothing = np.full(len(course.grid), np.nan)
        return {"value": ratios.value, "low": nothing, "high": nothing}
    if (ratios.is_unbounded & (other.mean != 0)).any():
        course.notes[UNBOUNDED] = None
    return {"value": ratios.value, "low": ratios.low, "high": ratios.high}


def formula_values(
    course: Course, batch: Batch, grid: Values, series: Mapping[str, Values], clock: str | None
) -> Values:
    """Return an entry as `[n_runs, len(grid)]`, given the runs' series on that grid."""
    operands = {}
    for name in course.formula.operands:
        if name in course.series:
            operands[name] = series[name]
        elif name == (clock or STEP):
            operands[name] = grid
        else:
            settings = (setting_of(run, name) for run in batch.records)
            numbers = [v if isinstance(v, int | float) else np.nan for v in settings]
            operands[name] = np.array(numbers, dtype=float)[:, np.newaxis]
    return drawable(evaluated(course.formula, operands, (len(batch.records), len(grid))))


class _Reader:
    """Reads the runs of points, and computes the formulas of some entries for them."""

    def __init__(
        self,
        records: Sequence[RunRecord],
        runs: AlignedRuns,
        courses: Sequence[Course],
        *,
        counts_draws: bool,
    ) -> None:
        """With `counts_draws`, the seeds of one draw count as one run, as in `analysis/per_draw.py`."""
        self._runs = runs
        self._courses = courses
        is_by_draw = counts_draws and has_several_seeds(records)
        self._seeds_per_draw = Counter((run.label, run.draw) for run in records if is_by_draw)

    def points(
        self, controls: Mapping[str, Mapping[str, Sequence[_PointRuns]]], *, keeps: bool
    ) -> Iterator[tuple[str, list[_PointRuns]]]:
        """Yield the runs of each point for each entry. `controls` has the controls of each point to read."""
        if not controls:
            return

        def empty(label: str) -> list[_PointRuns]:
            return [
                _PointRuns(
                    len(c.grid), {x: own[k] for x, own in controls[label].items()}, keeps=keeps
                )
                for k, c in enumerate(self._courses)
            ]

        unread = dict.fromkeys(controls)
        n_places = max(len(course.grid) for course in self._courses)
        for label, batches in groupby(self._runs.batches(controls, n_places), lambda b: b.label):
            del unread[label]
            found = empty(label)
            waiting: list[dict[Seed, list[Values]]] = [{} for _ in found]
            for batch in batches:
                for course, point, own in zip(self._courses, found, waiting, strict=True):
                    values = self._values(course, batch)
                    if self._seeds_per_draw:
                        self._add_draws(point, batch, values, own)
                    else:
                        point.add([run.pairing for run in batch.records], values)
            yield label, found
        yield from ((label, empty(label)) for label in unread)

    def _values(self, course: Course, batch: Batch) -> Values:
        series = {name: self._runs.values(batch, name, course.grid) for name in course.series}
        return formula_values(course, batch, course.grid, series, self._runs.clock)

    def _add_draws(
        self, point: _PointRuns, batch: Batch, values: Values, waiting: dict[Seed, list[Values]]
    ) -> None:
        """Add the mean of each draw whose runs have all been read."""
        for run, row in zip(batch.records, values, strict=True):
            draw = run.seed, run.draw or 0
            waiting.setdefault(draw, []).append(row)
            if len(waiting[draw]) == self._seeds_per_draw[run.label, run.draw]:
                rows = np.array(waiting.pop(draw))
                n_values = (~np.isnan(rows)).sum(axis=0)
                point.add([draw], divided(np.nansum(rows, axis=0), n_values)[np.newaxis])
