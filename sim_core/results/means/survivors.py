"""The rule that a mean covers all runs of its point, or there is none.

A run has no value if it is *lost*, that is failed or quarantined, or if it has finished without one.
Neither is likely to be random. If the runs with the longest queues overflow, the mean wait of the
others is far too low. So such a point has no mean, and no other estimate over its runs, in any output.
Only `observed(x)` asks for the mean of the runs that have a value. Runs that have not ended do not count.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

import numpy as np

from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of, whole_runs
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.meanings import Meanings
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.messages import counted

LOST = (State.FAILED, State.QUARANTINED)


def has_mean(values: Values | Sequence[float | None], name: str, meanings: Meanings) -> bool:
    """Return whether a point has a mean, given the value of each run that has ended, or None or NaN.

    >>> [has_mean([1.0, None], name, Meanings()) for name in ("wait", "observed(wait)")]
    [False, True]
    """
    n_missing = np.isnan(np.asarray(values, dtype=np.float64)).sum()
    return bool(n_missing < len(values) and (not n_missing or meanings.skips_missing(name)))


def ended_values(records: Iterable[RunRecord], name: str) -> dict[str, list[float | None]]:
    """Return the value of each run that has ended, by label. That of a lost run is None."""
    points: dict[str, list[float | None]] = {}
    for run in records:
        if run.state == State.FINISHED:
            points.setdefault(run.label, []).append(run.metrics.get(name))
        elif run.state in LOST:
            points.setdefault(run.label, []).append(None)
    return points


def points_with_mean(records: Sequence[RunRecord], name: str) -> set[str]:
    """Return the labels of the points that have a mean of a metric."""
    meanings = meanings_of(records)
    points = ended_values(records, name).items()
    return {label for label, values in points if has_mean(values, name, meanings)}


def ways_to_a_mean(name: str) -> str:
    """Return the advice for a metric that some runs have no value of."""
    return f"Write fill({name}, 0) to count them as 0, or observed({name}) to leave them out"


def on_missing_values(records: Sequence[RunRecord], names: Iterable[str]) -> Iterator[Doubt]:
    """Yield one warning if some finished runs of a point have a value of a metric, and others none."""
    meanings = meanings_of(records)
    finished = [run for run in records if run.state == State.FINISHED]
    withheld: dict[str, list[Values]] = {}
    for name in dict.fromkeys(names):
        for values in ended_values(finished, name).values():
            runs = np.array(values, dtype=np.float64)
            if not (has_mean(runs, name, meanings) or np.isnan(runs).all()):
                withheld.setdefault(name, []).append(runs)
    if withheld:
        first, points = next(iter(withheld.items()))
        runs = np.concatenate(points)
        n_missing = np.isnan(runs).sum()
        yield Doubt(
            "missing-values",
            f"{{subject}} has no mean at {counted(len(points), 'point')}, where {n_missing:,} of "
            f"{len(runs):,} runs {'has' if n_missing == 1 else 'have'} no value",
            tuple(withheld),
            ways_to_a_mean(first),
        )


def lost_runs(records: Sequence[RunRecord]) -> Counter[str]:
    """Return the number of lost runs of each point that has any, by label."""
    return Counter(record.label for record in records if record.state in LOST)


def runs_of_whole_points(records: Sequence[RunRecord]) -> list[RunRecord]:
    """Return the finished runs of the points that have lost none."""
    lost = lost_runs(records)
    return [run for run in records if run.state == State.FINISHED and run.label not in lost]


def on_lost_runs(records: Sequence[RunRecord]) -> Iterator[Doubt]:
    """Yield a warning that names the points without a mean, if there are any."""
    lost = lost_runs(records)
    if lost:
        runs = whole_runs(records)
        yield Doubt(
            "lost-runs",
            f"{lost_runs(runs).total():,} of {len(runs):,} runs have failed or are quarantined, so there "
            "are no means for {subjects}",
            tuple(lost),
            "The table of runs has the errors, and observed(NAME) gives the mean of the other runs.",
        )
