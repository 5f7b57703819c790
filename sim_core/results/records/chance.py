"""Find out whether results depend on chance, which decides how a constant is interpreted.

Identical replicates do not prove that a model is exact, since it may have ignored its seed, or missed a
rare event. So the model must be declared to use no randomness, or the first run of each point must have
shown that it draws no random number. In both cases, the runs must not contradict that.
`inference/column.py` explains the consequences for verdicts.

This is decided when results are read, because it depends on the experiment's settings, and experiments
with different settings share runs.
"""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.names import RESOURCES


def replicates_differ(records: Sequence[RunRecord]) -> bool:
    """Return whether two runs of one point differ in a metric, or in the course of its series."""
    first_runs: dict[str, RunRecord] = {}
    for record in records:
        if record.state != State.FINISHED:
            continue
        other = first_runs.setdefault(record.label, record)
        if record.details.get("replicates_differ"):  # in metrics that were not read
            return True
        if any(
            value != other.metrics.get(metric)
            for metric, value in record.metrics.items()
            if metric not in RESOURCES
        ):
            return True
        # Two runs can end alike and still differ in the peak or the mean of a series.
        common_series = record.courses.keys() & other.courses.keys()
        if any(record.courses[name][:2] != other.courses[name][:2] for name in common_series):
            return True
    return False


def uses_no_randomness(records: Sequence[RunRecord]) -> bool:
    """Return whether the model is known to use no randomness, and its replicates agree."""
    if records and (all(record.is_deterministic for record in records) or _draw_nothing(records)):
        return not replicates_differ(records)
    n_finished = sum(record.state == State.FINISHED for record in records)
    return (
        any(record.details.get("uses_no_randomness") for record in records)
        and n_finished > len({record.label for record in records})
        and not replicates_differ(records)
    )


def _draw_nothing(records: Sequence[RunRecord]) -> bool:
    """Return whether each point has a run that has drawn no random number, and no uncertain input."""
    cleared = {record.label for record in records if record.details.get("draws_nothing")}
    return bool(cleared) and all(
        record.label in cleared and not record.drawn and record.details.get("reproducible", True)
        for record in records
    )
