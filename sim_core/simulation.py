"""The interface between the engine and the models it runs.

The engine plans runs, executes them in segments, stores them in a ledger, and validates and
compares them. It uses models only through `Model` and `Simulation`. See `model_registry` for the
available models.
"""

from __future__ import annotations

import hashlib
import struct
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple, Protocol

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.metrics.meanings import Direction as Direction
from quorumlab.sim_core.metrics.meanings import Metric as Metric
from quorumlab.sim_core.model_settings import ModelSettings as ModelSettings
from quorumlab.sim_core.model_settings import StepsSection as StepsSection
from quorumlab.sim_core.needs import Needs
from quorumlab.sim_core.outputs import FilePlace, Outputs

if TYPE_CHECKING:
    from contextlib import AbstractContextManager

    import pandas as pd
    from sqlalchemy import Connection

    from quorumlab.sim_core.config import ExperimentConfig
    from quorumlab.sim_core.rules import Rules

Arrays = dict[str, NDArray[Any]]
Entries = NDArray[np.void]
"""Ledger entries of one kind, as packed little-endian records."""
Metrics = dict[str, float | None]
"""Results of a run. An undefined metric is None."""
REHEARSED_STEPS = 6
TOGETHER_SIZE = 5_000
"""Maximum total agents in a batch of replicates. Larger batches use more memory and are no faster."""


@dataclass(frozen=True, eq=False)
class EntryKind:
    """A kind of ledger entry, stored in its own table."""

    name: str
    record: np.dtype[np.void]
    """Fields of an entry; arrays in it may have any length."""
    keys: tuple[str, ...]
    """Fields that identify an entry of a run, the step first; entries are hashed in this order."""
    optional: tuple[str, ...] = ()
    """Fields that may be undefined (NaN)."""


STEP_METRIC = EntryKind(
    "step_metric",
    np.dtype([("step", "<u4"), ("name", "S64"), ("value", "<f8")]),
    keys=("step", "name"),
    optional=("value",),
)
"""One metric value in one step. The default entry kind."""


def digest_records(kind: str, n: int, records: bytes) -> bytes:
    """Return the digest of one kind's entries of one step, from their `n` records.

    >>> digest_records("vote", 0, b"").hex()[:8]
    'edd5d347'
    """
    if n == 0:  # the common case
        return _empty_digest(kind)
    return hashlib.sha256(kind.encode("ascii") + struct.pack("<I", n) + records).digest()


@cache
def _names(kinds: tuple[EntryKind, ...]) -> frozenset[str]:
    return frozenset(kind.name for kind in kinds)


@cache
def _empty_digest(kind: str) -> bytes:
    return hashlib.sha256(kind.encode("ascii") + bytes(4)).digest()


@dataclass(frozen=True)
class Replicate:
    """One of several runs of the same settings."""

    seed: int
    number: int
    state: Arrays | None = None
    """State to resume from, taken from `Progress.state`. None starts at step 0."""


@dataclass(frozen=True)
class Progress:
    """Output of one replicate over a range of steps."""

    results: Metrics
    """Metrics of the run so far, as if it ended here. Empty if only its end can tell."""
    state: Arrays | None = None
    """State needed to resume. With None, an interrupted run restarts from step 0."""
    metrics: Mapping[str, NDArray[np.float64]] = field(default_factory=dict)
    """Per-step metrics `[n_steps]`. In a run of one step without state, each may have any length."""
    entries: Mapping[str, Entries] = field(default_factory=dict)
    """Entries to store, by kind."""
    digests: Sequence[tuple[bytes, ...]] = ()
    """Digest of each kind's entries, for each step."""
    cpu_seconds: float = 0.0
    """CPU time used in other processes."""
    rss_mb: float = 0.0
    """Resident memory of the model's separate process, in MiB."""
    details: Mapping[str, Any] = field(default_factory=dict)
    """Facts about the run so far, as JSON values. They are stored with `results`, and not hashed.

    The sentences under `warnings` are shown wherever the results are.
    """
    files: Mapping[str, bytes] = field(default_factory=dict)
    """Files to keep with a run that has reached its horizon, by relative path."""
    step: int | None = None
    """The step reached, if a model that times its own checkpoints has not stopped at `to_step`."""
    ahead_seconds: float = 0.0
    """Time that the run has taken before its start, in `Model.look_ahead`."""
    large_files: Mapping[str, FilePlace] = field(default_factory=dict)
    """Further `files` that are too large for memory. The engine removes them once it has read them."""
    outputs: Outputs | None = None
    """Which of the files belong into the user's folder, once the ledger has the run."""


class Simulation(Protocol):
    """A batch of replicates that share settings and advance together."""

    def advance(self, to_step: int, after_step: Callable[[int], None]) -> Sequence[Progress]:
        """Simulate up to `to_step` and return the progress of each replicate.

        Call `after_step` with the number of completed steps as often as possible. It raises an
        exception if the run times out or is interrupted.
        """
        ...


class LedgerReader(Protocol):
    """The ledger, as far as a model may use it."""

    def reading(self) -> AbstractContextManager[Connection]:
        """Return a connection with a consistent view, for use in a `with` statement."""
        ...


class RemoteObject(Protocol):
    """An object in another process."""

    def submit(self, method: str, *arguments: Any) -> Callable[[], Any]:
        """Start a call and return a function that waits for its result."""
        ...


@dataclass(frozen=True)
class ExecutionOptions:
    """Execution options. They never affect results."""

    detail: str = "decisions"
    """Level of ledger detail; see `Model.kept`."""
    partitions: int = 1
    """Number of processes per simulation, if the model supports partitions."""
    open_remote: Callable[..., RemoteObject] | None = None
    """Creates an object in another process from a class and its arguments."""
    checkpoint_every: int = 50
    memory_mb: int | None = None
    """Memory limit for the model's separate processes, in MiB."""
    times_checkpoints: bool = False
    """Whether `checkpoint.every` is null, which leaves them to the model; see `Progress.step`."""
    is_checked: bool = False
    """Whether to repeat this run, see `Model.checks_seed`."""


class Rehearsal(NamedTuple):
    """Result of a dry run."""

    seconds: float
    """Estimated duration of a full run."""
    state: Arrays | None
    """State that a checkpoint would store."""
    notes: tuple[tuple[str, str], ...] = ()
    """Additional output, as (title, text) pairs."""


class Model(ABC):
    """Base class of models. The engine derives tables, checks, plots and comparisons from it."""

    name: ClassVar[str]
    checks_seed: ClassVar[bool] = False
    """Whether the model repeats one run of an experiment, and sets `reproducible` in its details."""
    metrics: ClassVar[Mapping[str, Metric]] = {}
    """Metric descriptions. Runs may also report undeclared metrics."""
    series: ClassVar[tuple[str, ...]] = ()
    """Names of the per-step metrics. If given, expressions are checked before any run starts."""
    entries: ClassVar[tuple[EntryKind, ...]] = (STEP_METRIC,)
    """Kinds of ledger entries, in the order in which they are hashed. Plug-ins cannot add kinds."""
    state_is_code: ClassVar[bool] = False
    """Whether loading a state can execute code, as a pickle does. Its checkpoints are then signed."""

    @property
    @abstractmethod
    def experiment(self) -> type[ExperimentConfig]:
        """The experiment schema: this model's settings plus the common ones."""

    @abstractmethod
    def version(self) -> str:
        """Return a version that changes whenever results may change, such as a hash of the code."""

    @abstractmethod
    def start(
        self, settings: Any, replicates: Sequence[Replicate], options: ExecutionOptions
    ) -> Simulation:
        """Start or resume replicates.

        Raises:
            UserError: the settings cannot be simulated: a data file is missing, for example.
        """

    @property
    def has_series(self) -> bool:
        """Whether the model has no entries of its own, so that `Progress.metrics` is stored."""
        return self.entries == (STEP_METRIC,)

    # The remaining methods are optional.

    def complete(self, values: dict[str, Any]) -> dict[str, Any]:
        """Add model-specific values to the composed settings before validation.

        Raises:
            ConfigurationError: the settings do not fit this model.
        """
        return values

    def renewed(self, values: dict[str, Any]) -> dict[str, Any]:
        """Return stored settings with what an older release did not store, before they are resumed."""
        return values

    def identity(self, settings: Any) -> dict[str, Any]:
        """Return the settings that determine ledger entries, as plain values, without the horizon.

        Raises:
            DataError: a data file is missing.
        """
        values: dict[str, Any] = settings.model_dump(
            mode="json", include=set(type(settings).model_fields)
        )
        del values["simulation"]["steps"]
        return values

    def describe_metrics(self, config: Any) -> Mapping[str, Metric]:
        """Return the descriptions of metrics that are stored with an experiment."""
        return self.metrics

    def code_versions(self, identity: Mapping[str, Any]) -> dict[str, str]:
        """Return the version of each piece of code in a run's stored `identity`, by its name.

        These are the pieces that `version` does not cover. `compare` refuses two versions of one.
        """
        return {}

    def check(self, settings: Any) -> None:
        """Check the settings for errors that the schema cannot detect, before any run starts.

        Raises:
            UserError: the settings are invalid.
        """

    def prepare(self, points: Sequence[Any]) -> None:
        """Store what workers, `resume` and `replay` need, given the settings of each point.

        It is called before the runs are entered in the ledger, and not in a dry run.
        """

    def needs(self, config: Any, points: Sequence[Any]) -> Needs:
        """Return what the runs of a prepared experiment need from a machine."""
        return Needs()

    def on_node(self, settings: Any, folder: Path | None, *, is_installed: bool) -> Any:
        """Return the settings to simulate with on this node of a cluster.

        `folder` has what `Needs.pack` wrote. With `is_installed`, this Python has the requirements.

        Raises:
            UserError: the node lacks an input.
            ModelFailed: it has other libraries.
        """
        return settings

    def check_state(self, state: Arrays, step: int) -> None:
        """Check state loaded from a checkpoint before it is used.

        Raises:
            ValueError: the arrays are not a valid state of this model.
        """

    def size(self, settings: Any) -> int:
        """Return the number of agents in a simulation, at least 1."""
        return 1

    def together(self, settings: Any) -> int:
        """Return the maximum number of replicates to advance together."""
        return max(1, TOGETHER_SIZE // self.size(settings))

    def look_ahead(
        self, upcoming: Iterable[tuple[Any, Replicate]], poll: Callable[[], object]
    ) -> None:
        """Prepare the runs that this process starts next. `poll` raises if it is interrupted."""

    def checkpoint_every(self, settings: Any, every: int) -> int:
        """Return the checkpoint interval to use, given the configured interval `every`."""
        return every

    def memory_mb(self, settings: Any) -> float:
        """Return an estimate of the memory that a run needs beyond the program itself, in MiB."""
        return 0.0

    def least_step_seconds(self, settings: Any) -> float:
        """Return a time in which no processor can simulate a step. 0 if it is unknown."""
        return 0.0

    def change_step(self, settings: Any) -> int | None:
        """Return the first step in which a run differs from `settings_before_change`, or None.

        Runs that are identical up to this step share a prefix, which is simulated once.
        """
        return None

    def settings_before_change(self, settings: Any) -> Any:
        """Return the settings without their mid-run change."""
        return settings

    def kept(self, detail: str) -> frozenset[str]:
        """Return the entry kinds to store as rows. Hashes always cover all kinds."""
        return _names(self.entries)

    def digest(self, kind: str, n: int, records: bytes) -> bytes:
        """Return the digest of one kind's entries of one step."""
        return digest_records(kind, n, records)

    def as_of(self, version: str) -> Model:
        """Return the model whose `digest` hashed the stored runs of a version."""
        return self

    def expectations(self) -> Rules | None:
        """Return model-specific validation rules for the ledger."""
        return None

    def step_metrics(self, ledger: LedgerReader, runs: Sequence[int]) -> pd.DataFrame | None:
        """Return the metrics of each step: `run`, `step`, and a column for each metric.

        Models without custom entry kinds return None, and the engine reads their metrics itself.
        """
        return None

    def describe(self, settings: Any) -> Iterator[tuple[str, str]]:
        """Yield (title, text) pairs for a dry run. Real runs show the texts that start with `WARNING: `."""
        yield from ()

    def how_it_runs(self, config: Mapping[str, Any]) -> Sequence[tuple[str, str]]:
        """Return (title, text) pairs on how a stored experiment drives the model. Every run shows them."""
        return ()

    def rehearse(self, settings: Any, seed: int, after_step: Callable[[int], None]) -> Rehearsal:
        """Simulate a few steps for a dry run."""
        simulation = self.start(settings, [Replicate(seed, 0)], ExecutionOptions())
        simulation.advance(1, after_step)  # not timed: the first step compiles code
        started, steps = time.perf_counter(), settings.simulation.steps
        last = min(REHEARSED_STEPS, steps)
        (progress,) = simulation.advance(last, after_step)
        seconds = (time.perf_counter() - started) / max(1, last - 1) * steps
        return Rehearsal(seconds, progress.state, tuple(self.describe(settings)))
