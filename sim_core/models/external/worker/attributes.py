"""Read metrics from the attributes of a model."""

from __future__ import annotations

import inspect
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from .protocol import Unusable, Values
from .report import Report, attribute_of, dimensions_of, listed, number_of

BOOKKEEPING = {"running", "steps", "time", "current_id", "agent_id_counter", "seed"}
"""Attributes that Mesa gives every model."""


def named_attributes(model: Any, names: Sequence[str], key: str = "collect.attributes") -> Values:
    """Return attributes by dotted name. Methods are called.

    Raises:
        Unusable: there is no such attribute.
    """
    values = {}
    for name in names:
        value = model
        for part in name.split("."):
            try:
                value = _part_of(value, part)
            except (LookupError, AttributeError) as error:
                known = list(map(str, value)) if isinstance(value, Mapping) else _public(value)
                raise Unusable(
                    f"{key}: cannot read {name}: {error}. There are: {listed(known)}"
                ) from error
            value = value() if inspect.isroutine(value) else value
        values[name] = value
    return values


def _part_of(value: Any, name: str) -> Any:
    """Return an attribute, or an item: `waits.0` is the first, and `table.T.1` a column."""
    is_index = name.lstrip("-").isdigit()
    if isinstance(value, Mapping) and (name in value or not is_index):
        return value[name]
    return (
        value[int(name)]
        if is_index and hasattr(type(value), "__getitem__")
        else getattr(value, name)
    )


def _public(model: Any) -> list[str]:
    properties = [
        name
        for base in type(model).__mro__
        if base.__module__ != "mesa.model"
        for name, member in vars(base).items()
        if isinstance(member, property) or inspect.ismemberdescriptor(member)
    ]
    names = [*properties, *attribute_of(model, "__dict__", ())]
    return [name for name in names if not name.startswith("_")]


def all_attributes(
    model: Any, parameters: Collection[str], report: Report, *, has_series: bool
) -> Values:
    """Return the public numbers of a model that reports nothing, apart from its parameters."""
    values, names = {}, _public(model)
    keeps_books = "running" in names or hasattr(type(model), "running")
    for name in names:
        if name in parameters or (name in BOOKKEEPING and keeps_books):
            continue
        try:
            value = getattr(model, name)
        except Exception:  # noqa: BLE001 - a property such as the mean of nothing yet
            report.dropped.add(name)
            continue
        is_table = has_series and (
            isinstance(value, (list, dict)) or dimensions_of(value) is not None
        )
        if is_table or (value is not None and number_of(value) is not None):
            values[name] = value
    return values
