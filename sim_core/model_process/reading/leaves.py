"""Take a value apart into numbers, lists of numbers and other parts, each with its path.

Dictionaries, data classes, named tuples and labelled objects of pandas have named parts, and a list
of records has a list for each field. `None` is an undefined number, and a string such as "500 ms" is a
number with a unit. `report.py` makes metrics and series of these leaves.
"""

from __future__ import annotations

import dataclasses
import math
from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Sequence
from enum import Enum
from numbers import Integral, Real
from typing import Any, NamedTuple

from ..protocol import Values
from .categories import count_states, name_of
from .units import Quantity, in_one_unit, returned_quantity

MAX_DEPTH = 5
MAX_NESTED = 200
"""Entries of a nested mapping. A larger one is data, not a set of metrics."""
MAX_SERIES = 1_000_000
Leaves = Iterator[tuple[tuple[str, ...], Any]]


class Summary(dict):  # type: ignore[type-arg]
    """Mean, minimum and maximum of a variable of agents. It is empty if the values are no numbers."""

    def __init__(self, numbers: Values, counts: dict[str, int]) -> None:
        super().__init__(numbers)
        self.counts = counts
        """The number of agents in each state."""


class Column(list):  # type: ignore[type-arg]
    """The values of one field in a list of records."""


class Other(NamedTuple):
    """A part that is neither a number nor a list of numbers."""

    value: Any


class Counted(NamedTuple):
    """What a counter, or a list of counters, has given."""

    names: list[str]
    length: int | None
    """Of the list. None for a single counter."""
    has_only_counts: bool


class Lacking(NamedTuple):
    """What a dictionary or data frame says about the keys that only other runs have."""

    is_empty: bool
    gives_lists: bool
    """Whether a missing key stands for an empty list."""


class Keys(NamedTuple):
    """The keys of a dictionary that cannot be read back from the names of its metrics, such as tuples."""

    by_name: Values


class Frame(NamedTuple):
    """A data frame. With one row it gives numbers, and otherwise lists."""

    value: Any

    def column_names(self) -> Iterator[str]:
        """Yield the names that its columns have as metrics."""
        return map(_name_of_key, attribute_of(self.value, "column_names", self.value.columns))


def is_counter(value: Any) -> bool:
    """Return whether a value is a dictionary of counts, in which a missing key means 0."""
    if not _has_type_of_counter(value):
        return False
    return all(
        isinstance(part, Integral) or (isinstance(part, Counter) and _has_integers(part))
        for part in value.values()
    )


def _has_integers(counts: Any) -> bool:
    return all(isinstance(count, Integral) for count in counts.values())


def _has_type_of_counter(value: Any) -> bool:
    """Return whether a dictionary gives the integer 0, or an empty `Counter`, for a missing key."""
    if not isinstance(value, defaultdict):
        return isinstance(value, Counter)
    factory: Any = value.default_factory
    code = getattr(factory, "__code__", None)
    if code is not None and not (code.co_names or code.co_freevars or code.co_argcount):
        missing = factory()  # a function without names, such as `lambda: 0`, has no effects
        return type(missing) is int and missing == 0
    return factory in (int, Counter)


def attribute_of(value: Any, name: str, default: Any = None) -> Any:
    """Return an attribute without asking `__getattr__`, which may raise or answer anything."""
    try:
        return object.__getattribute__(value, name)
    except AttributeError:
        return default


def dimensions_of(value: Any) -> int | None:
    """Return the number of dimensions of an array, or None for other values."""
    shape = attribute_of(value, "shape")
    if isinstance(shape, str) or not hasattr(type(shape), "__len__"):
        return None
    needed = ("__iter__", "__getitem__") if len(shape) else ("item", "__float__")
    return len(shape) if any(hasattr(type(value), name) for name in needed) else None


def is_frame(value: Any) -> bool:
    """Return whether a value is a data frame."""
    return hasattr(type(value), "columns") and dimensions_of(value) == 2


def number_of(value: Any) -> float | None:
    """Convert a Python, NumPy or PyTorch scalar to float. Return None for anything else."""
    if isinstance(value, (float, int)):
        return float(value)
    kind = type(value).__name__
    if value is None or kind in ("NAType", "MaskedConstant"):
        return math.nan
    if dimensions_of(value) == 0 and kind not in ("datetime64", "timedelta64"):
        value = value.item() if hasattr(value, "item") else value
    is_number = (isinstance(value, Real) and kind != "timedelta64") or kind == "Decimal"
    return float(value) if is_number else None


def _reported_number(value: Any) -> float | None:
    """Return a number as `number_of` does, or that in a string such as "500 ms" with its unit."""
    if isinstance(value, str):
        return returned_quantity(value)
    return value if type(value) is Quantity else number_of(value)


def is_plain_dict(values: Any) -> bool:
    """Return whether a value is a dict of names and Python's own numbers."""
    if type(values) is not dict:
        return False
    for name, value in values.items():
        if (
            type(name) is not str
            or not name
            or (type(value) is not int and type(value) is not float)
        ):
            return False
    return True


def leaves_of(value: Any, path: tuple[str, ...]) -> Leaves:
    """Yield each part's path with a number, a list of numbers, or `Other` if it is neither.

    Before that, a category also yields its name, and a `Summary` yields itself. A counter yields
    `Counted` after its parts, and a dictionary may yield `Lacking` and `Keys` before them.
    A data frame yields `Frame` first.
    """
    number = _reported_number(value)
    category = name_of(value) if number is None or isinstance(value, Enum) else None
    if category is not None:
        yield path, category
    if type(value) is Summary:
        yield path, value
        if not value:
            yield path, None
    if number is not None or len(path) > MAX_DEPTH:
        yield path, Other(value) if number is None else number
        return
    fields = list(value.items()) if not path and _is_tally(value) else fields_of(value)
    items = None
    if fields is None:
        items = _items(value)
        if items is None or len(items) > MAX_SERIES:
            yield path, Other(value)
            return
        numbers: list[Any] = [_reported_number(item) for item in items]
        if None not in numbers:
            if items and isinstance(items[-1], Enum) and (category := name_of(items[-1])):
                yield path, category
            yield path, in_one_unit(numbers) if Quantity in map(type, numbers) else numbers
            return
        fields = _columns(items)
    if fields is None or (path and len(fields) > MAX_NESTED):
        yield path, Other(value)
        return
    if is_frame(value) and path and fields:
        yield path, Frame(value)
    if isinstance(value, dict) and type(value) is not Summary:
        gives_lists = isinstance(value, defaultdict) and value.default_factory is list
        if gives_lists or not value:
            yield path, Lacking(not value, gives_lists)
    elif is_frame(value) and not fields:  # made from no records
        yield path, Lacking(is_empty=True, gives_lists=True)
    if path and items is None and not all(_is_plain_key(key) for key, _ in fields):
        yield path, Keys({_name_of_key(key): key for key, _ in fields})
    leaves = _leaves_of_fields(fields, path)
    if all(map(_has_type_of_counter, items or [value])):
        has_only_counts = all(map(is_counter, items or [value]))
        leaves = _counted(leaves, path, Counted([], len(items) if items else None, has_only_counts))
    yield from leaves


def _counted(leaves: Leaves, path: tuple[str, ...], counted: Counted) -> Leaves:
    """Yield the leaves of a counter, and then `counted` with their names."""
    names = []
    for place, found in leaves:
        yield place, found
        if isinstance(found, (float, list)):
            names.append(".".join(place))
    yield path, counted._replace(names=names)


def _leaves_of_fields(fields: list[tuple[Any, Any]], path: tuple[str, ...]) -> Leaves:
    for key, part in fields:
        # Stored hashes cover the name of a number at the top level: its key as Python prints it.
        is_nested = isinstance(key, tuple) and (bool(path) or number_of(part) is None)
        yield from leaves_of(part, (*path, _name_of_key(key) if is_nested else str(key)))


def _name_of_key(key: Any) -> str:
    return ".".join(map(str, key)) if isinstance(key, tuple) else str(key)


def _is_plain_key(key: Any) -> bool:
    if isinstance(key, Enum) or type(key).__name__ == "timedelta64":  # an integer to NumPy
        return False
    return isinstance(key, (str, Real))


def _is_tally(value: Any) -> bool:
    """Return whether a value is a short pandas Series as from `value_counts()` or `quantile()`."""
    if not hasattr(type(value), "iloc") or value.ndim != 1 or len(value) > MAX_NESTED:
        return False
    if value.index.dtype.kind == "f":
        return bool(value.index.is_unique) and all(0 <= share <= 1 for share in value.index)
    return bool(value.index.dtype.kind in "ibO" and type(value.index).__name__ != "RangeIndex")


def fields_of(value: Any) -> list[tuple[Any, Any]] | None:
    """Return the named parts of a mapping, record or table, or None for other values."""
    kind = type(value)
    if hasattr(kind, "iloc") and value.ndim == 1:  # pandas: labels are names, other indexes order
        is_labelled = len(value) and all(map(is_label, value.index)) and value.index.is_unique
        return list(value.items()) if is_labelled else None
    if hasattr(kind, "iloc") and len(value) == 1:
        return [(name, column.iloc[0]) for name, column in value.items()]
    if hasattr(kind, "iloc") and value.shape[1] == 2:  # a column of names, and one of values
        named = fields_of(value.iloc[:, 1].set_axis(value.iloc[:, 0]))
        if named is not None and len(named) <= MAX_NESTED:
            return named
    if hasattr(kind, "items"):
        return list(value.items())
    if dataclasses.is_dataclass(kind):
        return [(field.name, getattr(value, field.name)) for field in dataclasses.fields(kind)]
    if hasattr(kind, "_fields"):
        return list(zip(value._fields, value))
    for method in ("model_dump", "to_pydict", "to_dict"):
        if hasattr(kind, method):
            return fields_of(getattr(value, method)())
    return None


def is_label(key: Any) -> bool:
    """Return whether the key of a row is a name, and not a number or date."""
    return isinstance(key, str) and (
        key.endswith("%") or sum(map(str.isalpha, key)) > 2 * key[:1].isdigit()
    )


def _items(value: Any) -> list[Any] | None:
    is_array = dimensions_of(value) == 1
    return list(value) if is_array or isinstance(value, (list, tuple, deque, range)) else None


def _columns(records: list[Any]) -> list[tuple[Any, Any]] | None:
    rows = []
    for record in records:
        fields = fields_of(record)
        if fields is None:
            return None
        rows.append(dict(fields))
    names = dict.fromkeys(name for row in rows for name in row)
    n_absent = len(names) * len(rows) - sum(map(len, rows))
    if len(names) > MAX_NESTED and n_absent > MAX_SERIES:
        return None  # records with names of their own would fill a huge table
    are_counters = all(map(is_counter, records))
    pairs = [(row, _zero_of(each) if are_counters else None) for row, each in zip(rows, records)]
    return [(name, Column(row.get(name, missing) for row, missing in pairs)) for name in names]


def _zero_of(counter: Any) -> Any:
    """Return the value of a key that a counter lacks, without adding that key."""
    return getattr(counter, "default_factory", int)()


def summarise(values: Sequence[Any]) -> Values:
    """Return mean, minimum and maximum of the agents that have a value, and count their states."""
    types = set(map(type, values))
    if values and types <= {int, bool}:
        distinct = set(values)
        low = min(distinct)
        high = max(distinct)
        if max(-low, high) * len(values) < 2**53:  # a sum of floats would be as exact
            return {"mean": sum(values) / len(values), "min": float(low), "max": float(high)}
    if values and types <= {int, float, bool}:
        plain = values if types == {float} else list(map(float, values))
        if not math.isnan(total := sum(plain)):
            return {"mean": total / len(plain), "min": min(plain), "max": max(plain)}
    numbers = []
    for number in map(number_of, values):
        if number is None:
            return Summary({}, count_states(values))
        if not math.isnan(number):
            numbers.append(number)
    numbers = numbers or [math.nan]
    found = {"mean": sum(numbers) / len(numbers), "min": min(numbers), "max": max(numbers)}
    return Summary(found, count_states(values))
