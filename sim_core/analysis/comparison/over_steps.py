"""What the steps before the last say about a verdict on the last one."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from typing import NamedTuple

from quorumlab.sim_core.analysis.comparison.cautions import Evidence
from quorumlab.sim_core.analysis.comparison.claims import Caution
from quorumlab.sim_core.analysis.comparison.differences import Method
from quorumlab.sim_core.analysis.comparison.formatting import apart, plain
from quorumlab.sim_core.analysis.comparison.pairing import Key
from quorumlab.sim_core.analysis.courses import Course

Courses = Mapping[str, Mapping[Key, Course]]
"""By point and run."""
LEVEL = 0.01
"""Of the tests of peaks and means, where there is no verdict for them to contradict."""
RELEVANT = 0.05
"""Share of the larger mean by which peaks or means must differ."""
LENGTH_LEVEL = 0.2


class Crossing(NamedTuple):
    """A difference in the peak or the mean of two curves that their last step does not show."""

    function: str
    metric: str
    label: str
    mean: float
    other_mean: float
    n_read: int | None
    """Runs that the means are of, if those are not all."""

    @property
    def expression(self) -> str:
        """The metric that shows the difference."""
        return f"{self.function}({self.metric})"

    def in_words(self, whose: str = "its") -> str:
        """Return a clause such as `its peak, max(ill), is lower: 142 vs 238`."""
        what = "peak" if self.function == "max" else "average"
        how = "higher" if self.mean > self.other_mean else "lower"
        means = plain(self.mean), plain(self.other_mean)
        mean, other = means if means[0] != means[1] else apart([self.mean, self.other_mean])
        some = f" in the first {self.n_read} runs" if self.n_read else ""
        return f"{whose} {what}, {self.expression}, is {how}: {mean} vs {other}{some}"


def crossing(metric: str, courses: Courses, last: Evidence, shown: int) -> Crossing | None:
    """Return how two curves differ, if the verdict on their last step hides it.

    `shown` is the sign of the difference that the verdict states, or 0. The end of a running total
    hides nothing, unless it is the same everywhere.
    """
    runs = {label: courses.get(label, {}) for label in last.labels}
    are_totals = all(course.is_total for own in runs.values() for course in own.values())
    if not all(runs.values()) or (are_totals and last.found.difference):
        return None
    for function, part in {"max": "peak", "mean": "mean"}.items():
        points = {x: {key: getattr(c, part) for key, c in own.items()} for x, own in runs.items()}
        evidence = Evidence.of(points, last.labels, LEVEL, is_binary=False)
        found = evidence.found
        mean, other = found.mean or 0.0, found.baseline_mean or 0.0
        is_tested = found.p is not None and found.p < (last.alpha if shown else LEVEL)
        is_exact = found.test == Method.COPIES or (
            found.test == Method.NONE and not last.found.difference
        )
        is_relevant = abs(mean - other) > RELEVANT * max(abs(mean), abs(other))
        if (is_tested or is_exact) and is_relevant and (mean - other) * shown <= 0:
            n_read = evidence.n if evidence.n < last.n else None
            return Crossing(function, metric, last.labels[0], mean, other, n_read)
    return None


def early_ends(metric: str, courses: Courses, last: Evidence) -> Caution | None:
    """Say why a difference may only come from runs that end before the others, if it may.

    That is so if one point's runs fall short of the usual length, and the difference is not there
    at the last step that all runs reach.
    """
    runs = {label: courses.get(label, {}) for label in last.labels}
    ends = {x: {k: c.end for k, c in own.items() if c.end is not None} for x, own in runs.items()}
    every = [end for own in ends.values() for end in own.values()]
    if not all(ends.values()) or min(every) == max(every) or every.count(max(every)) < 2:
        return None
    step, full = min(every), max(every)
    lengths = Evidence.of(ends, last.labels, LENGTH_LEVEL, is_binary=False).found
    if not lengths.difference or (lengths.p or 0.0) >= LENGTH_LEVEL:
        return None
    values = {x: {key: course.at(step) for key, course in own.items()} for x, own in runs.items()}
    found = Evidence.of(values, last.labels, last.alpha, is_binary=False).found
    agrees = (found.difference or 0.0) * (last.found.difference or 0.0) > 0
    if agrees and (found.p or 0.0) < last.alpha:
        return None
    label = last.labels[0 if lengths.difference < 0 else 1]
    early = [end for end in ends[label].values() if end < full]
    where = f"{min(early):g}" + (f" to {max(early):g}" if max(early) > min(early) else "")
    alike, own = (shlex.quote(f"last({metric}{w})") for w in (f"[:{int(step) + 1}]", ""))
    return Caution(
        f"{len(early)} of {len(ends[label])} runs of {label} end at step {where}",
        f", not {full:g}. To compare all runs at step {step:g}, pass --metric {alike}. "
        f"If they are complete, pass --metric {own}",
        (label,),
    )
