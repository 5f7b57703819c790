"""Settings of a user's model."""

from __future__ import annotations

import re
from contextlib import suppress
from operator import not_
from pathlib import Path
from typing import Annotated, ClassVar, Literal

from pydantic import (
    AfterValidator,
    Field,
    JsonValue,
    TypeAdapter,
    ValidationError,
    ValidatorFunctionWrapHandler,
    WrapValidator,
    model_validator,
)

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.metrics import DeclaredMetrics
from quorumlab.sim_core.schema import Added, Frozen, ModelSettings, Texts
from quorumlab.sim_core.text.infinity import has_nan
from quorumlab.sim_core.user_models.binding import STOP_WHEN, Binding
from quorumlab.sim_core.user_models.intervention import checked_section
from quorumlab.sim_core.user_models.model_process.calling.loading import parts_of
from quorumlab.sim_core.user_models.variables import HydraSection

DEFAULT_STEPS = 100
_ANY_NUMBERS = TypeAdapter(dict[str, JsonValue])
Seeding = Literal["shared", "single", "separate"]
"""With `shared`, all generators got the same seed, as they did before 0.3.0. With `separate`, each
has its own. `single` is for a model to which both give the same numbers, so its runs keep their keys."""


def _with_one_group(pattern: str) -> str:
    try:
        n_groups = re.compile(pattern).groups
    except re.error as error:
        raise ValueError(f"is no regular expression ({error})") from error
    if n_groups != 1:
        raise ValueError(r"needs one pair of parentheses around the number, as in 'wait is (\S+)'")
    return pattern


def _allowing_infinity(given: object, usual: ValidatorFunctionWrapHandler) -> object:
    """Validate a model's parameters. Unlike our own settings, they may be infinite."""
    with suppress(ValidationError):
        return usual(given)
    parameters = _ANY_NUMBERS.validate_python(given)
    for name, value in parameters.items():
        if has_nan(value):
            raise ValueError(f"{name} cannot be nan. Use null for no value, or inf for no limit")
    return parameters


def _as_period(every: int) -> int:
    if every < 1 and every != -1:
        raise ValueError("expected 1 for every collection, N for every Nth, or -1 for the last one")
    return every


class CollectSection(Frozen):
    """Where a model's results are, besides what it returns, collects or prints."""

    attributes: list[str] = Field(default_factory=list)
    """Attributes or methods of the model to read as metrics, such as `[served, queue.length]`. Those of agents,
    such as `agents.age`, also become columns of the table `agents`."""
    names: list[str] = Field(default_factory=list)
    """Names for the values of a returned tuple, or the columns of a table without a header."""
    file: str | None = None
    """A CSV or JSON file of results that each run writes. `*` and `**` match parts that vary."""
    patterns: Added[dict[str, Annotated[str, AfterValidator(_with_one_group)]]] = Field({})
    """Regular expressions by the name of a metric. Their group is the number, in printed text or in `file`."""
    again: Added[bool | None] = None
    """Whether Mesa's reporters are read again after each step. Defaults to true if a trial shows that
    the model collects before anything else."""
    every: Added[Annotated[int, AfterValidator(_as_period)] | None] = None
    """The tables `agents` and `model` keep every Nth collection and the last one; with -1, only the last.
    By default, `agents` keeps the last, and `model` all."""


class ResourcesSection(Frozen):
    """What is reserved for each run, and so how many are executed at once."""

    cpus: int = Field(1, ge=1, le=4_096)
    """CPUs of one run, for a model that starts threads or processes. Points may differ in it."""
    memory_mb: int | None = Field(None, ge=1)
    """Memory of one run. `limits.memory_mb` stops a run that takes more."""


class ExternalSettings(ModelSettings):
    """Settings of a user's model."""

    model: Literal["external"] = "external"
    program: str = Field(min_length=1)
    """`FILE.py:NAME` or `MODULE:NAME`: a function, or a class such as a Mesa model. Or a Python script, a
    notebook, a shell command, or a program that implements the JSON lines protocol."""
    run_as: Added[Literal["command", "program"] | None] = None
    """What a command without braces is. Defaults to `program` if it answers a request in a trial."""
    python: str | None = None
    """Python interpreter with the model's dependencies. Null is quorumlab's; `--model` takes the active virtual environment."""
    parameters: Annotated[dict[str, JsonValue], WrapValidator(_allowing_infinity)] = Field(
        default_factory=dict
    )
    """Arguments passed to the model, apart from the seed."""
    intervention: Added[
        Annotated[
            dict[str, JsonValue], WrapValidator(_allowing_infinity), AfterValidator(checked_section)
        ]
    ] = Field({}, exclude_if=not_)
    """A change in mid-run. Before step number `step`, counted from 0, each other name is set as an attribute
    of the model. With `apply: FILE.py:NAME`, that function is called with the model and these values instead."""
    parameter_file: Added[str | None] = None
    """A JSON, YAML, TOML, INI or Python file that the model reads. Each run gets a copy with its parameters."""
    templates: Added[Texts] = ()
    """Text files in whose `{{name}}` and `{{seed}}` each run gets its values."""
    classes: dict[str, str] = Field(default_factory=dict)
    """For an argument, the class or function that builds it from nested parameters or from a text: `NAME`
    in the model's module, or `MODULE:NAME`. Defaults to the class of its annotation or default."""
    seed_parameter: str | None = None
    """The parameter that takes the seed, such as `config.run_number`. Usual names are detected."""
    seed_type: Literal["int", "int31", "numpy", "random", "random_state"] | None = None
    """Pass the seed as an integer below 2**32 or 2**31, a NumPy `Generator`, a `random.Random` or a `RandomState`.
    Defaults to the parameter's annotation, or an integer."""
    further_seeds: Added[Texts | None] = None
    """Other parameters that each get a seed of their own. Defaults to those with a usual name."""
    stop_when: Added[str | None] = Field(None, pattern=STOP_WHEN)
    """The attribute that ends a run of steps early: `done`, `not running`, or `never`. Defaults to
    `not running` if that attribute is a boolean."""
    check_seed: bool = True
    """Whether one run is repeated by a plain script and by the model's own `run()`, to check its numbers."""
    collect: CollectSection = CollectSection()
    isolation: Literal["fork", "process", "none"] | None = None
    """Where a run starts: in a fork of the imported model, in a new interpreter, or in the process of
    earlier runs. Defaults to `fork`, and to `process` if the import starts threads or holds sockets or locks."""
    checkpoints: bool | None = None
    """Whether runs are saved, so that they can resume. Defaults to true for a class with `step()`."""
    inputs: Texts = ()
    """Further files, folders or patterns that results depend on, such as `[../data/*.parquet]`."""
    ignore: Texts = ()
    """Files that results do not depend on, written as in `.gitignore`."""
    fresh: bool = False
    """Simulate again although no file has changed. Later experiments reuse the new runs."""
    hydra: HydraSection = HydraSection()
    resources: ResourcesSection = ResourcesSection()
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
    seed_is_given: Added[bool] = Field(default=False, json_schema_extra={"readOnly": True})
    """Whether the model gets the run's seed as it is, from `experiment.seeds`. Filled in automatically."""
    binding: Added[Binding | None] = Field(None, json_schema_extra={"readOnly": True})
    """How the model is called, seeded and read. Filled in automatically."""


class ExternalExperiment(ExternalSettings, ExperimentConfig):
    """An experiment with a user's model."""

    settings: ClassVar = ExternalSettings

    metrics: DeclaredMetrics = Field(default_factory=dict)
    """Direction, unit and wording of the model's metrics, by name: `{wait: lower}` or
    `{wait: {better: lower, unit: min}}`. They never affect a run."""
    requirements: Texts = ()
    """Packages, or files such as `requirements.txt`, that Ray installs if a cluster lacks them."""

    @model_validator(mode="after")
    def _check_given_seeds(self) -> ExternalExperiment:
        if self.seed_is_given != (self.experiment.seeds is not None):
            raise ValueError(
                "experiment.seeds cannot be added to an experiment, or taken from it. "
                "Use quorumlab run with another experiment.name"
            )
        return self


def name_of(program: str) -> str:
    """Return a model's name without its directory.

    >>> name_of("models/wolves.py:WolfSheep")
    'wolves.py:WolfSheep'
    """
    parts = parts_of(program)
    return program if parts is None else f"{Path(parts[0]).name}:{parts[1]}"
