"""Settings of a user's model."""

from __future__ import annotations

from pathlib import Path
from typing import Any, ClassVar, Literal

from pydantic import Field, JsonValue

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.metrics import DeclaredMetrics
from quorumlab.sim_core.models.external.worker.loading import parts_of
from quorumlab.sim_core.schema import Frozen, Texts
from quorumlab.sim_core.simulation import ModelSettings

DEFAULT_STEPS = 100
Seeding = Literal["shared", "single", "separate"]
"""With `shared`, all generators got the same seed, as they did before 0.3.0. With `separate`, each
has its own. `single` is for a model to which both give the same numbers, so its runs keep their keys."""


class CollectSection(Frozen):
    """Where a model's results are, besides what it returns, collects or prints."""

    attributes: list[str] = Field(default_factory=list)
    """Attributes or methods of the model to read as metrics, such as `[served, queue.length]`."""
    names: list[str] = Field(default_factory=list)
    """Names for the values of a returned tuple. Defaults to those in the `return` statement."""
    file: str | None = None
    """A CSV or JSON file of results that each run writes. `*` and `**` match parts that vary."""


class ExternalSettings(ModelSettings):
    """Settings of a user's model."""

    model: Literal["external"] = "external"
    program: str = Field(min_length=1)
    """`FILE.py:NAME` or `MODULE:NAME`: a function, or a class such as a Mesa model. Or a shell command with
    `{parameters}`, or a program that implements the JSON lines protocol."""
    python: str | None = None
    """Python interpreter with the model's dependencies. Null is quorumlab's; `--model` takes the active virtual environment."""
    parameters: dict[str, JsonValue] = Field(default_factory=dict)
    """Arguments passed to the model, apart from the seed."""
    classes: dict[str, str] = Field(default_factory=dict)
    """For an argument, the class or function that builds it from nested parameters: `NAME` in the
    model's module, or `MODULE:NAME`. Defaults to the class of its annotation or default."""
    seed_parameter: str | None = None
    """The parameter that takes the seed, such as `config.run_number`. Usual names are detected."""
    seed_type: Literal["int", "int31", "numpy", "random", "random_state"] | None = None
    """Pass the seed as an integer below 2**32 or 2**31, a NumPy `Generator`, a `random.Random` or a `RandomState`.
    Defaults to the parameter's annotation, or an integer."""
    check_seed: bool = True
    """Whether one run is repeated in a fresh interpreter, to check that its seed decides its result."""
    collect: CollectSection = CollectSection()
    isolation: Literal["fork", "process", "none"] | None = None
    """Where a run starts: in a fork of the imported model, in a new interpreter, or in the process of
    earlier runs. Defaults to `fork`, to `process` where forks are known to fail, and to `none` for a
    function that provably keeps no state."""
    checkpoints: bool | None = None
    """Whether runs are saved, so that they can resume. Defaults to true for a class with `step()`."""
    inputs: Texts = ()
    """Further files, folders or patterns that results depend on, such as `[../data/*.parquet]`."""
    ignore: Texts = ()
    """Files that results do not depend on, written as in `.gitignore`."""
    fresh: bool = False
    """Simulate again although no file has changed. Later experiments reuse the new runs."""
    workspace: Path = Path("workspace")
    """Workspace directory, where all output is stored."""
    code: str = Field("", json_schema_extra={"readOnly": True})
    """Hash of the model's code, data and library versions. Filled in automatically."""
    frozen: str = Field("", pattern=r"^([0-9a-f]{64})?$", json_schema_extra={"readOnly": True})
    """The stored version of the project that runs use. Filled in automatically."""
    extendable: bool = Field(default=False, json_schema_extra={"readOnly": True})
    """Whether a longer run begins like a shorter one. Filled in automatically."""
    seeding: Seeding = Field("shared", json_schema_extra={"readOnly": True})
    """How the run's seed reaches the model's generators. Filled in automatically."""


class ResourcesSection(Frozen):
    """What is reserved for each run, and so how many are executed at once."""

    cpus: int = Field(1, ge=1, le=4_096)
    """CPUs of one run, for a model that starts threads or processes."""
    memory_mb: int | None = Field(None, ge=1)
    """Memory of one run. `limits.memory_mb` stops a run that takes more."""


class ExternalExperiment(ExternalSettings, ExperimentConfig):
    """An experiment with a user's model."""

    settings: ClassVar = ExternalSettings

    metrics: DeclaredMetrics = Field(default_factory=dict)
    """Direction, unit and wording of the model's metrics, by name: `{wait: lower}` or
    `{wait: {better: lower, unit: min}}`. They never affect a run."""
    resources: ResourcesSection = ResourcesSection()
    requirements: Texts = ()
    """Packages, or files such as `requirements.txt`, that Ray installs if a cluster lacks them."""


def name_of(program: str) -> str:
    """Return a model's name without its directory.

    >>> name_of("models/wolves.py:WolfSheep")
    'wolves.py:WolfSheep'
    """
    parts = parts_of(program)
    return program if parts is None else f"{Path(parts[0]).name}:{parts[1]}"


def isolation_of(settings: ExternalSettings, description: dict[str, Any]) -> str:
    """Return where the runs of a model start."""
    if settings.isolation is not None:
        return settings.isolation
    if description.get("is_stateless") and not settings.classes:
        return "none"
    return str(description.get("isolation", "fork"))
