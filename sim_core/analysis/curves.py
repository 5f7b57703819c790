"""The values behind a curve over steps, in which runs that stopped early keep their final state."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd

from quorumlab.sim_core.analysis.records import RunRecord, meanings_of
from quorumlab.sim_core.metrics.expressions import LENGTH, parse_expression
from quorumlab.sim_core.metrics.names import COLUMNS, COST, PREFIX, RESOURCES

CARRIED = "runs that stopped early keep their final value"
RUN = ["label", "run_id"]


class Curves(NamedTuple):
    """One series of some runs."""

    values: pd.DataFrame
    """Columns `label`, `run_id`, `step` and `value`."""
    is_carried: bool
    """Whether the final value of a run stands in for later steps."""


def series_behind(metric: str, steps: pd.DataFrame, *, has_cost: bool = False) -> str | None:
    """Return the column of `steps_frame` that a metric or an expression comes from, if any."""
    if metric in RESOURCES or (metric == COST and has_cost):
        return None
    if metric not in steps and (expression := parse_expression(metric, steps)) is not None:
        metric = expression.series
    column = PREFIX + metric if metric in COLUMNS else metric
    return column if column in steps else None


def curves_of(steps: pd.DataFrame, column: str, records: Sequence[RunRecord]) -> Curves:
    """Return a column of `steps_frame` so that its mean is not that of the surviving runs alone.

    Counts per step become cumulative.
    """
    values = steps[[*RUN, "step"]].assign(value=steps[column].astype("float64"))
    if meanings_of(records).of(column).is_count:
        values["value"] = values.groupby(RUN)["value"].cumsum()
    defined = values.dropna(subset="value")
    recorded = np.unique(defined["step"])
    final = defined.groupby(RUN).tail(1)
    early = final[final["step"] < recorded.max(initial=0)]
    if early.empty:
        return Curves(values, is_carried=False)
    has_any = steps.drop(columns=list(COLUMNS), errors="ignore").notna().any(axis=1)
    ends = steps[has_any].groupby(RUN)["step"].max().to_dict()
    runs, later = {(r.label, r.run_id): r for r in records}, []
    for label, run_id, last, value in early.itertuples(index=False):
        record, after = runs[label, run_id], recorded[recorded > last]
        if record.horizon > 1:  # a gap in a run that goes on stays a gap
            length = record.details.get(LENGTH, ends[label, run_id] + 1)
            after = after[(length <= after) & (after < record.steps)]
        later += [(label, run_id, step, value) for step in after]
    if not later:
        return Curves(values, is_carried=False)
    return Curves(
        pd.concat([defined, pd.DataFrame(later, columns=values.columns)]), is_carried=True
    )
