"""Adapter for user-supplied models. Runs execute in a separate process of the user's Python."""

from __future__ import annotations

import base64
import hashlib
import json
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, ClassVar, Literal

import numpy as np
from numpy.typing import NDArray
from pydantic import Field, JsonValue

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.metrics import DeclaredMetrics
from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from quorumlab.sim_core.messages import expect_known, shown
from quorumlab.sim_core.metrics.names import stored_name
from quorumlab.sim_core.models.external.process import ModelProcess
from quorumlab.sim_core.models.external.worker import parts_of
from quorumlab.sim_core.simulation import (
    ExecutionOptions,
    Metric,
    Metrics,
    Model,
    ModelSettings,
    Progress,
    Rehearsal,
    Replicate,
)

DEFAULT_STEPS = 100
MAX_NAME_BYTES = 64


class ExternalSettings(ModelSettings):
    """Settings of a user's model."""

    model: Literal["external"] = "external"
    program: str = Field(min_length=1)
    """`FILE.py:NAME` or `MODULE:NAME`: a function, or a class such as a Mesa model. Or a shell command with
    `{parameters}`, or a program that implements the JSON lines protocol."""
    python: str | None = None
    """Python interpreter with the model's dependencies. Defaults to the active virtual environment."""
    parameters: dict[str, JsonValue] = Field(default_factory=dict)
    """Arguments passed to the model, apart from the seed."""
    checkpoints: bool = False
    """Whether the model can save and restore its state. Detected for Python classes."""
    code: str = Field("", json_schema_extra={"readOnly": True})
    """Hash of the model's code and library versions. Filled in automatically."""


class ExternalExperiment(ExternalSettings, ExperimentConfig):
    """An experiment with a user's model."""

    settings: ClassVar = ExternalSettings

    metrics: DeclaredMetrics = Field(default_factory=dict)
    """Direction, unit and wording of the model's metrics, by name: `{wait: lower}` or
    `{wait: {better: lower, unit: min}}`. They never affect a run."""


class External(Model):
    """A user's function, class, command or program."""

    name = "external"
    experiment = ExternalExperiment

    def version(self) -> str:
        """Return the protocol version. The hash of the model's code is part of its settings."""
        return "1"

    def describe_metrics(self, config: ExternalExperiment) -> dict[str, Metric]:
        """Return what the user has declared."""
        return {name: declared.meaning() for name, declared in config.metrics.items()}

    def code_versions(self, identity: Mapping[str, Any]) -> dict[str, str]:
        """Return the version of the user's program."""
        return {identity["program"]: identity["code"]}

    def together(self, settings: ExternalSettings) -> int:
        """Return 1: runs are executed one after the other."""
        del settings
        return 1

    def complete(self, values: dict[str, Any]) -> dict[str, Any]:
        """Add the model's default parameters and code hash to the settings.

        Raises:
            ConfigurationError: the model cannot be loaded, or a parameter is unknown.
        """
        if not (program := values.get("program")):
            raise ConfigurationError("model=external needs a model. Pass --model FILE.py:NAME")
        description = _description(values.get("python"), program)
        defaults, needed = description.get("parameters", {}), description.get("needed", [])
        given, others = values["parameters"] or {}, description.get("others", [])
        if description.get("seed") in given:
            raise ConfigurationError(
                f"parameters.{description['seed']}: the seed is set per replicate. Use experiment.seed instead"
            )
        if others != "any":
            expect_known("parameter", given, [*defaults, *needed, *others], program)
        steps, is_stepwise = values["simulation"]["steps"], description.get("is_stepwise", False)
        if steps not in (None, 1) and not is_stepwise:
            raise ConfigurationError(
                f"simulation.steps={steps}: {_name_of(program)} has no step() method. "
                "Set the length of a run through the model's own parameters"
            )
        steps = (steps or DEFAULT_STEPS) if is_stepwise else 1
        return values | {
            "parameters": dict.fromkeys(needed) | _merged(defaults, given),
            "checkpoints": values["checkpoints"] or description.get("checkpoints", False),
            "simulation": values["simulation"] | {"steps": steps},
            "code": description["code"],
        }

    def checkpoint_every(self, settings: ExternalSettings, every: int) -> int:
        """Return the checkpoint interval: the whole run if the model cannot save its state."""
        return every if settings.checkpoints else settings.simulation.steps

    def identity(self, settings: ExternalSettings) -> dict[str, Any]:
        """Return the settings without file paths. Include the horizon if runs cannot be extended."""
        identity = super().identity(settings)
        del identity["python"]
        identity["program"] = _name_of(settings.program)
        if not settings.checkpoints:
            identity["steps"] = settings.simulation.steps
        return identity

    def check(self, settings: ExternalSettings) -> None:
        """Check that required parameters are set and that the model's code is unchanged.

        Raises:
            ConfigurationError: a parameter is missing, or the model has changed since.
        """
        description = _description(settings.python, settings.program)
        missing = [n for n in description.get("needed", []) if settings.parameters.get(n) is None]
        if missing:
            assignments = " ".join(f"parameters.{name}=..." for name in missing)
            raise ConfigurationError(f"{_name_of(settings.program)} needs values: {assignments}")
        if description["code"] != settings.code:
            raise ConfigurationError(
                f"{settings.program} has changed since this experiment began, so results would not be "
                "comparable. Restore the file, or start an experiment with another name"
            )

    def start(
        self, settings: ExternalSettings, replicates: Sequence[Replicate], options: ExecutionOptions
    ) -> ExternalRun:
        """Start or resume a run."""
        (replicate,) = replicates
        return ExternalRun(settings, replicate, options)

    def rehearse(
        self, settings: ExternalSettings, seed: int, after_step: Callable[[int], None]
    ) -> Rehearsal:
        """Execute three full runs, the last two with the same seed, to check reproducibility."""
        runs, seconds = [], 0.0
        for each in (seed + 1, seed, seed):
            started = time.perf_counter()
            run = ExternalRun(settings, Replicate(each, 0), ExecutionOptions())
            runs += run.advance(settings.simulation.steps, after_step)
            seconds = time.perf_counter() - started
        other, one, same = (
            {name: values.tolist() for name, values in each.metrics.items()} for each in runs
        )
        seed_note = "two runs with the same seed agree"
        if repr(one) != repr(same):  # repr makes NaN equal to NaN
            seed_note = "WARNING: two runs with the same seed differ. Does the model use its seed?"
        elif repr(one) == repr(other):
            seed_note = "WARNING: another seed changes nothing, so all replicates may be identical"
        notes = {
            "model": _name_of(settings.program),
            "parameters": ", ".join(
                f"{k}={_format_value(v)}" for k, v in settings.parameters.items()
            )
            or "none",
            "metrics": ", ".join(
                f"{name} undefined" if value is None else f"{name} {value:.4g}"
                for name, value in runs[1].results.items()
            ),
            "seed": seed_note,
            "one run": f"{seconds:.2g} s",
        }
        return Rehearsal(seconds, runs[0].state, tuple(notes.items()))


EXTERNAL = External()


def _name_of(program: str) -> str:
    """Return a model's name without its directory.

    >>> _name_of("models/wolves.py:WolfSheep")
    'wolves.py:WolfSheep'
    """
    parts = parts_of(program)
    return program if parts is None else f"{Path(parts[0]).name}:{parts[1]}"


def _merged(defaults: dict[str, Any], given: dict[str, Any]) -> dict[str, Any]:
    """Merge the given values into the defaults, recursively.

    >>> _merged({"a": 1, "b": {"c": 2, "d": 3}}, {"b": {"c": 4}})
    {'a': 1, 'b': {'c': 4, 'd': 3}}
    """
    return defaults | {
        name: _merged(defaults[name], value)
        if isinstance(value, dict) and isinstance(defaults.get(name), dict)
        else value
        for name, value in given.items()
    }


def _format_value(value: Any) -> str:
    """Format a value in command-line override syntax.

    >>> _format_value({"noise": 0.1, "on": True, "names": ["a", None]})
    '{noise: 0.1, on: true, names: [a, null]}'
    """
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key}: {_format_value(part)}" for key, part in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_format_value, value)) + "]"
    return value if isinstance(value, str) else json.dumps(value)


def seed_of(seed: int, replicate: int) -> int:
    """Return a replicate's seed, which is below 2**32 and the same at every point.

    >>> seed_of(1, 0), seed_of(1, 1)
    (996108454, 1553053142)
    """
    digest = hashlib.sha256(f"{seed}:{replicate}".encode()).digest()
    return int.from_bytes(digest[:4], "little")


_processes: dict[tuple[str, str], ModelProcess] = {}
"""Running model processes, by interpreter and program."""


def _process(python: str | None, program: str, *, is_current: bool = False) -> ModelProcess:
    """Return a model's process. Restart it if it is unusable or, with `is_current`, outdated."""
    key = python or sys.executable, program
    if key in _processes and not _processes[key].is_usable(is_current=is_current):
        _processes.pop(key).close()
    if key not in _processes:
        _processes[key] = ModelProcess(*key)
    return _processes[key]


def _description(python: str | None, program: str) -> dict[str, Any]:
    """Return a model's parameters, capabilities and code hash."""
    try:
        return _process(python, program, is_current=True).description
    except ModelFailed as error:
        advice = f"\nThe model runs in {python or sys.executable}. Use --python to choose another interpreter"
        is_missing = "ModuleNotFoundError" in str(error)
        raise ConfigurationError(f"{program}: {error}{advice * is_missing}") from error


class ExternalRun:
    """One run of a user's model. It starts with the first call of `advance`."""

    def __init__(
        self, settings: ExternalSettings, replicate: Replicate, options: ExecutionOptions
    ) -> None:
        self._settings, self._replicate, self._options = settings, replicate, options
        self._step = 0 if replicate.state is None else int(replicate.state["step"])
        self._process: ModelProcess | None = None
        self._poll: Callable[[], None] = lambda: None

    def advance(self, to_step: int, after_step: Callable[[int], None]) -> list[Progress]:
        """Read the model's responses up to `to_step`.

        Raises:
            ModelFailed: the model has failed, or has changed since the experiment began.
        """
        self._poll = lambda: after_step(self._step)
        if self._process is None:
            self._process = _process(self._settings.python, self._settings.program)
            if self._process.description["code"] != self._settings.code:
                raise ModelFailed(
                    f"{self._settings.program} has changed since the experiment began"
                )
            self._responses = self._request(self._process)
        first = self._step
        steps: dict[int, Metrics] = {}
        results: Metrics = {}
        state, cpu_seconds, rss_mb = None, 0.0, 0.0
        for response in self._responses:
            if "checkpoint" in response:
                self._step = response["step"]
                saved = np.frombuffer(base64.b64decode(response["checkpoint"]), dtype=np.uint8)
                state = {"step": np.array(response["step"]), "state": saved}
            else:
                results = {stored_name(name): value for name, value in response["metrics"].items()}
                self._step = response.get("step", to_step)
                steps[self._step - 1] = results
                cpu_seconds = response.get("cpu_seconds", 0.0)
                rss_mb = response.get("rss_mb", 0.0)
            if state is not None and self._step == to_step < self._settings.simulation.steps:
                break
        self._step = to_step
        return [
            Progress(
                results=results,
                state=state,
                metrics=_by_name(steps, first, to_step),
                cpu_seconds=cpu_seconds,
                rss_mb=rss_mb,
            )
        ]

    def _request(self, process: ModelProcess) -> Iterator[dict[str, Any]]:
        """Send the run request and yield the model's responses."""
        settings, replicate = self._settings, self._replicate
        resume = None
        if replicate.state is not None:
            saved = base64.b64encode(replicate.state["state"].tobytes()).decode()
            resume = {"step": self._step, "state": saved}
        request = {
            "parameters": settings.parameters,
            "seed": seed_of(replicate.seed, replicate.number),
            "replicate": replicate.number,
            "steps": settings.simulation.steps,
            "checkpoint_every": self._options.checkpoint_every if settings.checkpoints else None,
            "resume": resume,
        }
        try:
            yield from process.ask(request, lambda: self._poll(), self._options.memory_mb)
        except ModelFailed as error:
            values = {**settings.parameters, "seed": request["seed"]}
            assignments = ", ".join(f"{name}={value!r}" for name, value in values.items())
            raise ModelFailed(f"{error}\n  with {assignments}") from error


def _by_name(steps: dict[int, Metrics], first: int, last: int) -> dict[str, NDArray[np.float64]]:
    """Return each metric's values for steps `first` to `last - 1`, with NaN for missing ones."""
    series: dict[str, NDArray[np.float64]] = {}
    for step, metrics in steps.items():
        for name, value in metrics.items():
            if name not in series:
                if len(name.encode()) > MAX_NAME_BYTES:
                    raise ModelFailed(
                        f"metric {shown(name)}: the name is longer than {MAX_NAME_BYTES} bytes. Shorten it"
                    )
                series[name] = np.full(last - first, np.nan)
            if value is not None:
                series[name][step - first] = value
    return series
