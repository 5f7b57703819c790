"""Give the runs of each line to the rule, and return its thresholds with the runs that it still wants."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from quorumlab.sim_core.answers.findings import Findings
from quorumlab.sim_core.answers.of_thresholds import with_boundaries
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.inference.factors import Factor, points_of
from quorumlab.sim_core.inference.thresholds.crossings import Curve, sides_of
from quorumlab.sim_core.inference.thresholds.found import Boundary, Line
from quorumlab.sim_core.inference.thresholds.search import Counts, Goal, Search, searched
from quorumlab.sim_core.inference.thresholds.sides import Sample, distances, sample_of
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.methods.thresholds.lines import (
    NO_X,
    Labels,
    PointLine,
    about,
    lines_of,
    with_added,
)
from quorumlab.sim_core.methods.thresholds.results import (
    PointRuns,
    single_values,
    values_over_steps,
)
from quorumlab.sim_core.results.records.chance import uses_no_randomness
from quorumlab.sim_core.results.records.record import settings_by_label
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.text.doubts import Doubt

NO_THRESHOLD = "no-threshold"


class Request(NamedTuple):
    """Replicates that the search wants at one value of a curve."""

    beside: str
    """The label of a user's point on that curve."""
    x: float
    label: str | None
    """The label of the point, if it exists."""
    n_runs: int


def is_whole(x: Factor, half_width: float) -> bool:
    """Return whether only whole numbers may be tried. A smaller half-width asks for fractions."""
    return half_width >= 0.5 and not any(
        isinstance(v, float) and math.isfinite(v) for v in x.levels
    )


def with_thresholds(found: Findings, so_far: History, config: ExperimentConfig) -> Findings:
    """Return findings with the study's thresholds, and a warning for each that cannot be computed."""
    boundaries = []
    warnings = list(found.warnings)
    for name in config.named_thresholds if _has_results(so_far) else ():
        try:
            boundaries.append(Reading(name, config, so_far).boundary)
        except ConfigurationError as error:  # the runs and all other findings must stay readable
            warnings.append(Doubt(NO_THRESHOLD, str(error)))
    found = replace(found, warnings=tuple(warnings))
    return with_boundaries(found, boundaries) if boundaries else found


def searches(config: ExperimentConfig, so_far: History) -> list[Reading]:
    """Return the state of each threshold that has a `half_width`."""
    names = config.searched_thresholds if _has_results(so_far) else ()
    return [Reading(name, config, so_far) for name in names]


def _has_results(so_far: History) -> bool:
    """Return whether any run has finished. Before that, the names of results are unknown."""
    return any(run.state == State.FINISHED for run in so_far.records)


class Reading:
    """One threshold of an experiment, from its runs so far."""

    def __init__(self, name: str, config: ExperimentConfig, so_far: History) -> None:
        """Read the runs.

        Raises:
            ConfigurationError: a factor or a result does not exist.
        """
        self._asked = asked = config.named_thresholds[name]
        given = so_far.as_given()
        self._n_given = dict(zip(given.labels, given.counts, strict=True))
        self._is_exact = uses_no_randomness(given.records)
        records = given.records if asked.half_width is None else so_far.records
        self._points = {point.label: point for point in points_of(so_far.labels, so_far.records)}
        with about(name):
            points = points_of(given.labels, given.records)
            settings = settings_by_label(given.records)
            lines = lines_of(asked, config.comparison.where, points, settings)
            self._x = lines.x
            self._times: list[float] = []
            if lines.x is None:
                steps, self._runs = values_over_steps(records, asked.y, so_far.ledger)
                self._times = config.output.time.at(steps).tolist()
            else:
                self._runs = single_values(records, asked.y, so_far.ledger)
        self.requests: list[Request] = []
        found = list(map(self._line, lines.lines))
        unit = config.output.time.unit
        self.boundary = Boundary(name, asked, lines.x, lines.others, found, lines.rivals, unit)

    def _line(self, line: PointLine) -> Line:
        asked = self._asked
        x = self._x
        curves = [with_added(each, x, self._points) if x else each for each in line.curves]
        labels = frozenset(label for curve in line.curves for label in curve.values())
        read = _LineReader(curves, self._runs, asked.level, self._times, is_exact=self._is_exact)
        planned = {
            place: min(self._n_given[curve[place]] for curve in line.curves)
            for place in line.curves[0]
        }
        ended = {place: min(n, read.n_ended(place)) for place, n in planned.items()}
        first = read.samples(ended)
        if asked.half_width is None or ended != planned:
            search = Search(first, sides_of(first))
        else:
            goal = Goal(
                asked.half_width,
                asked.max_runs / len(curves),
                is_whole=x is not None and is_whole(x, asked.half_width),
                is_time=x is None,
                is_exact=self._is_exact,
            )
            search = searched(first, read.if_ended, goal)
            self.requests += self._requests(line, curves, read.of_points(search.wanted))
        return Line(line.values, labels, search, read.has_met_failure)

    def _requests(
        self, line: PointLine, curves: Sequence[Labels], wanted: Counts
    ) -> Iterator[Request]:
        for given, curve in zip(line.curves, curves, strict=True):
            beside = next(iter(given.values()))
            yield from (Request(beside, x, curve.get(x), n) for x, n in wanted.items())


class _LineReader:
    """Summarises the first replicates at some values of a line."""

    def __init__(
        self,
        curves: Sequence[Labels],
        runs: Mapping[str, PointRuns],
        level: float | None,
        times: Sequence[float],
        *,
        is_exact: bool,
    ) -> None:
        self._curves = curves
        self._runs = runs
        self._level = level
        self._times = times
        self._is_exact = is_exact
        self.has_met_failure = False

    def of_points(self, counts: Counts) -> Counts:
        """Return the replicates of points, given those of the rule. All times are one point."""
        return {NO_X: max(counts.values())} if self._times and counts else counts

    def n_ended(self, x: float) -> int:
        """Return how many replicates have ended at a value, on all curves."""
        return min(len(self._runs[curve[x]].values) if x in curve else 0 for curve in self._curves)

    def if_ended(self, counts: Counts) -> Curve | None:
        """Return the samples that the rule asks for, or None if runs are missing."""
        counts = self.of_points(counts)
        return (
            self.samples(counts) if all(self.n_ended(x) >= n for x, n in counts.items()) else None
        )

    def samples(self, counts: Counts) -> Curve:
        """Return the sample at each value of `x`, or at each time."""
        samples: dict[float, Sample] = {}
        for x, n in counts.items():
            points = [self._runs[curve[x]] for curve in self._curves]
            level = points[1].values[:n] if self._level is None else self._level
            has_failed = any(any(point.has_failed[:n]) for point in points)
            self.has_met_failure |= has_failed
            columns = distances(points[0].values[:n], level).T
            for place, column in zip(self._times or [x], columns, strict=True):
                samples[place] = sample_of(column, is_exact=self._is_exact, has_failed=has_failed)
        return samples
