"""Notice when a difference in last values only comes from runs that end before the others.

In another program's table, a short run may be complete, or it may have been cut off. Suppose that a
total grows alike at two points, but the runs of one point end at step 60 and not at 100. Their last
values are clearly lower, although the points do not differ. So the points are compared again at the
last step that all their runs reach, and the verdict is withheld if the difference is not there.

`column.py` asks this only if the runs end at different steps.
"""

from __future__ import annotations

from collections.abc import Mapping

from quorumlab.sim_core.analysis.comparison.cautions import Evidence
from quorumlab.sim_core.analysis.comparison.claims import Caution
from quorumlab.sim_core.analysis.comparison.pairing import Key, RunValues
from quorumlab.sim_core.analysis.courses import Course
from quorumlab.sim_core.system.machine import shell

Courses = Mapping[str, Mapping[Key, Course]]
"""The course of a metric in each run, by the point's label and the run's key."""
LENGTH_LEVEL = 0.2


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
    step = min(every)
    full = max(every)
    lengths = Evidence.of(_as_points(ends), last.labels, LENGTH_LEVEL, is_binary=False).found
    if not lengths.difference or (lengths.p or 0.0) >= LENGTH_LEVEL:
        return None
    values = {x: {key: course.at(step) for key, course in own.items()} for x, own in runs.items()}
    found = Evidence.of(_as_points(values), last.labels, last.alpha, is_binary=False).found
    agrees = (found.difference or 0.0) * (last.found.difference or 0.0) > 0
    if agrees and (found.p or 0.0) < last.alpha:
        return None
    label = last.labels[0 if lengths.difference < 0 else 1]
    early = [end for end in ends[label].values() if end < full]
    where = f"{min(early):g}" + (f" to {max(early):g}" if max(early) > min(early) else "")
    alike, own = (shell.quote(f"last({metric}{w})") for w in (f"[:{int(step) + 1}]", ""))
    return Caution(
        f"{len(early)} of {len(ends[label])} runs of {label} end at step {where}",
        f", not {full:g}. To compare all runs at step {step:g}, pass --metric {alike}. "
        f"If they are complete, pass --metric {own}",
        (label,),
    )


def _as_points(values: Mapping[str, Mapping[Key, float]]) -> dict[str, RunValues]:
    return {label: RunValues.of(own) for label, own in values.items()}
