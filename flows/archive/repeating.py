"""Execute stored runs again, and compare their numbers with the ledger's."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from enum import IntEnum
from itertools import groupby

import numpy as np

from quorumlab.flows.archive.environment import own_differences, with_todays_libraries
from quorumlab.flows.stored_plan import stored_plan
from quorumlab.sim_core.config.experiment import ExecutorConfig
from quorumlab.sim_core.ledger.series import read_series
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.model_interface.capabilities import OwnEntries
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.runs.batch import RunError
from quorumlab.sim_core.runs.records.checks import differing_tables
from quorumlab.sim_core.runs.records.stored import descriptions, table_file
from quorumlab.sim_core.runs.run_files import RunFiles
from quorumlab.sim_core.runs.run_row import RunRow
from quorumlab.sim_core.runs.series import decode_values
from quorumlab.sim_core.runs.simulate import RunSpec, Segment
from quorumlab.sim_core.runs.small_files import StoredFile
from quorumlab.sim_core.schema import ModelSettings
from quorumlab.sim_core.user_models.settings import ExternalSettings
from quorumlab.tasks.execution.executor import Executor
from quorumlab.tasks.execution.open_executor import open_executor

SAMPLE, RUNS_IN_BATCH = 20, 25
RELATIVE, OF_LARGEST = 1e-6, 1e-12
"""Numbers count as equal within rounding if they differ by this share of themselves, or of their series'
largest value."""


class Agreement(IntEnum):
    """How a repeated run compares with the stored one. Worse is greater."""

    IDENTICAL = 0
    EQUAL_WITHIN_ROUNDING = 1
    DIFFERENT = 2

    def __str__(self) -> str:
        return self.name.lower().replace("_", " ")


@dataclass
class Repetition:
    """The runs of an experiment that were repeated."""

    libraries: list[str]
    """Those that differ from the recorded ones."""
    runs: list[tuple[Agreement, RunRow, str]] = field(default_factory=list)
    """Each with its largest difference, in words."""


def sample_of(rows: Sequence[RunRow], n: int = SAMPLE) -> list[RunRow]:
    """Return about `n` runs, spread evenly over the points and their replicates."""
    points = [list(own) for _, own in groupby(rows, key=lambda row: row.point)]
    chosen = [points[k] for k in _spread(len(points), n)]
    each = math.ceil(n / max(1, len(chosen)))
    return [
        own[(k + shift) % len(own)]
        for shift, own in enumerate(chosen)
        for k in _spread(len(own), each)
    ]


def _spread(size: int, n: int) -> list[int]:
    return sorted({round(place) for place in np.linspace(0, size - 1, min(size, n))})


def repeat(
    ledger: Ledger, experiment: Experiment, rows: Sequence[RunRow], advance: Callable[[int], None]
) -> Repetition:
    """Execute finished runs from their first step. The ledger is only read.

    Raises:
        UserError: the model cannot be loaded, or lacks a file.
    """
    planned = {
        (run.point, run.spec.replicate): run.spec for run in stored_plan(ledger, experiment).runs
    }
    found = Repetition([] if "program" in experiment.config else own_differences(experiment))
    settings: dict[int, ModelSettings] = {}
    frozen: dict[str, str] = {}
    specs = []
    for row in rows:
        spec = planned[row.point, row.replicate]
        if row.point not in settings:
            settings[row.point] = _runnable(spec, frozen, found.libraries)
        own = {"config": settings[row.point], "run_key": row.run_key, "max_seconds": math.inf}
        specs.append(replace(spec, **own))  # type: ignore[arg-type]
    config, needs = ExecutorConfig(kind="processes"), _largest(settings.values())
    with (
        open_executor(config, needs=needs) as executor,
        ThreadPoolExecutor(executor.max_in_flight) as threads,
    ):
        size = max(1, min(RUNS_IN_BATCH, len(rows) // (2 * executor.max_in_flight)))
        pairs = list(zip(specs, rows, strict=True))
        batches = [pairs[first : first + size] for first in range(0, len(pairs), size)]
        try:
            for done in threads.map(
                lambda batch: list(_compared(ledger, executor, batch)), batches
            ):
                found.runs += done
                advance(len(done))
        finally:
            executor.close()
            threads.shutdown(cancel_futures=True)
    return found


def _largest(points: Iterable[ModelSettings]) -> Needs:
    """Return the resources that suffice for a run of any of the points."""
    asked = [point.resources for point in points if isinstance(point, ExternalSettings)]
    memory_mb = max((each.memory_mb for each in asked if each.memory_mb), default=None)
    return Needs(max((each.cpus for each in asked), default=1), memory_mb)


def _runnable(spec: RunSpec, frozen: dict[str, str], libraries: list[str]) -> ModelSettings:
    """Return a point's settings for the libraries that are here. Add those that differ to `libraries`."""
    settings = spec.config
    if isinstance(settings, ExternalSettings):
        if settings.frozen not in frozen:
            frozen[settings.frozen], changes = with_todays_libraries(settings)
            libraries += [change for change in changes if change not in libraries]
        settings = settings.model_copy(update={"frozen": frozen[settings.frozen]})
    spec.model.check(replace(spec, config=settings).resolved().config)
    return settings


def _compared(
    ledger: Ledger, executor: Executor, batch: Sequence[tuple[RunSpec, RunRow]]
) -> Iterator[tuple[Agreement, RunRow, str]]:
    rows = {row.run_key: row for _, row in batch}
    series: dict[str, dict[str, list[float]]] = {key: {} for key in rows}
    has_series = OwnEntries.of(batch[0][0].model).has_series
    for item in executor.execute([(spec, None) for spec, _ in batch]):
        row = rows[item.run_key]
        if isinstance(item, RunError):
            yield Agreement.DIFFERENT, row, f"it fails here: {item.message.partition(chr(10))[0]}"
        elif isinstance(item, Segment):
            for name, text in item.series.items():
                values = series[row.run_key].setdefault(name, [])
                values += [math.nan] * (item.first_step - len(values)) + list(decode_values(text))
            if item.is_last:
                stored = dict(read_series(ledger, {row.id: row.horizon})).get(row.id, {})
                agreement, how = max(
                    _of_values(_as_lists(row.summary or {}), _as_lists(item.metrics)),
                    _of_values({k: v.tolist() for k, v in stored.items()}, series.pop(row.run_key)),
                    *(
                        _of_table(ledger, row, item, n)
                        for n in differing_tables(row.details, item.details)
                    ),
                    key=lambda each: each[0],
                )
                if not agreement and not has_series and item.head.hex() != row.summary_head:
                    agreement, how = (
                        Agreement.EQUAL_WITHIN_ROUNDING,
                        "same results, but other steps",
                    )
                yield agreement, row, how


def _of_table(ledger: Ledger, row: RunRow, last: Segment, name: str) -> tuple[Agreement, str]:
    """Return how a table with another hash agrees. Only small ones are compared by their numbers."""
    import pyarrow as pa
    import pyarrow.parquet as pq

    file, different = table_file(name, descriptions(row.details)), f"its table {name} differs"
    stored = StoredFile(RunFiles(ledger.workspace).of(row.run_key, row.horizon, row.attempt), file)
    if file not in last.files or not stored.exists():
        return Agreement.DIFFERENT, different
    then, now = (
        pq.ParquetFile(each).read() for each in (stored.source(), pa.BufferReader(last.files[file]))
    )
    numbers = [each.name for each in then.schema if pa.types.is_floating(each.type)]
    if then.schema != now.schema or then.drop_columns(numbers) != now.drop_columns(numbers):
        return Agreement.DIFFERENT, different
    agreement, _ = _of_values(*({n: each[n].to_numpy() for n in numbers} for each in (then, now)))
    return max(agreement, Agreement.EQUAL_WITHIN_ROUNDING), different


def _as_lists(metrics: Mapping[str, float | None]) -> dict[str, list[float]]:
    return {name: [math.nan if value is None else value] for name, value in metrics.items()}


def _of_values(
    stored: Mapping[str, Sequence[float]], found: Mapping[str, Sequence[float]]
) -> tuple[Agreement, str]:
    """Return how the stored numbers agree with new ones, and the first that agrees least."""
    worst = Agreement.IDENTICAL, ""
    for name, values in stored.items():
        n = max(len(values), len(found.get(name, ())))
        then, now = (
            np.append(own, [math.nan] * (n - len(own))) for own in (values, found.get(name, ()))
        )
        largest = np.abs(then[np.isfinite(then)]).max(initial=0)
        for agreement, (relative, absolute) in (
            (Agreement.EQUAL_WITHIN_ROUNDING, (0, 0)),
            (Agreement.DIFFERENT, (RELATIVE, OF_LARGEST * largest)),
        ):
            is_close = np.isclose(now, then, rtol=relative, atol=absolute, equal_nan=True)
            if agreement > worst[0] and not is_close.all():
                step = int(is_close.argmin())
                at = f" at step {step}" if n > 1 else ""
                worst = (
                    agreement,
                    f"{name}{at} was {then[step].item()!r}, and is {now[step].item()!r}",
                )
    return worst
