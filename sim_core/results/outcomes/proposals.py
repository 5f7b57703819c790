"""Propose the outcomes of one series from its courses in some runs. `choice.py` lists the rules.

All points must get the same outcomes, or they could not be compared. The runs therefore vote with
their patterns, regardless of their point. A pattern needs only a quarter of the non-constant runs,
since often only some points have an outbreak or a cycle.

For example, `ill` makes one pulse and returns to 0 in 8 of 24 runs, and just dies out in the others.
The proposal for all runs is `max(ill)`, with `argmax(ill)` as a further outcome. A `stock` that keeps
fluctuating for 200 steps gets `mean(stock[100:])` and `std(stock[100:])`. The first half is left
out, because it may still depend on how the run started. `_window` chooses that part.

In a study of interventions, the courses begin at the first intervention, and no window begins
earlier.

A function may return a log with a row for each event, whose first column is the time. Each row is
valid until the next, so a mean over the rows would give a busy minute more weight than a quiet
hour. The time column is the *clock*. The clock gets no outcome, and means are weighted by it:
`mean(present, over=time)`.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from quorumlab.sim_core.results.records.courses import FEWEST_VALUES, Course, Pattern
from quorumlab.sim_core.results.records.interventions import first_change
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.settings.metrics.expressions import LENGTH, MAX_STEP
from quorumlab.sim_core.settings.metrics.outcomes import Outcome, Statistic

COMMON = 0.25
"""A pattern counts if this share of the non-constant runs has it.

Often only some points have an outbreak or a cycle.
"""
START_UP = 0.3
"""A series begins with a transient if its halves differ by this many SDs, on average."""
STAYS_AWAY = 0.05
"""After a pulse or a dip, the level also matters if this share of the return is missing."""
MOST_OF_IT = 0.75
"""Runs have a common second half if most of them cover this share of the longest."""
OVER_TIME = (Statistic.VALUE, Statistic.MEAN, Statistic.PEAK, Statistic.LOW)
LIKE_A_TIME = re.compile(r"(?i)(.*\.)?(t|now|clock|(.*[ _])?time(stamp)?|sim_?time)( *[(\[].*)?")


class Proposal(NamedTuple):
    """The outcomes of one metric."""

    first: list[Outcome]
    further: list[Outcome]
    """The further outcomes come after the first outcomes of all other metrics."""


class Proposer:
    """Proposes outcomes from the courses of the finished runs."""

    def __init__(self, runs: Sequence[RunRecord]) -> None:
        self._runs = runs
        self.courses: dict[str, list[Course]] = {}
        for run in runs:
            for metric, course in run.courses.items():
                self.courses.setdefault(metric, []).append(course)
        self._has_changes = any(
            course.pattern != Pattern.CONSTANT
            for courses in self.courses.values()
            for course in courses
        )
        self.start = first_change(runs)
        self._whole = "", "the whole run"
        """The steps that the courses cover, as a slice and in words."""
        if self.start:
            self._whole = f"[{self.start}:]", f"the steps from {self.start:,} on"
        self.horizons = {run.horizon for run in runs}
        self.is_table = self.horizons == {0}
        """Whether the runs are from another program's table. Its steps may be years or seconds."""
        self._are_lists = self.horizons == {1}
        """Whether the series are lists returned by a function, which need not be time series."""
        self.clock = self._clock() if self._are_lists else None
        """The series with the time of each row, if the rows are unevenly spaced in time."""

    def _clock(self) -> str | None:
        names = next((run.metrics for run in self._runs if run.courses), ())
        first = next((name for name in names if name in self.courses), None)
        if first is None or not LIKE_A_TIME.fullmatch(first):
            return None
        courses = self.courses[first]
        is_clock = all(course.is_total for course in courses) and len(self.courses) > 1
        return first if is_clock and not all(course.is_even for course in courses) else None

    def _is_logged(self, metric: str) -> bool:
        """Return whether a series has a value for each time of the clock."""
        run_courses = (
            run.courses for run in self._runs if {metric, self.clock} <= run.courses.keys()
        )
        same_ends = [
            courses[metric].last_step == courses[str(self.clock)].last_step
            for courses in run_courses
        ]
        return bool(same_ends) and all(same_ends)

    def proposal(self, metric: str) -> Proposal:
        """Return the outcomes that suit the pattern of a series."""
        proposed = self._by_pattern(metric)
        if not self._is_logged(metric):
            return proposed
        # A spread over rows and a row number say nothing about behaviour over time.
        further = [outcome for outcome in proposed.further if outcome.statistic in OVER_TIME]
        first, further = (
            [*map(self._weighted, outcomes)] for outcomes in (proposed.first, further)
        )
        return Proposal(first, further)

    def _weighted(self, outcome: Outcome) -> Outcome:
        if outcome.statistic != Statistic.MEAN:
            return outcome
        name = f"{outcome.name.removesuffix(')')}, over={self.clock})"
        span = str(self.clock)
        if outcome.name.endswith("])"):
            span += f" ({outcome.detail.removeprefix('mean of ')})"
        words = f"{outcome.metric}, averaged over {span}"
        return outcome._replace(name=name, words=words, detail=f"mean over {span}")

    def _by_pattern(self, metric: str) -> Proposal:
        courses = self.courses.get(metric, [])
        changing = [course for course in courses if course.pattern != Pattern.CONSTANT]
        last = Outcome(metric, metric)
        if not changing:
            return Proposal([last._replace(is_minor=bool(courses) and self._has_changes)], [])
        votes = Counter(course.pattern for course in changing)
        min_votes = COMMON * len(changing)
        fluctuates = votes[Pattern.FLUCTUATES] >= min_votes
        level = list(self._of_fluctuation(metric, changing)) if fluctuates else [last]
        excursion = max(Pattern.PULSE, Pattern.DIP, key=votes.__getitem__)
        # If every excursion returns to its start, its extreme is sufficient. Otherwise the level
        # also matters, and comes first unless at least half of the changing runs make an excursion.
        if votes[excursion] >= max(min_votes, votes[Pattern.FLUCTUATES] / 2):
            extreme, time = (_of_pulse if excursion == Pattern.PULSE else _of_dip)(
                metric, self.start
            )
            origin = float(excursion == Pattern.DIP)
            if sum(abs(course.end_height - origin) > STAYS_AWAY for course in changing) < min_votes:
                return Proposal([extreme], [time])
            if 2 * votes[excursion] < len(changing):
                return Proposal(level[:1], [extreme, time])
            return Proposal([extreme, level[0]], [time])
        if fluctuates and self._end_by_themselves(changing):
            return Proposal([last], level[:1])  # the state that has ended the run comes first
        if not fluctuates and len({run.metrics.get(metric) for run in self._runs}) == 1:
            # All runs end at the same value, as when everyone has adopted. Only their paths can
            # differ.
            return Proposal([_mean(metric, *self._whole), last], [])
        return Proposal(level[:1], level[1:])

    def _of_fluctuation(self, metric: str, courses: Sequence[Course]) -> Iterator[Outcome]:
        window, span = self._window(courses)
        yield _mean(metric, window, span)
        if window and self.have_unequal_lengths(metric):
            # A window repeats the final state of a run that has ended, which would lower the
            # spread.
            if _has_start_up(courses):
                return
            window, span = self._whole
        words = f"the standard deviation of {metric} over {span}"
        yield Outcome(f"std({metric}{window})", metric, Statistic.SPREAD, words, f"SD of {span}")

    def have_unequal_lengths(self, metric: str) -> bool:
        """Return whether some runs end before others that had the same limit."""
        if self.is_table:
            ends = [course.last_step for course in self.courses[metric]]
            first = min(course.first_step for course in self.courses[metric])
            return min(ends) - first < 0.95 * (max(ends) - first)  # times may be irregular
        lengths = {(run.horizon, run.details.get(LENGTH, run.horizon)) for run in self._runs}
        return not self._are_lists and len(lengths) > len(self.horizons)

    def _window(self, courses: Sequence[Course]) -> tuple[str, str]:
        """Return the part of a fluctuating series to describe, as a slice and in words."""
        first = min(course.first_step for course in courses)
        ends = [course.last_step + 1 for course in courses]
        if self._are_lists:
            n = int(min(ends)) // 2
            if _has_start_up(courses) and n >= max(FEWEST_VALUES, max(ends) / 10):
                return f"[-{n}:]", f"its last {n:,} values"
            return "", "all its values"
        if self._end_by_themselves(courses) or max(ends) > MAX_STEP:
            return self._whole
        if len(self.horizons) > 1:
            n = max(1, (min(self.horizons) - self.start) // 2)
            return f"[-{n}:]", f"the last {n:,} steps"
        if self.is_table:  # a window takes whole numbers, and negative ones count from the end
            last = max(ends) - 1
            start = math.ceil((first + last) / 2)
            is_late_half = 0 <= start <= first + MOST_OF_IT * (last - first)
            return (f"[{start}:]", f"the steps from {start} on") if is_late_half else self._whole
        (horizon,) = self.horizons
        stop = max(run.details.get(LENGTH, horizon) for run in self._runs)
        middle = (self.start + stop) // 2
        window = f"[{middle}:]" if stop == horizon else f"[{middle}:{stop}]"
        return window, f"the last {stop - middle:,} steps"

    def _end_by_themselves(self, courses: Sequence[Course]) -> bool:
        """Return whether most runs end long before the longest, leaving no common second half."""
        if self._are_lists or len(self.horizons) > 1:
            return False
        first = min(course.first_step for course in courses)
        lengths = np.array([course.last_step - first for course in courses])
        return bool(np.median(lengths) < MOST_OF_IT * lengths.max())


def _has_start_up(courses: Sequence[Course]) -> bool:
    return bool(abs(np.mean([course.drift for course in courses])) > START_UP)


def _mean(metric: str, window: str, span: str) -> Outcome:
    words = f"{metric}, averaged over {span}"
    return Outcome(f"mean({metric}{window})", metric, Statistic.MEAN, words, f"mean of {span}")


def _of_pulse(metric: str, start: int) -> tuple[Outcome, Outcome]:
    series, named, since = _from_step(metric, start)
    height = f"the peak of {named}"
    time = f"the time to the peak of {named}"
    return (
        Outcome(f"max({series})", metric, Statistic.PEAK, height, f"peak{since}"),
        Outcome(f"argmax({series})", metric, Statistic.PEAK_TIME, time, f"step of the peak{since}"),
    )


def _of_dip(metric: str, start: int) -> tuple[Outcome, Outcome]:
    series, named, since = _from_step(metric, start)
    depth = f"the lowest value of {named}"
    time = f"the time to the lowest value of {named}"
    when = f"step of the lowest value{since}"
    return (
        Outcome(f"min({series})", metric, Statistic.LOW, depth, f"lowest value{since}"),
        Outcome(f"argmin({series})", metric, Statistic.LOW_TIME, time, when),
    )


def _from_step(metric: str, start: int) -> tuple[str, str, str]:
    """Return a series from a step on, as an expression and in words, and its start in words."""
    if not start:
        return metric, metric, ""
    since = f" from step {start:,} on"
    return f"{metric}[{start}:]", f"{metric}{since}", since
