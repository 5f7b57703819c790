"""A column of the frame of runs, and the rule for columns that want the same name.

The kind of a column decides whether it keeps its name, and what it is called otherwise. With
`infected=[1, 5]` at the start and a result `infected`, the result keeps the name, as in Mesa's
`batch_run`, and the values 1 and 5 are in `parameters.infected`.

Values matter in one case. Many models return a parameter unchanged, and nothing but the values tells
this from a result of that name. Such a repetition gets no column of its own.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from enum import IntEnum, auto
from typing import Any, NamedTuple

from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.names import PREFIX


class Kind(IntEnum):
    """What a column is. If columns have the same name, the kind that is listed first keeps it."""

    RESERVED = auto()
    """A column that scripts rely on, such as `state` in `Results.runs`. It is never renamed."""
    COLLECTED = auto()
    RESULT = auto()
    SEED = auto()
    FACTOR = auto()
    PARAMETER = auto()
    """A parameter that is neither swept nor drawn."""
    COUNTER = auto()
    """`RunId`, `iteration` or `Step`, which a model may replace as it can in Mesa."""
    CATEGORY = auto()
    PART = auto()


OFTEN_REPEATED = {Kind.COLLECTED, Kind.SEED, Kind.FACTOR, Kind.PARAMETER}


class Column(NamedTuple):
    """A column, whose values are read only when a table shows them."""

    kind: Kind
    name: str
    read: Callable[[RunRecord], Any]
    key: str = ""
    """The key of a setting, or the name of a result among the metrics of a run."""

    @property
    def is_parameter(self) -> bool:
        """Whether a setting is one of the model's parameters, or a part of one."""
        return self.key.partition(".")[0] == "parameters"


def named(
    columns: Iterable[Column], runs: Sequence[RunRecord], taken: Iterable[str] = ()
) -> dict[str, Column]:
    """Return columns in the given order, under distinct names that are not `taken`."""
    kept = _without_repetitions(columns, runs)
    owners = dict.fromkeys(taken, Kind.RESERVED)
    names = {}
    for column in sorted(kept, key=lambda column: column.kind):
        name: str | None = column.name
        while name in owners and column.kind is not Kind.RESERVED:
            name = _next_name(column, name, owners[name])
        if name is not None:
            owners[name] = column.kind
            names[column] = name
    return {names[column]: column for column in kept if column in names}


def _next_name(column: Column, name: str, owner: Kind) -> str | None:
    """Return the name to try if `name` belongs to another column, or None to leave the column out."""
    match column.kind:
        case Kind.CATEGORY if owner is Kind.RESULT:  # the result is the code of an `IntEnum`
            return f"{name}.name"
        case Kind.COLLECTED | Kind.RESULT | Kind.CATEGORY:
            return PREFIX + name
        case Kind.PART:
            return f"study.{name}"
        case Kind.FACTOR if name == column.name:
            return f"parameters.{name}" if column.is_parameter else f"settings.{name}"
        case _:
            return None


def _without_repetitions(columns: Iterable[Column], runs: Sequence[RunRecord]) -> list[Column]:
    """Leave out each column that equals an earlier setting or collected value of the same name."""
    kept = []
    latest: dict[str, Column] = {}
    for column in columns:
        earlier = latest.get(column.name)
        if earlier and earlier.kind in OFTEN_REPEATED and column.kind is not Kind.PART:
            finished = (run for run in runs if run.state == State.FINISHED)
            if all(_cell(earlier, run) == _cell(column, run) for run in finished):
                continue
        kept.append(column)
        latest[column.name] = column
    return kept


def _cell(column: Column, run: RunRecord) -> Any:
    """Return a run's value, with None in place of NaN."""
    value = column.read(run)
    return value if value == value else None
