"""Turn whatever a model reports into named numbers and series.

Each run has one `Report`. `Report.flatten` gives each leaf of a value (`leaves.py`) a dotted name. A
value without a name is called `result`. What is no number is noted in `dropped`, and `Report.done`
warns of it unless it is kept in another way: in a table, as data (`kept_data.py`), as a category, or as
counts of agents (`categories.py`). A member of an `IntEnum` is both a number and a category.

A `Counter` of integers is a dictionary whose missing keys are zeros (`counters.py`).

A list counts as a series only for a model that runs in one call (`has_series`). The metrics of a
stepped model are read after every step, and quorumlab makes the series from those.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any

from ..messages import Response
from ..protocol import MAX_LISTED, MAX_TEXT_BYTES, Unusable, Values, doubt
from .categories import StateCounts
from .columns import Encoder
from .counters import Counters
from .leaves import Counted, Frame, Keys, Lacking, Other, Summary, is_plain_dict, leaves_of
from .units import Quantity, common_factors, scaled

OUTPUT_CUT = doubt(
    "output-cut", f"Only the last {MAX_TEXT_BYTES >> 20} MiB of the model's output were read."
)
MAX_CATEGORIES = 50
"""The details of each run hold its categories, so their number is limited."""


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
        """The series without an item, and what has `Lacking.gives_lists`. "" is the result as a whole."""
        self.empty_dictionaries: set[str] = set()
        """As of the present step. Other runs may have a table in their place."""
        self.keys: dict[str, Values] = {}
        """The `Keys` of the present step's dictionaries, for the same reason."""
        self.frames: Values = {}
        """The data frames of a stepped model, as of the present step. They are kept as tables."""
        self.table_columns: set[str] = set()
        """The columns of those that have had several rows. With one row, they looked like metrics."""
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
        # A resumed run repeats a step, which gives these again.
        return vars(self) | {"data": {}, "keys": {}, "frames": {}}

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
        self.keys = {}
        self.frames = {}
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
        for path, found in leaves_of(value, ()) if value is not None else ():
            name = ".".join(path) or "result"
            if name in metrics and not isinstance(found, (Counted, Frame, Keys, Lacking)):
                raise Unusable(f"the model reports two metrics named {name!r}: rename one")
            if isinstance(found, float):
                metrics[name] = self._in_first_unit(name, found)
                if self.categories and math.isnan(found):  # it has become None since the last step
                    self.categories.pop(name, None)
            elif isinstance(found, str):
                if name in self.categories or len(self.categories) < MAX_CATEGORIES:
                    self.categories[name] = found
            elif isinstance(found, Counted):
                self._note_counter(".".join(path), found, has_series=has_series)
            elif isinstance(found, Summary):
                if self.counts is not None:
                    self.counts.note(name, found.counts)
            elif isinstance(found, Frame):
                if has_data and not has_series:
                    self._note_frame(name, found)
            elif isinstance(found, Keys):
                self.keys[name] = found.by_name
            elif isinstance(found, Lacking):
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

    def _drop(self, name: str, found: Other | list[float] | None, *, has_data: bool) -> None:
        self.dropped.add(name)
        if has_data and found is not None:
            self.data[name] = found.value if isinstance(found, Other) else found

    def has_table_with(self, name: str) -> bool:
        """Return whether a name leads through the name of a table, or of one of its columns."""
        kept = [f".{k}." for table, each in self.records.items() for k in (table, *each["columns"])]
        kept += [f".{each.partition('metrics.')[2]}" for each in kept if "metrics." in each]
        return any(each in f".{name}." for each in kept)

    def _note_frame(self, name: str, frame: Frame) -> None:
        self.frames[name] = frame.value
        if len(frame.value) > 1:
            self.table_columns.update(f"{name}.{column}" for column in frame.column_names())

    def _note_lacking(self, name: str, found: Lacking, *, has_series: bool) -> None:
        if found.is_empty and name:
            self.empty_dictionaries.add(name)
        if found.gives_lists and has_series:
            self.empty_lists.add(name)

    def _note_counter(self, name: str, found: Counted, *, has_series: bool) -> None:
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
        if shapes := self._shapes():
            extras["shapes"] = shapes
        units = {name: unit for name, unit in self.units.items() if unit and name in metrics}
        return {"done": True, "metrics": metrics, "units": units, **extras}

    def _shapes(self) -> Values:
        """Return what the metrics do not show of lists and dictionaries, as details of the run."""
        keys = {
            name: {"names": list(by_name), "column": Encoder().encode(list(by_name.values()))}
            for name, by_name in self.keys.items()
        }
        shapes = {
            "empty_tables": self.empty_tables,
            "empty_lists": sorted(self.empty_lists),
            "empty_dictionaries": sorted(self.empty_dictionaries),
            "dictionary_keys": keys,
            "table_columns": sorted(self.table_columns),
        }
        return {kind: names for kind, names in shapes.items() if names}
