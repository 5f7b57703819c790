"""Adapter for user-supplied models. Runs execute in a separate process of the user's Python."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.models.external.parameters import call_of, missing, recorded
from quorumlab.sim_core.models.external.pool import description_of
from quorumlab.sim_core.models.external.rehearsal import rehearse
from quorumlab.sim_core.models.external.run import ExternalRun, seed_of
from quorumlab.sim_core.models.external.settings import (
    DEFAULT_STEPS,
    ExternalExperiment,
    ExternalSettings,
    name_of,
)
from quorumlab.sim_core.simulation import (
    ExecutionOptions,
    Metric,
    Model,
    Rehearsal,
    Replicate,
)

__all__ = ["EXTERNAL", "External", "ExternalExperiment", "ExternalSettings", "seed_of"]


class External(Model):
    """A user's function, class, command or program."""

    name = "external"
    experiment = ExternalExperiment
    checks_seed = True

    def version(self) -> str:
        """Return the protocol version. The hash of the model's code is part of its settings."""
        return "2"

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
        description = description_of(values.get("python"), program)
        parameters = recorded(values, description)
        steps = _steps(values, description)
        return values | {
            "parameters": parameters,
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
        del identity["python"], identity["check_seed"]
        if settings.isolation != "none":  # the others give the same results
            del identity["isolation"]
        identity["program"] = name_of(settings.program)
        if not settings.checkpoints:
            identity["steps"] = settings.simulation.steps
        return identity

    def check(self, settings: ExternalSettings) -> None:
        """Check that required parameters are set and that the model's code is unchanged.

        Raises:
            ConfigurationError: a parameter is missing, or the model has changed since.
        """
        description = description_of(settings.python, settings.program)
        if names := missing(call_of(settings, description), description):
            assignments = " ".join(f"parameters.{name}=..." for name in names)
            raise ConfigurationError(f"{name_of(settings.program)} needs values: {assignments}")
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
        """Execute a few full runs, and check the seed."""
        return rehearse(
            settings, description_of(settings.python, settings.program), seed, after_step
        )


EXTERNAL = External()


def _steps(values: dict[str, Any], description: dict[str, Any]) -> Any:
    """Return the horizon of a run."""
    steps = values["simulation"]["steps"]
    if not description.get("is_stepwise"):
        if steps not in (None, 1):
            raise ConfigurationError(
                f"simulation.steps={steps}: {name_of(values['program'])} has no steps that quorumlab "
                "takes. Set the length of a run through the model's own parameters"
            )
        return 1
    own = (values["parameters"] or {}).get("steps") if description["kind"] == "agentpy" else None
    if own and steps and own != steps:
        raise ConfigurationError(
            f"parameters.steps={own}, but simulation.steps={steps}: set only one"
        )
    return steps or own or DEFAULT_STEPS
