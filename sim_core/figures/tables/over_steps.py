"""Tables of time courses: series over the steps or over a model's own clock, as curves or stacked shares.

Every row is the value at a real step. A curve with too many steps keeps the extremes of short spans
(`extreme_steps`).

A *clock* is a series that holds the time of each event, such as the column `time` of a SimPy log. `x` may
also be an outcome, and the last value of every series is one. So `x` is treated as a clock only if
it is named like a time or is the index of a returned series, never falls, and everything in `y` is a
series.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np
import pandas as pd

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.figures.tables.axes import Axis, number_axis
from quorumlab.sim_core.figures.tables.each_run import with_lines
from quorumlab.sim_core.figures.tables.finite import finite_rows, on_infinity
from quorumlab.sim_core.figures.tables.marks import (
    MarkSums,
    Numbers,
    Subject,
    as_shares,
    runs_per_point,
    theory_once,
)
from quorumlab.sim_core.figures.tables.point_courses import Course, add_runs, add_theory
from quorumlab.sim_core.figures.tables.source import Source
from quorumlab.sim_core.figures.tables.table import (
    CLOSES,
    THINNED,
    Entry,
    FigureTable,
    steps_per_curve,
)
from quorumlab.sim_core.figures.tables.values import formula_of, is_fixed_setting
from quorumlab.sim_core.figures.tables.wording import values_axis, with_asked_ends
from quorumlab.sim_core.inference.factors import one_run_per_point
from quorumlab.sim_core.inference.stored_bands import MAX_VALUES
from quorumlab.sim_core.model_process.reading.clocks import is_clock_name
from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.means.intervals import Samples
from quorumlab.sim_core.results.outcomes.formulas import is_numeric_setting
from quorumlab.sim_core.results.records.chance import uses_no_randomness
from quorumlab.sim_core.results.series.aligned_runs import AlignedRuns, with_values
from quorumlab.sim_core.results.series.clock_times import ClockTimes
from quorumlab.sim_core.results.series.spans import extreme_steps
from quorumlab.sim_core.results.series.steps import without_settings
from quorumlab.sim_core.settings.figures import STEP
from quorumlab.sim_core.settings.metrics.names import COLUMNS
from quorumlab.sim_core.text.formatting import some
from quorumlab.sim_core.text.messages import expect_known

MAX_STEPS = 5_000
MAX_ROWS = 100_000
EXTENDED = {
    "last": "runs that stopped early keep their final value",
    "zero": "runs that stopped early count as 0",
}
CUT = "a curve has values only where all its runs have one"


def series_names(source: Source, labels: Collection[str]) -> list[str]:
    """Return the names of the given points' series, read from the first chunk of their steps."""
    assert source.steps_of is not None
    examples = one_run_per_point(source.finished.of_points(labels))
    first = next(iter(source.steps_of(examples or source.finished[:1])), None)
    columns = () if first is None else without_settings(first.columns)
    return [name for name in columns if name not in COLUMNS]


def is_named_like_a_time(name: str, unit: str) -> bool:
    """Return whether a series has the name of a clock. `unit`, from `output.time`, is another name."""
    return is_clock_name(name) or unit in (name, name.rpartition(".")[2])


def entries_over_time(
    entries: Sequence[Entry], series: Sequence[str], source: Source, clock: str | None
) -> tuple[Entry, ...]:
    """Return the entries, and mark the formulas that use no result.

    Args:
        entries: The entries of `y`.
        series: The names of all series of the runs.
        source: The runs of the figure.
        clock: The series that holds the time, or None for steps.

    Raises:
        UserError: A formula uses something other than series, numeric settings and the time.
    """
    marked = []
    for entry in entries:
        operands = [
            name for name in formula_of(entry.name, series).operands if name != (clock or STEP)
        ]
        others = [name for name in operands if name not in series]
        expect_known(
            "series", [name for name in others if not is_numeric_setting(source.runs, name)], series
        )
        is_theory = operands == others and all(
            is_fixed_setting(name, source.runs) for name in others
        )
        marked.append(entry._replace(is_theory=is_theory))
    return tuple(marked)


def expect_of_clock(runs: AlignedRuns) -> None:
    """Check that each series has a row for each time. This always holds in a stepped model."""
    clock = runs.clock
    if clock is None or (runs.records.horizon > 1).any():
        return
    table = clock.rpartition(".")[0]
    others = sorted(runs.of_other_length)
    others = [name for name in others if not (table and name.rpartition(".")[0] == table)]
    if others:
        raise UserError(
            f"x: {some(others)} has another length than {clock}, so the times of its values are "
            "unknown. Return both as columns of one table, as in {'log': rows}, or use x: step"
        )


class TimeCourses:
    """Reads the runs once for several tables, each of which shows some of the entries."""

    def __init__(
        self,
        subject: Subject,
        series: Sequence[str],
        clock: str | None = None,
        *,
        kind: str | None = None,
    ) -> None:
        """Find the steps, or the times of the clock.

        Args:
            subject: The contents of the figure, with the entries of all tables.
            series: The names of all series of the runs.
            clock: The series that holds the time, or None for steps.
            kind: The kind of the figure.
        """
        source = subject.source
        assert source.steps_of is not None
        self._subject = subject
        self._clock = clock
        self._is_stacked = kind == "shares"
        self._has_runs = kind == "runs"
        self._has_means = bool(not self._has_runs or subject.controls or subject.estimate.is_asked)
        is_plain = kind in (None, "line") and not (subject.controls or subject.estimate.is_asked)
        self._has_bands = source.has_bands and is_plain
        self._formulas = {entry.name: formula_of(entry.name, series) for entry in subject.entries}
        self._operands = {
            name: [
                operand for operand in formula.operands if operand in series and operand != clock
            ]
            for name, formula in self._formulas.items()
        }
        used = list(
            dict.fromkeys(operand for operands in self._operands.values() for operand in operands)
        )
        self._used = used or [clock or series[0]]  # a formula without series needs steps too
        self._labels = {*subject.labels, *(subject.controls.labels if subject.controls else ())}
        finished = source.finished.of_points(self._labels)
        self._runs = AlignedRuns(source.steps_of, finished, self._used, clock)

    @property
    def has_series(self) -> bool:
        """Whether the clock and the entries have more than one value per run."""
        return all(map(self._runs.has_steps, [*filter(None, [self._clock]), *self._used]))

    @property
    def does_clock_fall(self) -> bool:
        """Whether the clock goes back within some run."""
        return self._runs.does_clock_fall

    def tables(self, subjects: Sequence[Subject]) -> list[FigureTable | None]:
        """Return a table for each subject, or None if its entries have values at fewer than two steps.

        Raises:
            UserError: A series does not belong to the clock, the study must set `after_end`, the
                runs have too few times in common, or shares are negative.
        """
        expect_of_clock(self._runs)
        self._expect_known_values()
        if self._has_means:
            self._runs.check_ends(name for names in self._operands.values() for name in names)
        subject = self._subject
        courses = {}
        for table_subject in subjects:
            for entry, grid in zip(table_subject.entries, self._grids(table_subject), strict=True):
                name = entry.name
                if len(grid) > 1:
                    courses[name] = self._course(name, grid)
        theories = {entry.name for entry in subject.entries if entry.is_theory}
        for name in theories & courses.keys():
            add_theory(subject, courses[name], self._clock)
        measured = [course for name, course in courses.items() if name not in theories]
        if measured:
            add_runs(subject, self._runs, measured, has_bands=self._has_bands)
        return [
            self._table(table_subject, [courses[entry.name] for entry in table_subject.entries])
            if all(entry.name in courses for entry in table_subject.entries)
            else None
            for table_subject in subjects
        ]

    def _expect_known_values(self) -> None:
        """Refuse to combine points whose uneven times may be a solver's, between which nothing is known."""
        subject = self._subject
        times = self._runs.times
        if self._clock is None or times.are_samples or not self._has_means:
            return
        are_shared = all(map(times.are_shared, _points_of_marks(subject)))
        if not are_shared and uses_no_randomness(self._runs.records):
            raise UserError(
                f"x: a ratio or a mean of several points needs their values at the same {self._clock}, "
                "but these points report at different times, as a solver with adaptive steps does. "
                "Let the model report at the same times in all points (for SciPy, with t_eval), or "
                "draw each point alone, with its factors as color and without relative_to"
            )

    def _grids(self, subject: Subject) -> list[Values]:
        """Return the grid of each entry. A formula without series has all steps of the others."""
        operands = [self._operands[entry.name] for entry in subject.entries]
        grids = [self._runs.grid(names) for names in operands if names]
        grids = grids or [self._runs.grid([name]) for name in self._used]  # those of other panels
        common_grid = np.unique(np.concatenate(grids))
        return [
            self._runs.grid(names) if names and not self._is_stacked else common_grid
            for names in operands
        ]

    def _course(self, name: str, grid: Values) -> Course:
        notes: dict[str, None] = {}
        if (
            self._has_bands or self._subject.estimate.needs_runs
        ):  # all runs of a point are in memory
            n_runs = max(map(len, self._runs.records.by_point.values()))
            stride = math.ceil(n_runs * len(grid) / MAX_VALUES)
            if stride > 1:
                grid = np.union1d(grid[::stride], grid[-1:])
                notes[f"one in {stride:,} steps is shown"] = None
        sums = MarkSums(self._subject, len(grid))
        return Course(self._formulas[name], self._operands[name], grid, sums, notes=notes)

    def _table(self, subject: Subject, courses: Sequence[Course]) -> FigureTable | None:
        source = subject.source
        is_stacked = self._is_stacked
        numbers = [self._numbers(course) for course in courses]
        if is_stacked:
            numbers = as_shares(subject, numbers, is_whole=False)
        times = self._runs.times if self._clock else None
        rows, is_thinned = _rows(subject, courses, numbers, times, is_stacked=is_stacked)
        lost = subject.failed | (self._labels & source.lost.keys())
        is_cut = any(course.is_cut for course in courses)
        if rows[STEP][rows["value"].notna()].nunique() < 2:
            has_values = is_cut or lost or (times is not None and times.are_samples)
            if not has_values or (lost and not self._has_runs):
                return None
            if not self._has_runs:
                raise UserError(
                    f"x: fewer than two values of {self._clock or STEP} have a result of all runs of "
                    "a curve and of its control. Let every run report a value from its start, set "
                    "after_end if runs end early, or draw single runs with kind: runs, and without "
                    "relative_to or an estimator"
                )
        time_at = partial(source.time.at, first_step=self._runs.first_step)
        rows["place"] = rows[STEP] if self._clock else time_at(rows[STEP])
        if self._clock is None:
            rows[STEP] = rows[STEP].astype(int)
        if subject.estimate.errorbar == "none":
            rows[["low", "high"]] = np.nan
        has_room = not (is_stacked or subject.is_pooled.any())
        has_intervals = has_room and bool(rows["low"].notna().any())
        used = [name for course in courses for name in course.series]
        is_total = any(source.meanings.of(name).is_count for name in used)
        values = with_asked_ends(
            subject, rows["value"].to_numpy(), rows[["low", "high"]].to_numpy()
        )
        if has_intervals:  # the ticks of a logarithmic axis must go as high as the bands
            values = np.concatenate([values, rows["high"][rows["high"] > rows["value"].max()]])
        y_axis = values_axis(subject, values, is_log="y" in subject.log)
        if is_total and not y_axis.is_titled:
            y_axis = replace(y_axis, name=f"{y_axis.name} so far")
        is_size = subject.estimate.estimator in ("sd", "rms")
        if y_axis.least == 0 and not (
            is_size or all(course.is_never_negative for course in courses)
        ):
            y_axis = replace(y_axis, least=-math.inf)
        y_axis = replace(y_axis, has_zero=is_total and y_axis.scale == "linear")
        across = self._axis_name()
        sizes = np.array([size for course in courses for size in course.sizes])
        on_marks = self._on_marks(has_intervals=has_intervals)
        on_runs = runs_per_point(sizes)
        if subject.is_theory:
            averaged = subject.arrangement.names(subject.arrangement.averaged)
            on_marks = f"mean over {averaged}" if subject.is_pooled.any() else ""
            on_runs = "computed from the settings"
        extra_notes = dict.fromkeys(note for course in courses for note in course.notes)
        rules = {self._runs.extended.get(name) for name in used}
        conditions = {note: rule in rules for rule, note in EXTENDED.items()}
        # A mean of several points, or a ratio, also ends with the shortest of its points.
        is_combined = bool(subject.controls or subject.is_pooled.any()) and not lost
        is_cut |= is_combined and any(
            np.isnan(each["value"][each["runs"] > 0]).any() for each in numbers
        )
        conditions |= {CUT: is_cut, THINNED: is_thinned}
        extra_notes |= dict.fromkeys(self._on_clock(len(courses[0].grid)) if self._clock else ())
        extra_notes |= dict.fromkeys(note for note, holds in conditions.items() if holds)
        extra_notes |= dict.fromkeys(subject.on_lacking_ends(finite_rows(rows)) if has_room else ())
        extra_notes |= dict.fromkeys(on_infinity(rows))
        if is_total and y_axis.is_titled:
            extra_notes["the values are totals up to each step"] = None
        if subject.failed:
            effect = (
                "their curves are missing" if subject.arrangement.layout.is_grid else "left out"
            )
            extra_notes[f"points without a result: {len(subject.failed):,} ({effect})"] = None
        if lost - subject.failed and not subject.is_theory:
            extra_notes[f"points with a failed run: {len(lost - subject.failed):,} (no curve)"] = (
                None
            )
        named = {} if self._clock else source.words.named_steps()
        shown = [step for step in named if rows[STEP].min() <= step <= rows[STEP].max()]
        table = FigureTable(
            "areas" if is_stacked else "courses",
            rows,
            subject.arrangement,
            subject.entries,
            Axis("share", least=0, most=1) if is_stacked else y_axis,
            subject.heading,
            subject.all_notes([on_marks, subject.on_apart("curve"), on_runs], *extra_notes),
            number_axis(across, rows["place"].to_numpy(float), is_log="x" in subject.log),
            shows_intervals=has_intervals,
            clock=self._clock,
            has_stairs=times is not None and not times.are_samples,
            named_steps=tuple((time_at(step), named[step]) for step in shown),
            has_unit=source.time.unit != STEP,
        )
        if not self._has_runs:
            return table
        table = with_lines(table, subject, self._runs, courses)
        return table if table.run_rows is not None or rows["value"].notna().any() else None

    def _axis_name(self) -> str:
        """Return the words for the time axis. The index `loss.step` of a series is just `step`."""
        source = self._subject.source
        if self._clock is None:
            return source.words.time(source.time.unit)
        series, _, index = self._clock.rpartition(".")
        is_plain = series in self._used and source.words.title_of_result(self._clock) is None
        return source.words.result(index if is_plain else self._clock)

    def _on_clock(self, n_times: int) -> Iterator[str]:
        runs = self._runs
        if not runs.times.are_samples:
            yield "each value lasts until the next event, or until the curve ends"
        if not runs.times.is_complete:
            yield f"sampled at {n_times:,} even times, so a shorter state can be missed"

    def _numbers(self, course: Course) -> Numbers:
        numbers = course.sums.numbers()
        if "sd" not in numbers:
            return numbers
        subject = self._subject
        sizes = course.seen.event_sizes(course.series, subject.source.runs)
        sd = numbers.pop("sd")
        do_agree = sd == 0
        low = sd  # reused, since a large figure has millions of these numbers
        high = np.full_like(sd, np.nan)
        for mark in np.flatnonzero(~subject.is_pooled):
            samples = Samples(numbers["runs"][mark].astype(float), numbers["value"][mark], sd[mark])
            label = subject.labels[subject.arrangement.first_cells[mark]]
            low[mark], high[mark] = samples.ends(sizes.get(label))
        return numbers | {"low": low, "high": high, CLOSES: do_agree & np.isnan(low)}

    def _on_marks(self, *, has_intervals: bool) -> str:
        arrangement = self._subject.arrangement
        is_pooled = self._subject.is_pooled.any()
        mean = f"mean over {arrangement.names(arrangement.averaged)}" if is_pooled else "mean"
        if self._is_stacked:
            return f"shares of the {mean}"
        if not self._has_bands:
            return self._subject.on_estimate(has_ends=has_intervals)
        median = f"{mean} of each point's median" if is_pooled else "median"
        return f"{median}, and the central 50 % and 95 % of the runs" if has_intervals else median


def _points_of_marks(subject: Subject) -> list[set[str]]:
    """Return the labels of the points that each mark is computed from, with their controls."""
    points: list[set[str]] = [set() for _ in subject.arrangement.first_cells]
    for labels in (subject.labels, *([subject.controls.labels] if subject.controls else [])):
        for mark, label in zip(subject.arrangement.marks, labels, strict=True):
            points[mark].add(label)
    return points


def _rows(
    subject: Subject,
    courses: Sequence[Course],
    numbers: Sequence[Numbers],
    times: ClockTimes | None,
    *,
    is_stacked: bool,
) -> tuple[pd.DataFrame, bool]:
    """Return the rows of all curves, and whether any curve has been thinned."""
    first_cells = subject.arrangement.first_cells
    max_steps = steps_per_curve(len(first_cells) * len(courses), MAX_STEPS, MAX_ROWS)
    parts = []
    is_thinned = False
    points = _points_of_marks(subject)
    for place, (course, entry_numbers) in enumerate(zip(courses, numbers, strict=True)):
        marks, is_neutral = theory_once(subject, subject.entries[place], entry_numbers["value"])
        kept = []
        for mark in marks:
            values = entry_numbers["value"][mark]
            if times is None:
                steps = with_values(values, course.grid)
            else:
                labels = () if subject.entries[place].is_theory else points[mark]
                own = np.flatnonzero(times.of_curve(labels, course.grid))
                steps = own[with_values(values[own], np.arange(len(own), dtype=float))]
            layers = (
                numbers if is_stacked else [entry_numbers]
            )  # the layers of a stack need the same steps
            curves = np.array([layer["value"][mark, steps] for layer in layers])
            kept.append(steps[extreme_steps(curves, max_steps, is_log="x" in subject.log)])
            is_thinned = is_thinned or len(kept[-1]) < len(steps)
        of_rows = np.repeat(marks, list(map(len, kept)))
        steps = np.concatenate(kept)
        rows = subject.rows(first_cells[of_rows], place, is_neutral=is_neutral)
        names = dict.fromkeys([*("value", "low", "high", "runs"), *entry_numbers])
        columns = {name: entry_numbers[name][of_rows, steps] for name in names}
        parts.append(rows.assign(step=course.grid[steps], **columns))
    return pd.concat(parts, ignore_index=True).astype({"runs": int}), is_thinned
