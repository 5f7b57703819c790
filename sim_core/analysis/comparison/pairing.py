"""Pair runs with those of the baseline, and list the runs that are left out."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from quorumlab.sim_core.analysis.comparison.differences import Values
from quorumlab.sim_core.analysis.results import RunRecord
from quorumlab.sim_core.analysis.tables import TableRun
from quorumlab.sim_core.simulation import Metrics

MAX_VALUE = 1e100
"""Larger values count as undefined, because their squares may overflow."""

Result = RunRecord | TableRun
"""A run that may be compared."""
Key = tuple[int, int]
"""Root seed and replicate, which determine the random numbers of a run."""


@dataclass(frozen=True)
class Sample:
    """Paired or independent values of a point and its baseline."""

    values: Values
    baseline: Values
    is_paired: bool
    n_undefined: int


@dataclass(frozen=True)
class LeftOut:
    """Runs that are excluded from the comparison."""

    point: str
    n: int
    reason: str

    def __str__(self) -> str:
        return f"{self.point}: {self.n} {'run' if self.n == 1 else 'runs'} {self.reason}"


def finished_runs(records: Iterable[Result]) -> dict[str, dict[Key, Metrics]]:
    """Return the metrics of finished runs, by label of their point, seed and replicate."""
    found: dict[str, dict[Key, Metrics]] = {}
    for record in records:
        if record.state == "finished":
            runs = found.setdefault(record.label, {})
            runs[record.seed, record.replicate] = record.metrics
    return found


def sample(runs: Mapping[Key, Metrics], baseline: Mapping[Key, Metrics], metric: str) -> Sample:
    """Return the values to compare, paired if point and baseline share any replicate.

    Runs of one seed and replicate share their random numbers, and runs of another seed or
    replicate are independent; so points without common replicates are two samples.
    """
    found, others = _known(runs, metric), _known(baseline, metric)
    common = runs.keys() & baseline.keys()
    if not common:
        n_undefined = len(runs) - len(found) + len(baseline) - len(others)
        return Sample(_array(found.values()), _array(others.values()), False, n_undefined)
    pairs = [key for key in found if key in others]
    values, their_values = ([part[key] for key in pairs] for part in (found, others))
    return Sample(_array(values), _array(their_values), True, len(common) - len(pairs))


def _known(runs: Mapping[Key, Metrics], metric: str) -> dict[Key, float]:
    """Return the values of a metric that are defined, by seed and replicate."""
    values = ((key, runs[key].get(metric)) for key in sorted(runs))
    return {key: value for key, value in values if value is not None and abs(value) < MAX_VALUE}


def _array(values: Iterable[float]) -> Values:
    return np.array([*values], dtype=np.float64)


def left_out(records: Sequence[Result], baseline: str) -> list[LeftOut]:
    """Return the runs that are not compared, and why, in order of points."""
    found: dict[tuple[str, str], list[Result]] = {}
    for record in records:
        if record.state != "finished":
            found.setdefault((record.label, record.state), []).append(record)
    gaps = [
        LeftOut(label, len(runs), _reason(state, runs)) for (label, state), runs in found.items()
    ]
    return gaps + _without_partner(finished_runs(records), baseline)


def _reason(state: str, runs: Sequence[Result]) -> str:
    error = next((run.error for run in runs if run.error), None)
    word = state if state in ("failed", "quarantined") else f"not finished ({state})"
    return f"{word}: {error}" if error else word


def _without_partner(finished: Mapping[str, Mapping[Key, Metrics]], baseline: str) -> list[LeftOut]:
    """Return the finished runs whose partner has no result."""
    base = finished.get(baseline, {})
    found = []
    for label, runs in finished.items():
        common = len(runs.keys() & base.keys())
        if label == baseline or not common:
            continue
        reason = "without a partner, only from the comparison with {}"
        if len(runs) > common:
            found.append(LeftOut(label, len(runs) - common, reason.format(baseline)))
        if len(base) > common:
            found.append(LeftOut(baseline, len(base) - common, reason.format(label)))
    return found
