"""The record of a run, which tables, charts and comparisons read.

An experiment may have a million runs, so a record is small: it has slots, its metrics are stored in
columns (see `metric_columns.py`), and its settings and details are shared with other runs. Never
modify the shared parts. Copy a record only if it has to differ, and use `with_metrics` to add
metrics to runs.

Each record carries its experiment's descriptions of the metrics, so that no caller can show one model's
values with another model's units and wording.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from fractions import Fraction
from functools import lru_cache
from itertools import chain
from operator import attrgetter
from typing import Any, NamedTuple

from quorumlab.sim_core.ledger.earlier.plain_warnings import from_stored
from quorumlab.sim_core.model_interface.lengths import OPEN
from quorumlab.sim_core.results.records.courses import Course
from quorumlab.sim_core.results.records.metric_columns import MetricColumns, RunMetrics
from quorumlab.sim_core.runs.points.coordinates import Coordinates
from quorumlab.sim_core.runs.points.slices import Where, selected, settings_of_point
from quorumlab.sim_core.settings.metrics.meanings import Meanings, merged
from quorumlab.sim_core.text.doubts import Doubt


class Caveats(NamedTuple):
    """The warnings of a run. The run's `details` hold their messages."""

    of_model: tuple[Doubt, ...] = ()
    of_analysis: tuple[Doubt, ...] = ()
    """Warnings that the analysis has added. Their messages already cover all runs."""


NO_CAVEATS = Caveats()


class PointOrigin(NamedTuple):
    """How a point was made, as `Point` records it."""

    parts: tuple[str, ...] = ()
    derived: tuple[tuple[str, str], ...] = ()
    coordinates: Coordinates | None = None

    @property
    def part(self) -> str:
        """The value in the column `part`, such as `a+b` for a point that two parts share."""
        return "+".join(self.parts)


NO_ORIGIN = PointOrigin()


@dataclass(frozen=True, slots=True)
class Stored:
    """The ledger's facts about a run, which locate its data and describe its publication."""

    attempt: int = 1
    """The attempt at this run that the experiment refers to."""
    ledger_head: str | None = None
    ledger_rows: int = 0
    scales: Mapping[str, Fraction | None] = field(default_factory=dict)
    """The factors that convert stored series to the units of the metrics, see `units.Scales`."""
    claimed_at: float = 0.0
    wall_seconds: float = 0.0
    """The time that the run has taken, even if it has no result."""
    mlflow_run_id: str | None = None
    published: bool = False

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickle the facts as a constructor call, like the record."""
        return Stored, _STORED_FIELDS(self)


class Timing(NamedTuple):
    """The facts that decide whether the times of runs can be compared."""

    commands: tuple[float | None, ...] = ()
    """Identifies the commands that timed the run's first and last steps."""
    further_steps: int = 0
    """Steps beyond the horizon that the run's times include; see `RunRow`."""
    cost: float = 0.0
    """The part of the run's `cost` that comes from time and memory."""


NOT_STORED = Stored()
NOT_TIMED = Timing()


@dataclass(frozen=True, slots=True)
class RunRecord:
    """One observation: the settings and the seed of a run, and its results.

    The defaults are those of a run in another program's table, which the ledger does not have.
    """

    run_id: str
    label: str
    metrics: RunMetrics
    number: int = 0
    """Key of the run's rows in the database; for another program's table, the number of its row."""

    # The point
    point_index: int = 0
    point: dict[str, Any] = field(default_factory=dict)
    """The swept values, by key."""
    config: dict[str, Any] = field(default_factory=dict, repr=False)
    origin: PointOrigin = field(default=NO_ORIGIN, repr=False)

    # The random numbers
    replicate: int = 0
    seed: int = 0
    seed_is_given: bool = field(default=False, repr=False)
    """Whether `seed` is one of `experiment.seeds`, and not a root seed."""
    model_seed: int | None = None
    """The seed that the model has received or will receive."""
    is_deterministic: bool = field(default=False, repr=False)
    """Whether the run's experiment declares that the model uses no randomness."""
    draw: int | None = None
    """The number of the run's draw of the uncertain inputs, if there are any."""
    drawn: Mapping[str, Any] | None = field(default=None, repr=False)
    """The values of that draw, by key."""

    # The result, beside the metrics
    state: str = "finished"
    error: str | None = None
    steps: int = 0
    horizon: int = 0
    meanings: Meanings = field(default_factory=Meanings, repr=False)
    """The descriptions of the metrics, shared by all runs of an experiment."""
    courses: Mapping[str, Course] = field(default_factory=dict, repr=False, compare=False)
    """The course of each metric that is the last value of a series.

    In a large experiment, only some runs have courses.
    """
    details: dict[str, Any] = field(default_factory=dict)
    """The model's report on the run, see `Progress.details`."""
    caveats: Caveats = field(default=NO_CAVEATS, repr=False)

    stored: Stored = field(default=NOT_STORED, repr=False)
    timing: Timing = field(default=NOT_TIMED, repr=False, compare=False)
    whole: RunRecord | None = field(default=None, repr=False, compare=False)
    """The run as it was simulated, if this record is one row of its table; see `tables/rows.py`."""

    @property
    def last_held(self) -> int:
        """The step up to which the run's final state holds. For an open run, that is any step."""
        return OPEN if self.horizon == OPEN else self.steps

    @property
    def first_step(self) -> int:
        """The number of the ledger's first step. It is 1 if step 0 stands for the initial state."""
        return int(self.details.get("first_step", 0))

    @property
    def variables(self) -> Mapping[str, Any]:
        """The values of the swept keys that the model does not receive."""
        return self.origin.coordinates.variables if self.origin.coordinates else {}

    @property
    def pairing(self) -> tuple[int, int]:
        """A key shared by runs with the same random numbers, ignoring a given seed's position."""
        return self.seed, -1 if self.seed_is_given else self.replicate

    def __post_init__(self) -> None:
        """Move stored warnings to `caveats`, and leave their messages in `details`."""
        # A stored run may have its warnings about settings apart, under `doubts`.
        warnings = [*self.details.get("warnings", ()), *self.details.get("doubts", {}).values()]
        if not warnings or any(self.caveats):
            return
        caveats, messages = _read_warnings(json.dumps(warnings))
        object.__setattr__(self, "caveats", caveats)
        object.__setattr__(self, "details", self.details | messages)

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickle the record as a constructor call, which takes a third of the usual time."""
        return RunRecord, _ALL_FIELDS(self)

    def with_warnings(self, warnings: Sequence[Doubt]) -> RunRecord:
        """Return the run with more warnings to show beside its results. They are never merged."""
        if not warnings:
            return self
        messages = [*self.details.get("warnings", ()), *map(str, warnings)]
        caveats = self.caveats._replace(of_analysis=(*self.caveats.of_analysis, *warnings))
        return replace(self, details=self.details | {"warnings": messages}, caveats=caveats)


_ALL_FIELDS = attrgetter(*(record_field.name for record_field in fields(RunRecord)))
_STORED_FIELDS = attrgetter(*(stored_field.name for stored_field in fields(Stored)))


@lru_cache(maxsize=256)
def _read_warnings(stored: str) -> tuple[Caveats, dict[str, Any]]:
    """Parse the JSON of a run's warnings into caveats, and the details that hold their messages."""
    of_model = tuple(map(from_stored, json.loads(stored)))
    return Caveats(of_model), {"warnings": list(map(str, of_model))}


def whole_runs(records: Sequence[RunRecord]) -> Sequence[RunRecord]:
    """Return each simulated run once, also if `within` has made a record of each of its rows."""
    if not any(record.whole for record in records):
        return records
    runs = (record.whole or record for record in records)
    return list({(run.label, run.number): run for run in runs}.values())


def plural_of(records: Sequence[RunRecord]) -> str:
    """Return the word for a count of the records of several points."""
    return "rows" if any(record.whole for record in records) else "runs"


def settings_by_label(records: Sequence[RunRecord]) -> dict[str, dict[str, Any]]:
    """Return the `settings_of_point` of each point."""
    examples = {record.label: record for record in records}.items()
    return {
        label: settings_of_point(run.config, run.origin.parts, run.point) for label, run in examples
    }


def records_where(records: Sequence[RunRecord], where: Where) -> Sequence[RunRecord]:
    """Return the runs of the points in a slice.

    Raises:
        ConfigurationError: A factor or a value is unknown, or the slice is empty.
    """
    if not where:
        return records
    labels = set(selected(settings_by_label(records), where))
    return [record for record in records if record.label in labels]


def metric_names(records: Sequence[RunRecord]) -> list[str]:
    """Return the names of all metrics, in order of first appearance."""
    return list(dict.fromkeys(chain.from_iterable(map(attrgetter("metrics"), records))))


def with_metrics(
    records: Iterable[RunRecord], more: Callable[[RunRecord], RunMetrics]
) -> list[RunRecord]:
    """Return the runs, each with the additional metrics that `more` returns for it."""
    columns = MetricColumns()
    updated = []
    for record in records:
        added = more(record)
        if added:
            updated.append(replace(record, metrics=columns.add({**record.metrics, **added})))
        else:
            updated.append(record)
    return updated


def meanings_of(records: Iterable[RunRecord]) -> Meanings:
    """Return the merged descriptions of the runs' metrics."""
    return merged(map(attrgetter("meanings"), records))
