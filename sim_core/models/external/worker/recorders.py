"""Read the data sets of a Mesa model that has a `DataRecorder`."""

from __future__ import annotations

from typing import Any

from .protocol import Values
from .report import summarise


def recorder_of(model: Any) -> Any:
    """Return the model's recorder, or None."""
    held = getattr(model, "__dict__", {}).values()
    return next((each for each in held if hasattr(type(each), "get_all_dataframes")), None)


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
            columns = zip(dataset._attributes, data.T.tolist())  # noqa: SLF001
            found = {column: summarise(numbers) for column, numbers in columns}
        else:
            names = [key for row in (data or [])[:1] for key in row if key != "unique_id"]
            found = {key: summarise([row[key] for row in data]) for key in names}
        values.update({name: found} if found.keys() & values.keys() else found)
    return values
