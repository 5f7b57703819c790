"""Read the data sets of a Mesa model that has a `DataRecorder`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ..protocol import Values, doubt
from .kept_tables import Table, tables_in
from .leaves import summarise
from .mesa_names import private
from .report import Report


def recorder_of(model: Any) -> Any:
    """Return the model's recorder, or None."""
    return next(_recorders_of(model), None)


def _recorders_of(model: Any) -> Iterator[Any]:
    held = getattr(model, "__dict__", {}).values()
    return (each for each in held if hasattr(type(each), "get_all_dataframes"))


def skips_steps(recorder: Any) -> bool:
    """Return whether a recorder has a data set that starts late, or is not due in every step."""
    configs = getattr(recorder, "configs", {}).values()
    return any(config.start_time > 0 or config.interval > 1 for config in configs)


def expect_all_read(model: Any, report: Report) -> None:
    """Warn of recorded data sets that the final metrics lack."""
    first, *others = (getattr(each, "configs", {}) for each in _recorders_of(model))
    if ended := [k for k, each in first.items() if not each.enabled and each.end_time is not None]:
        text = "No final metrics come from data sets that have reached their end_time: {subjects}"
        report.warn(doubt("data-set-ended", text, ended, "Their tables have the earlier values."))
    if unread := [name for configs in others for name in configs if name not in first]:
        text = "Only the model's first recorder is read, which lacks {subjects}"
        report.warn(doubt("second-recorder", text, unread, "Use one recorder for all data sets."))


def recorded(recorder: Any) -> Values:
    """Return the values that a recorder will store for the present time.

    It stores them only when the time moves on. Agents' values become mean, minimum and maximum.
    """
    values: Values = {}
    for name in (name for name, config in recorder.configs.items() if config.enabled):
        dataset = recorder.registry[name]
        data = dataset.data
        if isinstance(data, dict):
            found = data
        elif hasattr(data, "shape"):
            columns = zip(_columns_of(dataset), data.T.tolist())
            found = {column: summarise(numbers) for column, numbers in columns}
        else:
            names = [key for row in (data or [])[:1] for key in row if key != "unique_id"]
            found = {key: summarise([row[key] for row in data]) for key in names}
        values.update({name: found} if found.keys() & values.keys() else found)
    return values


def recorded_tables(
    recorder: Any, model: Any, types: dict[Any, str]
) -> Iterator[tuple[str, Table]]:
    """Yield a recorder's tables up to the present state. Those of agents get quorumlab's usual columns."""
    for name, table in tables_in(recorder.get_all_dataframes()):
        columns = {key: list(values) for key, values in table.columns.items()}
        if "time" not in columns or not recorder.configs[name].enabled:
            yield name, table
            continue
        if columns["time"][-1:] != [model.time]:
            for row in _present_rows(recorder.registry[name]):
                if not columns["time"]:  # Mesa names the columns only after a first record
                    columns = {key: [] for key in (*row, "time")}
                for key, column in columns.items():
                    column.append(model.time if key == "time" else row.get(key))
        keys: Values = {"step": list(map(_whole, columns["time"]))}
        if (ids := columns.get("unique_id", columns.get("agent_id"))) is not None:
            keys.update(agent=ids, agent_type=list(map(types.get, ids)))
        own = {f"metrics.{key}" if key in keys else key: each for key, each in columns.items()}
        yield name, Table({**keys, **own}, _whole(model.time))


def _columns_of(dataset: Any) -> list[str]:
    return list(private(dataset, "_attributes", f"the data set {dataset.name!r}"))


def _present_rows(dataset: Any) -> list[Values]:
    data = dataset.data
    if hasattr(data, "shape"):
        names = ("agent_id", *_columns_of(dataset))
        return [dict(zip(names, (i, *row))) for i, row in zip(dataset.agent_ids, data.tolist())]
    return [data] if isinstance(data, dict) else list(data or ())


def _whole(time: Any) -> Any:
    return int(time) if float(time).is_integer() else float(time)
