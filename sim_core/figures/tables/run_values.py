"""Turn the records of runs into the table that the statistics of `point_means` read."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import numpy as np
import pandas as pd

from quorumlab.sim_core.results.means.measurements import per_measurement
from quorumlab.sim_core.results.means.per_draw import per_draw
from quorumlab.sim_core.results.means.survivors import points_with_mean
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.run_row import State


def run_values(records: Sequence[RunRecord], metric: str, labels: Iterable[str]) -> pd.DataFrame:
    """Return `label`, `pairing`, `state`, `value` and `has_mean` of the runs of some points.

    A row is one independent measurement. So the runs of one draw have one row, and so have runs
    that share a measured time. `value` is NaN unless the run has finished with a value, and
    `has_mean` says whether the run's point has estimates over its runs.
    """
    wanted = set(labels)
    runs = per_measurement(per_draw([run for run in records if run.label in wanted]), metric)
    values = [run.metrics.get(metric) if run.state == State.FINISHED else None for run in runs]
    with_mean = points_with_mean(runs, metric)
    return pd.DataFrame(
        {
            "label": pd.Series([run.label for run in runs], dtype=object),
            "pairing": np.fromiter((run.pairing for run in runs), dtype=object),
            "state": pd.Series([run.state for run in runs], dtype=object),
            "value": np.array(values, dtype=float),
            "has_mean": np.array([run.label in with_mean for run in runs], dtype=bool),
        }
    )
