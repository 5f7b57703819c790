"""Run records as the ledger gives them, made up for tests of comparisons, reports and searches."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np

from quorumlab.sim_core.built_in.adapter.metric_meanings import METRICS
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.settings.metrics.meanings import Meanings

NETWORK = Meanings(METRICS)


def record(label: str, replicate: int, metrics: dict[str, Any], **changes: Any) -> RunRecord:
    """Return a finished run of a point."""
    fields: dict[str, Any] = {
        "run_id": f"{label}{replicate}",
        "label": label,
        "replicate": replicate,
        "seed": 1,
        "steps": 1,
        "horizon": 1,
        "metrics": metrics,
        "meanings": NETWORK,
    }
    return RunRecord(**(fields | changes))


def records(
    label: str, seed: int = 1, **values: Sequence[float | None] | np.ndarray
) -> list[RunRecord]:
    """Return a run per value; every metric has the same number of values."""
    n = len(next(iter(values.values())))
    return [
        record(label, i, {metric: v[i] for metric, v in values.items()}, seed=seed)
        for i in range(n)
    ]
