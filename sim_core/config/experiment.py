"""Settings common to all experiments, whatever the model."""

from __future__ import annotations

import operator
import re
from functools import cache
from pathlib import Path
from typing import Any, ClassVar, Literal, Self, TypeVar

from pydantic import Field, ValidationError, field_validator, model_validator

from quorumlab.sim_core.config.calibrate import CalibrateConfig
from quorumlab.sim_core.config.design import (
    ComparisonConfig,
    DesignConfig,
    NoDesign,
    OptimiseConfig,
    UntilConfig,
)
from quorumlab.sim_core.config.ledger import LedgerConfig, RetentionConfig, SqliteLedger
from quorumlab.sim_core.config.seeds import Seeds
from quorumlab.sim_core.config.uncertainty import UncertaintyConfig
from quorumlab.sim_core.config.validation import OwnExpectation as OwnExpectation
from quorumlab.sim_core.config.validation import ValidationConfig as ValidationConfig
from quorumlab.sim_core.errors import ConfigurationError, HasPassword
from quorumlab.sim_core.schema import Added, Frozen, ModelSettings, Name, Positive
from quorumlab.sim_core.text.messages import describe_validation

NO_RAY_CLIENT = (
    "addresses of Ray Client (ray://) and of the dashboard (http://) are not supported. Join the cluster "
    "with `ray start --address=HEAD:6379 --num-cpus=0`, and give the address as HEAD:6379"
)
ProfileKind = Literal["off", "time", "memory", "growth"]


class MonitoringConfig(Frozen):
    """Monitoring of a running experiment."""

    enabled: bool = True
    """Measure resource usage and operation times."""
    every_seconds: float = Field(1.0, ge=0.1)
    """Interval between resource samples."""
    port: int | None = Field(None, ge=1, le=65_535)
    """Localhost port for `/metrics` (Prometheus), `/health` and `/ready` while the experiment runs.
    Null disables the server."""


class AlertsConfig(Frozen):
    """Thresholds that trigger an alert."""

    enabled: bool = True
    """Check the thresholds while monitoring is on."""
    cpu_percent: float = Field(85.0, gt=0, le=100)
    """CPU usage of other programs, across all cores."""
    memory_percent: float = Field(90.0, gt=0, le=100)
    """Share of the machine's memory in use."""
    response_seconds: Positive = 1.0
    """Mean time of a ledger or checkpoint operation since the last check."""
    error_percent: float = Field(5.0, gt=0, le=100)
    """Share of an operation's calls since the last check that failed."""
    throughput_drop_percent: float = Field(20.0, gt=0, lt=100)
    """Drop in steps per second, relative to the slowest earlier check."""
    stalled_seconds: Positive | None = 60.0
    """Time without a committed step while runs are active. Null, the default for your own model,
    never alerts."""


class AdaptationConfig(Frozen):
    """Throttling when the machine is under load; see `adaptation` in summary.json."""

    enabled: bool = False
    """Submit fewer and smaller batches while memory or CPU is short, or the ledger's transactions are slow."""


class LoggingConfig(Frozen):
    """The workspace's logs/quorumlab.log (loggers `quorumlab.*`), rotated at 10 MiB with five backups."""

    level: Literal["DEBUG", "INFO", "WARNING", "ERROR"] = "INFO"
    """Minimum log level."""
    format: Literal["human", "json"] = "human"
    """Plain text, or one JSON object per line."""


class ProfilingConfig(Frozen):
    """Profiling of a command's first run. To look inside a model of your own, use `quorumlab profile`."""

    kind: ProfileKind = "off"
    """`time` (pyinstrument), `memory` (memray) or `growth` (memory by source line, and numbers of objects).
    Reports are in experiments/NAME/profiles."""


class ExperimentSection(Frozen):
    """Name, seed and replicates of the experiment."""

    name: Name | None = None
    """Experiment name. Defaults to the study's name plus a hash of the configuration."""
    title: Name = "experiment"
    """Name of the MLflow experiment that gets its runs. Defaults to the study's name, or else the model's."""
    seed: int = Field(1, ge=0, lt=2**63)
    """Root seed. Replicates with the same number use the same seed at every point."""
    replicates: int = Field(5, ge=1, le=100_000)
    """Runs per point, or draws of uncertain inputs. With `until`, the number added per round."""
    seeds: Added[Seeds] = None
    """Seeds that your own model gets as they are, one per replicate, such as `[3,17,42]`. They set
    `replicates`. Null derives them from `seed`."""
    until: UntilConfig | None = None
    """Stopping rule that adds replicates as needed. Null runs exactly `replicates`."""
    keep_old: bool = False
    """If the name belongs to an experiment with other files or settings, keep that one under a dated
    name and compare the new one with it."""

    @property
    def first_replicates(self) -> int:
        """Runs per point before a stopping rule adds any."""
        return (self.until.minimum if self.until else None) or self.replicates

    @model_validator(mode="before")
    @classmethod
    def _count_seeds(cls, given: Any) -> Any:
        seeds = given.get("seeds") if isinstance(given, dict) else None
        is_list = isinstance(seeds, list | tuple) and seeds
        return {"replicates": len(given["seeds"]), **given} if is_list else given

    @model_validator(mode="after")
    def _check_seeds(self) -> ExperimentSection:
        if self.seeds and len(self.seeds) != self.replicates:
            raise ValueError(
                f"replicates={self.replicates}, but experiment.seeds lists {len(self.seeds)}. "
                "List a seed for each replicate, and leave out experiment.replicates"
            )
        return self

    @model_validator(mode="after")
    def _check_maximum(self) -> ExperimentSection:
        if self.until is not None and self.first_replicates > self.until.maximum:
            key = "until.minimum" if self.until.minimum else "replicates"
            raise ValueError(
                f"{key}={self.first_replicates} is above until.maximum={self.until.maximum}"
            )
        return self


class CheckpointConfig(Frozen):
    """Checkpoints, from which interrupted runs resume."""

    every: int | None = Field(50, ge=1)
    """Steps between checkpoints. Ledger entries are committed at the same interval. Null, the default
    for your own model, saves its long runs as often as is cheap, and other models at the end."""


class LimitsConfig(Frozen):
    """Resource limits for runs and experiments."""

    max_seconds: Positive | None = 300.0
    """Maximum wall time per run. The clock restarts when a run resumes. Null, the default for your own
    model, sets no limit."""
    memory_mb: int | None = Field(None, ge=1)
    """Maximum resident memory of a run's process, checked after each segment."""
    max_runs: int = Field(1_000_000, ge=1, le=10_000_000)
    """Maximum number of runs per experiment."""
    max_estimated_mb: int | None = Field(None, ge=1)
    """Maximum estimated memory of all concurrent runs. Larger experiments are rejected before they
    start. Defaults to the machine's memory."""
    attempts: int = Field(3, ge=1, le=100)
    """Maximum attempts per run when its worker dies."""


WITH_PASSWORD = re.compile(r"//[^/]*:.*@|password=")
MAX_COMMAND = 10_000


class TimeConfig(Frozen):
    """What a step means, for axes and sentences."""

    unit: str = Field("step", min_length=1, max_length=40)
    """Such as `day`."""
    per_step: Positive = 1.0
    """Length of a step in that unit."""
    start: float | None = None
    """Time of the first values. Defaults to the end of the first step; steps themselves count from 0."""

    def at(self, step: Any) -> Any:
        """Return the time of a step, or of an array of steps.

        >>> TimeConfig().at(0), TimeConfig(unit="day").at(0)
        (0.0, 1.0)
        """
        usual = 0.0 if self.unit == "step" else self.per_step
        return (usual if self.start is None else self.start) + step * self.per_step


class OutputConfig(Frozen):
    """Files written to the experiment's folder in addition to summary.json and config.yaml."""

    tables: bool = True
    """Compute verdicts and sensitivity indices, and write the result tables, the report and `paper/`."""
    plots: bool = True
    """Write plots."""
    bands: bool | None = None
    """Show the median and the 50 % and 95 % bands of the runs in curves, and when two curves differ.
    Defaults to true with uncertain inputs."""
    time: TimeConfig = TimeConfig()
    command: str = Field("", max_length=MAX_COMMAND, json_schema_extra={"readOnly": True})
    """The command that made the experiment, for its report. Filled in automatically."""


class OrchestratorConfig(Frozen):
    """Orchestration of the experiment. It never affects results."""

    kind: Literal["prefect", "none"] = "prefect"
    """`prefect` runs a flow that you can monitor and schedule; `none` runs without a server."""


class CallersPlace(Frozen):
    """What a calling program has chosen in MLflow. What it has not chosen is empty."""

    run_id: str = Field("", pattern=r"^[\w-]*$")
    experiment_id: str = ""
    experiment_name: str = ""


class TrackingConfig(Frozen):
    """Where results are published."""

    kind: Literal["mlflow_local", "mlflow_server", "mlflow_caller", "off"] = "mlflow_local"
    uri: str | None = None
    """URI of the MLflow server. Defaults to MLFLOW_TRACKING_URI."""
    prefix: str = Field("", pattern=r"^/?([\w@+-][\w@+. -]*/)*[\w@+ -]*$", max_length=200)
    """Start of the names of MLflow's experiments. Databricks needs a folder, such as `/Shared/`."""
    replicates: bool = False
    """Whether each replicate becomes a child run of its point."""
    caller: CallersPlace | None = Field(
        None, exclude_if=operator.not_, json_schema_extra={"readOnly": True}
    )
    """With `mlflow_caller`, the caller's experiment and run. Filled in automatically."""
    passed_over: str = Field("", exclude=True, json_schema_extra={"readOnly": True})
    """The caller's store, if the default is used in its place. It is not stored."""

    @field_validator("uri")
    @classmethod
    def _has_no_password(cls, uri: str | None) -> str | None:
        if WITH_PASSWORD.search(uri or ""):
            raise HasPassword(
                "contains a password, which would be stored with the experiment. Put the address "
                "in MLFLOW_TRACKING_URI, or set MLFLOW_TRACKING_USERNAME and MLFLOW_TRACKING_PASSWORD"
            )
        return uri


class ExecutorConfig(Frozen):
    """Where runs are executed; never changes a result."""

    kind: Literal["auto", "inline", "processes", "ray_local", "ray_cluster", "slurm"] = "auto"
    address: str = Field("auto", pattern=r"^(auto|[A-Za-z0-9.\[\]:-]{1,253}:[0-9]{1,5})$")
    """HOST:PORT of the Ray head node. `auto` uses `RAY_ADDRESS` or the cluster joined with `ray start`."""
    min_nodes: int | None = Field(None, ge=1, le=10_000_000)
    """Minimum network size for Ray. If all networks are smaller, local worker processes are used.
    Defaults to 1,000 with `executor=auto` outside deployments, otherwise to 1."""
    num_cpus: int | None = Field(None, ge=1, le=4_096)
    """Number of worker processes. Defaults to one per CPU."""
    nice: int = Field(0, ge=0, le=19)
    """Niceness of the workers (`processes`) or the main process (`inline`). Higher means lower priority."""
    object_store_mb: int = Field(128, ge=75)
    """Size of Ray's object store (local Ray only)."""
    dashboard: bool = False
    """Start Ray's dashboard on localhost (local Ray only)."""
    max_in_flight: int | None = Field(None, ge=1)
    """Maximum number of batches submitted at once. Defaults to `num_cpus` + 1."""
    partitions: int = Field(1, ge=1, le=4_096)
    """Number of processes to split one large simulation across (Ray only, if the model supports it)."""
    wait_seconds: float | None = Field(None, ge=0)
    """Time to wait while no node of a cluster is large enough for a run. Defaults to 1,800 if the
    cluster has an autoscaler, has no CPUs yet or has lost its nodes, otherwise to 0."""
    sbatch: str = ""
    """Options of SLURM's `sbatch`, such as `--nodes=2 --time=4:00:00` (`executor=slurm` only)."""

    @field_validator("address", mode="before")
    @classmethod
    def _is_not_a_client(cls, address: Any) -> Any:
        if "://" in str(address):
            raise ValueError(NO_RAY_CLIENT)
        return address


class ExperimentConfig(ModelSettings):
    """Configuration of an experiment: the base settings of its points and how to run them.

    Each model has a subclass with its own settings, see `experiment_with`.
    """

    settings: ClassVar[type[ModelSettings]] = ModelSettings
    """Schema of the settings that affect results."""

    workspace: Path = Path("workspace")
    """Workspace directory, where all output is stored."""
    experiment: ExperimentSection = ExperimentSection()
    design: DesignConfig = NoDesign()
    uncertainty: UncertaintyConfig = UncertaintyConfig()
    optimise: OptimiseConfig = OptimiseConfig()
    calibrate: CalibrateConfig = CalibrateConfig()
    comparison: ComparisonConfig = ComparisonConfig()
    checkpoint: CheckpointConfig = CheckpointConfig()
    limits: LimitsConfig = LimitsConfig()
    ledger: LedgerConfig = SqliteLedger()
    validation: ValidationConfig = ValidationConfig()
    tracking: TrackingConfig = TrackingConfig()
    output: OutputConfig = OutputConfig()
    orchestrator: OrchestratorConfig = OrchestratorConfig()
    executor: ExecutorConfig = ExecutorConfig()
    adaptation: AdaptationConfig = AdaptationConfig()
    retention: RetentionConfig = RetentionConfig()
    monitoring: MonitoringConfig = MonitoringConfig()
    alerts: AlertsConfig = AlertsConfig()
    profiling: ProfilingConfig = ProfilingConfig()
    logging: LoggingConfig = LoggingConfig()

    @property
    def has_bands(self) -> bool:
        """Whether curves show the spread of the runs."""
        return self.uncertainty.is_set if self.output.bands is None else self.output.bands

    @property
    def drawn_keys(self) -> list[str]:
        """The keys for which each run has a value of its own."""
        return [*self.uncertainty.factors, *self.uncertainty.columns(), *self.calibrate.factors]

    @property
    def readings(self) -> list[str]:
        """How its tables of scenarios and of draws were read."""
        tables = (
            (getattr(self.design, "path", ""), getattr(self.design, "reading", "")),
            (self.uncertainty.table, self.uncertainty.reading),
        )
        return [f"{name}: {reading}" for name, reading in tables if reading]

    def model_part(self) -> Any:
        """Return the settings that affect results.

        Raises:
            ConfigurationError: the sections are inconsistent.
        """
        part = self.model_dump(include=set(self.settings.model_fields))
        return validated(self.settings, part)

    def with_settings(self, settings: dict[str, Any]) -> Self:
        """Return a copy whose top-level fields in `settings` are replaced, validated again.

        Raises:
            ConfigurationError: a setting is invalid.
        """
        return validated(type(self), {**self.model_dump(), **settings})


@cache
def experiment_with(settings: type[ModelSettings]) -> type[ExperimentConfig]:
    """Return the schema of experiments with a model's settings.

    Raises:
        ConfigurationError: the model uses a key that every experiment has.
    """
    common = {*ExperimentConfig.model_fields, "settings", "points", "choices"}
    taken = sorted((settings.model_fields.keys() - ModelSettings.model_fields.keys()) & common)
    if taken:
        raise ConfigurationError(
            f"{settings.__name__}.{taken[0]}: quorumlab uses this key itself. Rename the setting"
        )

    def reduce(self: ExperimentConfig) -> tuple[Any, ...]:  # pickle cannot import this class
        return _experiment, (settings, self.model_dump())

    bases = (ExperimentConfig,) if settings is ModelSettings else (settings, ExperimentConfig)
    members = {"__module__": __name__, "settings": settings, "__reduce__": reduce}
    return type(f"{settings.__name__}Experiment", bases, members)


def _experiment(settings: type[ModelSettings], values: dict[str, Any]) -> ExperimentConfig:
    return experiment_with(settings).model_validate(values)


Validated = TypeVar("Validated", bound=Frozen)


def validated(kind: type[Validated], values: dict[str, Any]) -> Validated:
    """Validate values against a schema.

    Raises:
        ConfigurationError: a setting is invalid.
    """
    try:
        return kind.model_validate(values)
    except ValidationError as error:
        raise ConfigurationError(describe_validation(error)) from error
