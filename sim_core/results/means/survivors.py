"""Find the points whose finished runs are only the survivors of failures.

Failures are rarely random. If the runs with the longest queues overflow, the mean wait of the others
is far too low. So a point with a *lost* run, one that has failed or is quarantined, has no mean, no
percentile and no band in data that scripts read. Tables of runs keep its other runs.

Sentences, tables of sweeps and figures may show what the other runs give, because they mark it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from quorumlab.sim_core.results.records.record import RunRecord, whole_runs
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.doubts import Doubt

LOST = (State.FAILED, State.QUARANTINED)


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
            "The table `runs` has the errors, and the results of the other runs.",
        )
