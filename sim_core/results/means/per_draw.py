"""Count each draw of the uncertain inputs once, however many seeds it has."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from quorumlab.sim_core.results.means.survivors import has_mean
from quorumlab.sim_core.results.records.metric_columns import MetricColumns
from quorumlab.sim_core.results.records.record import Caveats, RunRecord, metric_names
from quorumlab.sim_core.runs.run_row import State


def has_several_seeds(records: Sequence[RunRecord]) -> bool:
    """Return whether any draw has more than one run."""
    return any(record.draw not in (None, record.replicate) for record in records)


def per_draw(records: Sequence[RunRecord]) -> Sequence[RunRecord]:
    """Return a run for each point and draw, with the means over its seeds.

    Runs of one draw are not independent. A draw counts as finished when all its runs are, and has
    no value if its runs have no mean.
    """
    if not has_several_seeds(records):
        return records
    draws: dict[tuple[str, int], list[RunRecord]] = {}
    for record in records:
        number = record.replicate if record.draw is None else record.draw
        draws.setdefault((record.label, number), []).append(record)
    columns = MetricColumns()
    return [_merged(runs, number, columns) for (_, number), runs in draws.items()]


def _merged(runs: Sequence[RunRecord], number: int, columns: MetricColumns) -> RunRecord:
    unfinished = [run for run in runs if run.state != State.FINISHED]
    if unfinished:
        return replace(unfinished[0], replicate=number)
    means: dict[str, float | None] = {}
    meanings = runs[0].meanings
    for name in metric_names(runs):
        of_runs = [run.metrics.get(name) for run in runs]
        values = [value for value in of_runs if value is not None and not math.isnan(value)]
        mean = sum(value / len(values) for value in values)
        if math.isnan(mean) or (len(values) < len(runs) and not has_mean(of_runs, name, meanings)):
            means[name] = None
        else:
            means[name] = values[0] if len(set(values)) == 1 else mean
    details = {key: value for run in runs for key, value in run.details.items()}
    caveats = Caveats(
        tuple(caveat for run in runs for caveat in run.caveats.of_model),
        tuple(caveat for run in runs for caveat in run.caveats.of_analysis),
    )
    metrics = columns.add(means)
    return replace(runs[0], replicate=number, metrics=metrics, details=details, caveats=caveats)
