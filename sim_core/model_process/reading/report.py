"""Turn whatever a model reports into named numbers and series.

Each run has one `Report`. `Report.flatten` takes a value apart: dictionaries, data classes, named
tuples and labelled objects of pandas give dotted names, and a list of records gives a series for
each field. A value without a name is called `result`. `None` is an undefined number, and a text
such as "500 ms" is a number with a unit. Anything else is noted in `dropped`, and `Report.done`
warns of it unless it is kept in another way: in a table, as data (`kept_data.py`), as a category, or as
counts of agents (`categories.py`). A member of an `IntEnum` is both a number and a category.

A `Counter` of integers is a dictionary whose missing keys are zeros (`counters.py`).

A list counts as a series only for a model that runs in one call (`has_series`). The metrics of a
stepped model are read after every step, and quorumlab makes the series from those.
"""

from __future__ import annotations

import dataclasses
import math
from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Sequence
from enum import Enum
from numbers import Integral, Real
from typing import Any, NamedTuple

from ..messages import Response
from ..protocol import MAX_LISTED, MAX_TEXT_BYTES, Unusable, Values, doubt
from .categories import StateCounts, count_states, name_of
from .counters import Counters
from .units import Quantity, common_factors, in_one_unit, returned_quantity, scaled

MAX_DEPTH = 5
OUTPUT_CUT = doubt(
    "output-cut", f"Only the last {MAX_TEXT_BYTES >> 20} MiB of the model's output were read."
)
MAX_NESTED = 200
"""Entries of a nested mapping. A larger one is data, not a set of metrics."""
MAX_SERIES = 1_000_000
MAX_CATEGORIES = 50
"""The details of each run hold its categories, so their number is limited."""
Leaves = Iterator[tuple[tuple[str, ...], Any]]


class Summary(dict):  # type: ignore[type-arg]
    """Mean, minimum and maximum of a variable of agents. It is empty if the values are no numbers."""

    def __init__(self, numbers: Values, counts: dict[str, int]) -> None:
        super().__init__(numbers)
        self.counts = counts
        """The number of agents in each state."""


class Column(list):  # type: ignore[type-arg]
    """The values of one field in a list of records."""


class _Other(NamedTuple):
    """A part that is neither a number nor a list of numbers."""

    value: Any


class _Counted(NamedTuple):
    """What a counter, or a list of counters, has given."""

    names: list[str]
    length: int | None
    """Of the list. None for a single counter."""
    has_only_counts: bool


class _Lacking(NamedTuple):
    """What a dictionary says about the keys that only other runs have."""

    is_empty: bool
    gives_lists: bool
    """Whether a missing key stands for an empty list."""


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
    """Return a number as `number_of` does, or that in a text such as "500 ms" with its unit."""
    if isinstance(value, str):
        return returned_quantity(value)
    return value if type(value) is Quantity else number_of(value)


def listed(names: Sequence[str]) -> str:
    """Join the first few names."""
    return ", ".join(names[:MAX_LISTED]) + (" and others" if len(names) > MAX_LISTED else "")


class Report:
    """The metrics of a run, and what must be said about them.

    >>> report = Report()
    >>> report.flatten({"wait": {"mean": 2}, "queue": [1, 3], "city": "Rome"}, has_series=True)
    {'wait.mean': 2.0, 'queue': 3.0}
    >>> report.series, report.categories
    ({'queue': [1.0, 3.0]}, {'city': 'Rome'})
    """

    def __init__(self) -> None:
        self.series: dict[str, list[float]] = {}
        self.dropped: set[str] = set()
        self.data: Values = {}
        """The values of those dropped names that may be stored, as of the present step."""
        self.warnings: list[Values | str] = []
        """Those from the checkpoint of an earlier release are sentences."""
        self.tables: dict[str, str] = {}
        """CSV files to keep with the run, by name."""
        self.records: Values = {}
        """The run's tables by name, see `kept_tables`."""
        self.empty_tables: list[str] = []
        """Those without columns, such as an empty list that has records in other runs."""
        self.empty_lists: set[str] = set()
        """The series without an item, and each `defaultdict(list)`. "" is the result as a whole."""
        self.empty_dictionaries: set[str] = set()
        """As of the present step. Other runs may have a table in their place."""
        self.units: dict[str, str] = {}
        """The unit of each metric that was read from text, or "" if it had none."""
        self.categories: dict[str, str] = {}
        """The strings and enums of the present step, or of a model that runs in one call."""
        self.counts: StateCounts | None = None
        """None if the states of agents are not counted."""
        self.counters = Counters()
        self.step: int | None = None
        """The step that is being read, counted from 0. None at the end, and after a call."""

    def __getstate__(self) -> Values:
        return vars(self) | {"data": {}}  # a resumed run repeats a step, which gives them again

    def __setstate__(self, state: Values) -> None:
        vars(self).update(vars(Report()), **state)  # an older checkpoint has fewer attributes

    def are_texts(self, metrics: Values) -> bool:
        """Return whether no metric was given as a number, so that results may be elsewhere."""
        return metrics.keys() <= self.units.keys()

    def begin_step(self) -> None:
        """Forget the categories, data and counts of the previous step."""
        self.categories = {}
        self.data = {}
        self.empty_dictionaries = set()
        if self.counts is not None:
            self.counts.present = {}

    def with_counts(self, metrics: Values) -> Values:
        """Return the metrics of a step, followed by its counts of agents."""
        if self.counts is None:
            return metrics
        counts = self.counts.metrics()
        return metrics | {name: count for name, count in counts.items() if name not in metrics}

    def warn(self, warning: Values) -> None:
        """Show a `doubt` beside the results, once."""
        if warning not in self.warnings:
            self.warnings.append(warning)

    def flatten(self, value: Any, *, has_series: bool = False, has_data: bool = False) -> Values:
        """Return the numbers in a value by name. A series is kept, and gives its last value.

        With `has_data`, the other parts are noted in `data`. Collectors and files keep theirs anyway.

        Raises:
            Unusable: two values have the same name.
        """
        if not self.series and is_plain_dict(value):  # the usual case
            return {name: float(number) for name, number in value.items()}
        metrics = {}
        for path, found in _leaves(value, ()) if value is not None else ():
            name = ".".join(path) or "result"
            if name in metrics and not isinstance(found, (_Counted, _Lacking)):
                raise Unusable(f"the model reports two metrics named {name!r}: rename one")
            if isinstance(found, float):
                metrics[name] = self._in_first_unit(name, found)
                if self.categories and math.isnan(found):  # it has become None since the last step
                    self.categories.pop(name, None)
            elif isinstance(found, str):
                if name in self.categories or len(self.categories) < MAX_CATEGORIES:
                    self.categories[name] = found
            elif isinstance(found, _Counted):
                self._note_counter(".".join(path), found, has_series=has_series)
            elif isinstance(found, Summary):
                if self.counts is not None:
                    self.counts.note(name, found.counts)
            elif isinstance(found, _Lacking):
                self._note_lacking(".".join(path), found, has_series=has_series)
            elif isinstance(found, list) and has_series:
                self.empty_lists.discard(name)
                if not found:
                    self.empty_lists |= {name, ".".join(path)}
                elif isinstance(found[-1], Quantity):
                    self.units[name] = found[-1].unit
                self.series[name] = list(map(float, found)) or [math.nan]
                metrics[name] = self.series[name][-1]
            else:
                self._drop(name, found, has_data=has_data)
        return dict(sorted(metrics.items(), key=lambda item: item[0] in self.series))

    def _drop(self, name: str, found: _Other | list[float] | None, *, has_data: bool) -> None:
        self.dropped.add(name)
        if has_data and found is not None:
            self.data[name] = found.value if isinstance(found, _Other) else found

    def has_table_with(self, name: str) -> bool:
        """Return whether a name leads through the name of a table, or of one of its columns."""
        kept = [f".{k}." for table, each in self.records.items() for k in (table, *each["columns"])]
        kept += [f".{each.partition('metrics.')[2]}" for each in kept if "metrics." in each]
        return any(each in f".{name}." for each in kept)

    def _note_lacking(self, name: str, found: _Lacking, *, has_series: bool) -> None:
        if found.is_empty and name:
            self.empty_dictionaries.add(name)
        if found.gives_lists and has_series:
            self.empty_lists.add(name)

    def _note_counter(self, name: str, found: _Counted, *, has_series: bool) -> None:
        if found.length is not None and not has_series:
            return
        if not found.has_only_counts:
            self.counters.refute(name)
            return
        steps = range(found.length or int(has_series))
        if self.step is not None:
            steps = range(self.step, self.step + 1)
        self.counters.note(name, found.names, steps)
        self.counters.at_end.add(name)

    def _in_first_unit(self, name: str, number: float) -> float:
        """Return a step's value in the unit of the earlier steps, which have been sent already.

        Raises:
            Unusable: its unit does not convert to that one.
        """
        if not isinstance(number, Quantity):
            return number
        first = self.units[name] = self.units.get(name) or number.unit
        if found := common_factors([number], first):
            return scaled(number, found[number.unit])
        raise Unusable(
            f"{name} is in {number.unit or 'no unit'} in one step, and in {first} in an earlier one, "
            "and these do not convert. Let the model report it in one unit"
        )

    def done(self, metrics: Values) -> Response:
        """Return the last response of a run.

        Raises:
            Unusable: a series comes from printed text whose beginning was not read.
        """
        lost = (name for name in self.dropped if not self.has_table_with(name))
        states = self.counts.states if self.counts is not None else {}
        if dropped := sorted(set(lost) - {*metrics, *self.categories, *states}):
            text = "Not kept, because they are not numbers, short strings, tables or arrays: {subjects}."
            self.warn(doubt("not-kept", text, dropped))
        if long := [name for name, values in self.series.items() if len(values) > 1]:
            if OUTPUT_CUT in self.warnings:
                raise Unusable(
                    f"the model prints over {MAX_TEXT_BYTES >> 20} MiB, so the series {long[0]} would "
                    "lack its beginning. Print less, or name the results with collect.patterns or collect.file"
                )
            text = "The name of a series stands for its last value: {subjects}"
            advice = f"For all its values, ask for mean({long[-1]}) or max({long[-1]})."
            self.warn(doubt("last-value", text, long, advice))
        extras: Response = {"series": self.series, "warnings": self.warnings, "tables": self.tables}
        if self.records:
            extras["records"] = self.records
        if self.categories:
            extras["categories"] = self.categories
        if states:
            extras["states"] = states
        if counters := self.counters.found():
            extras["counters"] = counters
        if self.empty_tables:
            extras["empty_tables"] = self.empty_tables
        if self.empty_lists:
            extras["empty_lists"] = sorted(self.empty_lists)
        if self.empty_dictionaries:
            extras["empty_dictionaries"] = sorted(self.empty_dictionaries)
        units = {name: unit for name, unit in self.units.items() if unit and name in metrics}
        return {"done": True, "metrics": metrics, "units": units, **extras}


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


def _leaves(value: Any, path: tuple[str, ...]) -> Leaves:
    """Yield each part's path with a number, a list of numbers, or `_Other` if it is neither.

    Before that, a category also yields its name, and a `Summary` yields itself. A counter yields
    `_Counted` after its parts, and a dictionary may yield `_Lacking` before them.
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
        yield path, _Other(value) if number is None else number
        return
    fields = list(value.items()) if not path and _is_tally(value) else fields_of(value)
    items = None
    if fields is None:
        items = _items(value)
        if items is None or len(items) > MAX_SERIES:
            yield path, _Other(value)
            return
        numbers: list[Any] = [_reported_number(item) for item in items]
        if None not in numbers:
            if items and isinstance(items[-1], Enum) and (category := name_of(items[-1])):
                yield path, category
            yield path, in_one_unit(numbers) if Quantity in map(type, numbers) else numbers
            return
        fields = _columns(items)
    if fields is None or (path and len(fields) > MAX_NESTED):
        yield path, _Other(value)
        return
    if isinstance(value, dict) and type(value) is not Summary:
        gives_lists = isinstance(value, defaultdict) and value.default_factory is list
        if gives_lists or not value:
            yield path, _Lacking(not value, gives_lists)
    leaves = _leaves_of_fields(fields, path)
    if all(map(_has_type_of_counter, items or [value])):
        has_only_counts = all(map(is_counter, items or [value]))
        leaves = _counted(
            leaves, path, _Counted([], len(items) if items else None, has_only_counts)
        )
    yield from leaves


def _counted(leaves: Leaves, path: tuple[str, ...], counted: _Counted) -> Leaves:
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
        name = ".".join(map(str, key)) if is_nested else str(key)
        yield from _leaves(part, (*path, name))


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
