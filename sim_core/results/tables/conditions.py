"""Keep the columns of a table of conditions from passing for courses in time.

`runs/records/conditions.py` says which tables these are. Their columns give no metric, no course and no
steps. An expression that the user writes, such as `mean(delay)`, can still read them.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from quorumlab.sim_core.results.records.chance import replicates_differ
from quorumlab.sim_core.results.records.metric_columns import MetricColumns
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.records.conditions import CONDITIONS
from quorumlab.sim_core.settings.metrics.names import own_name, under_own_names
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.messages import joined, listed

NO_COURSE = "no-course-in-time"


def without_conditions(records: list[RunRecord]) -> list[RunRecord]:
    """Return runs without the last rows of their tables of conditions, and with a warning."""
    tables = _tables(records)
    if not tables:
        return records
    runs = without_metrics(records, {name for each in tables.values() for name in each["series"]})
    if not runs[0].meanings.defined:  # named outcomes already say how to read the rows
        runs[0] = runs[0].with_warnings(list(_advice(tables)))
    return runs


def series_of_conditions(records: Sequence[RunRecord], apart_from: str) -> set[str]:
    """Return the stored names of the series that come from tables of conditions, but for one table."""
    tables = _tables(records).items()
    return {name for table, each in tables if table != apart_from for name in each["series"]}


def without_metrics(records: Sequence[RunRecord], stored: Collection[str]) -> list[RunRecord]:
    """Return the runs of an experiment without some metrics, whose series are marked as columns."""
    names = frozenset(under_own_names(dict.fromkeys(stored), taken=()))
    meanings = replace(records[0].meanings, columns=names)
    # The metrics that remain may be the same in all replicates.
    note = {"replicates_differ": True} if replicates_differ(records) else {}
    columns = MetricColumns()
    return [
        replace(
            run,
            metrics=columns.add({k: v for k, v in run.metrics.items() if k not in names}),
            meanings=meanings,
            details=run.details | note,
        )
        for run in records
    ]


def _tables(records: Sequence[RunRecord]) -> dict[str, dict[str, list[str]]]:
    """Return the notes of all runs. One run suffices, since a short table may lack the signs."""
    tables: dict[str, dict[str, list[str]]] = {}
    for run in records:
        for table, note in run.details.get(CONDITIONS, {}).items():
            known = tables.setdefault(table, note)
            if known != note:
                tables[table] = {k: list(dict.fromkeys([*known[k], *note[k]])) for k in note}
    return tables


def _advice(tables: Mapping[str, Mapping[str, list[str]]]) -> Iterator[Doubt]:
    for table, note in tables.items():
        numbers = [own_name(name) for name in note["series"]]
        yield Doubt(
            NO_COURSE,
            f"The rows of the table {table} differ in {joined(note['strings'])} and have no clock, "
            f"so they are not steps in time, and nothing is averaged over them: {listed(numbers)}",
            (table,),
            "To compare the rows, name all columns that identify one, as in "
            f"within=[{note['strings'][0]},...]. To average them, name an outcome such as "
            f"mean({numbers[-1]}).",
        )
