"""What it means that two runs are the same. The differences between two runs are found here.

A caller describes each run as a `RunContent`, and `compare_contents` returns every `Difference`,
together with the names of all that it has compared. These rules hold for every caller:

- Numbers are the same only if they are equal. 0.0 equals -0.0, and an infinity equals only itself.
- None and NaN both mean *undefined*. An undefined value is the same as another undefined value,
  and a series counts as undefined after its last step.
- Tables, written files and the head of the hash chain are compared by their hashes.
- A `Tolerance` never hides a difference. It only marks the difference as *rounding*.
- If nothing was compared, the answer is `NOT_COMPARED`, and never `IDENTICAL`.

>>> old = RunContent(results={"ill": 0.3}, series={"ill": [1.0, 0.3]})
>>> new = RunContent(results={"ill": 0.1 + 0.2}, series={"ill": [1.0, 0.1 + 0.2]})
>>> [str(compare_contents(old, new, each).agreement) for each in (None, Tolerance(1e-9))]
['different', 'equal within rounding']

The four callers ask different questions, so they differ in what they pass:

- `replay` asks whether a stored run can be had again exactly, so it has no tolerance. It passes the
  head, the results and the tables. The head covers every step, but not the tables.
- `reproduce` runs on another machine, perhaps with other libraries, so it accepts one part in a
  million. It passes results, series and tables, because a head cannot tell the size of a difference.
  The built-in model has no series, so its head is passed in their place. `verdict_of` in
  `flows/archive/repeating.py` calls a run equal within rounding if only its head differs, and says that
  the steps may differ by more.
- `benchmark --against` asks whether an edit has changed anything at all. It passes everything, and
  its tolerance only adds the hint that the cause may be rounding.
- The check of the seed repeats a run on the same machine, so it has no tolerance. It passes the
  numbers that the plain script prints.

Only `benchmark` passes written files. A file often holds the date or a path, which is no fault of the
model. `benchmark` finds such files by executing each version twice, and a difference does not change
its exit code. `replay` and `reproduce` would fail because of them.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, IntEnum, auto
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.model_interface.simulation import Progress
from quorumlab.sim_core.runs.records.stored import descriptions, table_file
from quorumlab.sim_core.runs.run_row import INFINITE
from quorumlab.sim_core.runs.small_files import StoredFile

if TYPE_CHECKING:  # PyArrow is slow to import, and most runs have no tables
    import pyarrow as pa

Numbers = Sequence[float] | NDArray[np.float64]
# The words that stand in a `Difference` where a run has no number.
MISSING = "missing"
UNDEFINED = "undefined"
THERE = "there"

LENGTH = "the number of steps"
HEAD = "the ledger head"


class Tolerance(NamedTuple):
    """The largest difference that counts as rounding. It is the sum of two shares."""

    relative: float
    """A share of the old value."""
    of_largest: float = 0.0
    """A share of the largest finite value of the old series or column. Where a series passes through
    zero, its rounding errors keep the size that its larger values gave them."""


class Part(Enum):
    """The kinds of things in which runs can differ."""

    RESULT = auto()
    SERIES = auto()
    LENGTH = auto()
    TABLE = auto()
    FILE = auto()
    HEAD = auto()


class Agreement(IntEnum):
    """The answer of a comparison. Worse is greater, so `max` gives the answer for many runs."""

    IDENTICAL = 0
    EQUAL_WITHIN_ROUNDING = 1
    NOT_COMPARED = 2
    DIFFERENT = 3

    def __str__(self) -> str:
        return self.name.lower().replace("_", " ")


@dataclass(frozen=True)
class RunContent:
    """What a run has given, as far as a caller wants it compared."""

    results: Mapping[str, float | None] = field(default_factory=dict)
    series: Mapping[str, Numbers] = field(default_factory=dict)
    length: int | None = None
    """The number of steps. Like `head`, it is compared only if both runs have it."""
    tables: Mapping[str, str] = field(default_factory=dict)
    """The hash of each table."""
    files: Mapping[str, str] = field(default_factory=dict)
    """The hash of each file that the run has written."""
    head: str | None = None
    read_table: Callable[[str], pa.Table | None] = lambda _: None
    """Returns the cells of a table, or None if they are not at hand."""

    @classmethod
    def of_result(
        cls,
        results: Mapping[str, float | None],
        details: Mapping[str, Any],
        files: Mapping[str, bytes] | Path,
    ) -> RunContent:
        """Return the results and tables of a run. `files` are its files, or their stored folder."""
        tables = descriptions(details)
        # JSON has no infinity. The ledger has None in its place, and the sign among the details.
        infinite = {name: sign * math.inf for name, sign in details.get(INFINITE, {}).items()}
        # A string may be a path or the time of day, so categories count only if a run has nothing else.
        categories = {} if results else details.get("categories", {})
        shares = {f"{name}={value}": 1.0 for name, value in categories.items()}
        return cls(
            results={**results, **infinite, **shares},
            tables={name: each.sha256 for name, each in tables.items()},
            read_table=lambda name: _read_table(table_file(name, tables), files),
        )

    @classmethod
    def of_progress(cls, run: Progress) -> RunContent:
        """Return all that a run has given which was simulated in one piece."""
        outputs = run.outputs.entries if run.outputs else ()
        return replace(
            cls.of_result(run.results, run.details, run.files),
            series=run.metrics,
            length=run.details.get("length"),
            files={each.name: each.sha256 for each in outputs if each.has_content},
        )


@dataclass(frozen=True)
class Difference:
    """One place at which two runs differ."""

    part: Part
    name: str
    old: float | str | None = None
    new: float | str | None = None
    """A value or a word such as `MISSING`. Both are None for a table or file with another hash."""
    index: int | None = None
    """The place in a series of several values, from 0."""
    is_rounding: bool = False


@dataclass(frozen=True)
class RunComparison:
    """The differences between two runs, and what was looked at to find them."""

    differences: Sequence[Difference]
    """Results come first. A series has its first difference here. If that one is rounding, the
    series also has its first difference beyond the tolerance, if there is any."""
    compared: Sequence[tuple[Part, str]]

    @property
    def agreement(self) -> Agreement:
        """The answer in one word."""
        if any(not each.is_rounding for each in self.differences):
            return Agreement.DIFFERENT
        if self.differences:
            return Agreement.EQUAL_WITHIN_ROUNDING
        return Agreement.IDENTICAL if self.compared else Agreement.NOT_COMPARED

    def differing(self, part: Part) -> list[Difference]:
        """Return the differences of one kind."""
        return [each for each in self.differences if each.part is part]

    def is_same(self, part: Part) -> bool:
        """Return whether things of one kind were compared, and none of them differs."""
        return any(kind is part for kind, _ in self.compared) and not self.differing(part)


def compare_contents(
    old: RunContent,
    new: RunContent,
    tolerance: Tolerance | None = None,
    *,
    old_is_stored: bool = False,
) -> RunComparison:
    """Compare two runs. Without a tolerance, no difference counts as rounding.

    What only one of the runs has is a difference, unless `old_is_stored`. An earlier release may have
    stored that run, and releases differ in what they read from a model. So what only the new run has
    is then left out, and so is a metric that the new run lacks and that never had a value.
    """
    found: dict[tuple[Part, str], list[Difference]] = {}
    for part, then, now in _parts(old, new):
        for name in then if old_is_stored else {**then, **now}:
            if name in then and name in now:
                found[part, name] = list(_of_both(part, name, old, new, tolerance))
                continue
            was = _presence(part, name, then)
            is_now = _presence(part, name, now)
            if not (old_is_stored and was == UNDEFINED):
                found[part, name] = [Difference(part, name, was, is_now)]
    return RunComparison([each for own in found.values() for each in own], list(found))


def _parts(
    old: RunContent, new: RunContent
) -> Iterator[tuple[Part, Mapping[str, Any], Mapping[str, Any]]]:
    """Yield each kind of thing, with those of the old and of the new run by name."""
    yield Part.RESULT, old.results, new.results
    yield Part.SERIES, old.series, new.series
    if old.length is not None and new.length is not None:
        yield Part.LENGTH, {LENGTH: old.length}, {LENGTH: new.length}
    yield Part.TABLE, old.tables, new.tables
    yield Part.FILE, old.files, new.files
    if old.head is not None and new.head is not None:
        yield Part.HEAD, {HEAD: old.head}, {HEAD: new.head}


def _presence(part: Part, name: str, values: Mapping[str, Any]) -> float | str:
    """Return what to show of a thing that only one run has. For a series, that is its last number."""
    if name not in values:
        return MISSING
    if part is Part.RESULT:
        return _shown(values[name])
    if part is Part.SERIES:
        return next((float(x) for x in reversed(values[name]) if not math.isnan(x)), UNDEFINED)
    return THERE


def _of_both(
    part: Part, name: str, old: RunContent, new: RunContent, tolerance: Tolerance | None
) -> Iterator[Difference]:
    """Yield the differences in a thing that both runs have."""
    if part is Part.RESULT:
        then = old.results[name]
        now = new.results[name]
        if _shown(then) != _shown(now):
            is_rounding = tolerance and _are_close(_array([then]), _array([now]), tolerance)[0]
            yield Difference(part, name, _shown(then), _shown(now), is_rounding=bool(is_rounding))
    elif part is Part.SERIES:
        yield from _of_series(name, old.series[name], new.series[name], tolerance)
    elif part is Part.TABLE and old.tables[name] != new.tables[name]:
        yield Difference(part, name, is_rounding=_is_rounded_table(name, old, new, tolerance))
    elif part is Part.FILE and old.files[name] != new.files[name]:
        yield Difference(part, name)
    elif part is Part.LENGTH and old.length != new.length:
        yield Difference(part, name, old.length, new.length)
    elif part is Part.HEAD and old.head != new.head:
        yield Difference(part, name, old.head, new.head)


def _of_series(
    name: str, old: Numbers, new: Numbers, tolerance: Tolerance | None
) -> Iterator[Difference]:
    n = max(len(old), len(new))
    then, now = (np.pad(_array(x), (0, n - len(x)), constant_values=np.nan) for x in (old, new))
    is_equal = _are_close(then, now, None)
    is_close = _are_close(then, now, tolerance)
    for place in sorted({int(each.argmin()) for each in (is_equal, is_close) if not each.all()}):
        values = _shown(float(then[place])), _shown(float(now[place]))
        index = place if n > 1 else None
        yield Difference(Part.SERIES, name, *values, index, is_rounding=bool(is_close[place]))


def _is_rounded_table(
    name: str, old: RunContent, new: RunContent, tolerance: Tolerance | None
) -> bool:
    """Return whether two tables differ only in their columns of floats, and within the tolerance."""
    if tolerance is None:
        return False
    then = old.read_table(name)
    now = new.read_table(name)
    if then is None or now is None:  # a hash alone cannot tell how large the difference is
        return False
    import pyarrow as pa

    floats = [each.name for each in then.schema if pa.types.is_floating(each.type)]
    if then.schema != now.schema or len(then) != len(now):
        return False
    return then.drop_columns(floats) == now.drop_columns(floats) and all(
        _are_close(then[column].to_numpy(), now[column].to_numpy(), tolerance).all()
        for column in floats
    )


def _are_close(
    old: NDArray[np.float64], new: NDArray[np.float64], tolerance: Tolerance | None
) -> NDArray[np.bool_]:
    relative, of_largest = tolerance or (0.0, 0.0)
    largest = np.abs(old[np.isfinite(old)]).max(initial=0)
    with np.errstate(over="ignore"):  # the distance between huge numbers may be infinite
        return np.isclose(new, old, rtol=relative, atol=of_largest * largest, equal_nan=True)


def _array(values: Numbers | Sequence[float | None]) -> NDArray[np.float64]:
    return np.asarray(values, dtype=np.float64)  # None becomes NaN


def _shown(value: float | None) -> float | str:
    return UNDEFINED if value is None or value != value else value


def _read_table(file: str, files: Mapping[str, bytes] | Path) -> pa.Table | None:
    import pyarrow as pa
    import pyarrow.parquet as pq

    if isinstance(files, Path):
        stored = StoredFile(files, file)
        return pq.ParquetFile(stored.source()).read() if stored.exists() else None
    # A large table is not among the files that travel with a result.
    return pq.ParquetFile(pa.BufferReader(files[file])).read() if file in files else None
