"""Adapter for user-supplied models. Runs execute in a separate process of the user's Python."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from quorumlab.sim_core.config.experiment import validated
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.models.external.ahead import look_ahead
from quorumlab.sim_core.models.external.cluster import needs_of, on_node
from quorumlab.sim_core.models.external.frozen import (
    SOURCE_KEYS,
    expect_unchanged,
    moved_program,
    save_versions,
    todays_version,
)
from quorumlab.sim_core.models.external.parameters import call_of, missing, recorded, seeding_of
from quorumlab.sim_core.models.external.pool import described, host_of
from quorumlab.sim_core.models.external.rehearsal import rehearse
from quorumlab.sim_core.models.external.request import seed_of
from quorumlab.sim_core.models.external.run import ExternalRun
from quorumlab.sim_core.models.external.settings import (
    DEFAULT_STEPS,
    ExternalExperiment,
    ExternalSettings,
    name_of,
)
from quorumlab.sim_core.needs import Needs
from quorumlab.sim_core.runs.signatures import signing_key
from quorumlab.sim_core.simulation import (
    STEP_METRIC,
    ExecutionOptions,
    Metric,
    Model,
    Rehearsal,
    Replicate,
    digest_records,
)
from quorumlab.sim_core.versions.moment import current_moment
from quorumlab.sim_core.versions.version import Version

__all__ = ["EXTERNAL", "External", "ExternalExperiment", "ExternalSettings", "seed_of"]
UNDEFINED = np.array(np.nan, "<f8").tobytes()[-2:]
"""The bytes that tell the NaN of a record from all numbers."""


class External(Model):
    """A user's function, class, command or program."""

    name = "external"
    experiment = ExternalExperiment
    checks_seed = True
    state_is_code = True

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
        """Freeze the project, and add its version and the model's default parameters to the settings.

        Raises:
            ConfigurationError: the model cannot be loaded, or a parameter is unknown.
        """
        if not values.get("program"):
            raise ConfigurationError("model=external needs a model. Pass --model FILE.py:NAME")
        source = validated(ExternalSettings, {k: values[k] for k in SOURCE_KEYS & values.keys()})
        version = todays_version(source)
        description = described(
            host_of(
                source.model_copy(update={"frozen": version.id, "workspace": version.workspace})
            )
        )
        parameters = recorded(values, description)
        steps = _steps(values, description)
        return values | {
            "parameters": parameters,
            "simulation": values["simulation"] | {"steps": steps},
            "code": version.code,
            "frozen": version.id,
            "extendable": _is_extendable(version, description, steps, values["checkpoints"]),
            "seeding": seeding_of(values | {"parameters": parameters}, description),
        }

    def renewed(self, values: dict[str, Any]) -> dict[str, Any]:
        """Give an older experiment today's seeding, and today's project if it has no version."""
        if values["frozen"] and values["seeding"] != "shared":
            return values
        if values["frozen"]:
            source = {key: values[key] for key in (*SOURCE_KEYS, "frozen")}
            description = described(host_of(validated(ExternalSettings, source)))
            return values | {"seeding": seeding_of(values, description)}
        if not values["checkpoints"]:  # its interval had no effect, and was stored all the same
            values = values | {"checkpoint": values["checkpoint"] | {"every": None}}
        program = moved_program(values["program"], Path(values["workspace"]))
        return self.complete(
            values | {"program": program, "checkpoints": values["checkpoints"] or None}
        )

    def prepare(self, points: Sequence[ExternalSettings]) -> None:
        """Store the frozen project, and make sure that checkpoints can be signed."""
        save_versions(points)
        if any(point.simulation.steps > 1 and point.checkpoints is not False for point in points):
            signing_key()

    def needs(self, config: ExternalExperiment, points: Sequence[ExternalSettings]) -> Needs:
        """Return the resources and requirements that the user has named, and the stored versions."""
        return needs_of(config, points)

    def on_node(
        self, settings: ExternalSettings, folder: Path | None, *, is_installed: bool
    ) -> ExternalSettings:
        """Load the stored version on this node, and check its libraries and large inputs."""
        return on_node(settings, folder, is_installed=is_installed)

    def digest(self, kind: str, n: int, records: bytes) -> bytes:
        """Return the digest of a step's values. Which gaps are stored depends on the checkpoints."""
        if UNDEFINED[-1] not in records or UNDEFINED not in records:  # one byte is found faster
            return digest_records(kind, n, records)
        entries = np.frombuffer(records, dtype=STEP_METRIC.record, count=n)
        values = entries[~np.isnan(entries["value"])]
        return digest_records(kind, len(values), values.tobytes())

    def as_of(self, version: str) -> Model:
        """Return the model that hashed the runs of a protocol version."""
        return _FirstProtocol() if version == "1" else self

    def identity(self, settings: ExternalSettings) -> dict[str, Any]:
        """Return the settings without file paths. Include the horizon if runs cannot be extended."""
        identity = super().identity(settings)
        for key in (*SOURCE_KEYS, "check_seed", "checkpoints", "frozen", "extendable"):
            del identity[key]
        if settings.isolation != "none":  # the others give the same results
            del identity["isolation"]
        if settings.seeding != "separate":  # the keys of earlier releases
            del identity["seeding"]
        identity["program"] = name_of(settings.program)
        if not settings.extendable:
            identity["steps"] = settings.simulation.steps
        return identity

    def check(self, settings: ExternalSettings) -> None:
        """Check that required parameters are set and that the model's version can still be run.

        Raises:
            ConfigurationError: a parameter is missing, or an input without a copy has changed.
        """
        current_moment().once(f"unchanged {settings.frozen}", lambda: expect_unchanged(settings))
        description = described(host_of(settings))
        if names := missing(call_of(settings, description), description):
            assignments = " ".join(f"parameters.{name}=..." for name in names)
            raise ConfigurationError(f"{name_of(settings.program)} needs values: {assignments}")

    def start(
        self, settings: ExternalSettings, replicates: Sequence[Replicate], options: ExecutionOptions
    ) -> ExternalRun:
        """Start or resume a run."""
        (replicate,) = replicates
        return ExternalRun(settings, replicate, options)

    def look_ahead(
        self, upcoming: Iterable[tuple[ExternalSettings, Replicate]], poll: Callable[[], object]
    ) -> None:
        """Execute quick runs of a stateless function in one go."""
        look_ahead(upcoming, poll)

    def rehearse(
        self, settings: ExternalSettings, seed: int, after_step: Callable[[int], None]
    ) -> Rehearsal:
        """Execute a few full runs, and check the seed."""
        return rehearse(settings, described(host_of(settings)), seed, after_step)


EXTERNAL = External()


class _FirstProtocol(External):
    """Verifies the runs of protocol 1, whose digests cover gaps too."""

    digest = Model.digest


def _is_extendable(version: Version, description: dict[str, Any], steps: Any, saves: Any) -> bool:
    """Return whether runs of different horizons can be one run in the ledger."""
    from quorumlab.sim_core.models.external.reuse import unrepeatable_horizons

    if description["kind"] != "class":  # the others are told their number of steps
        return description["kind"] == "program" and bool(saves)
    horizons = current_moment().once(
        f"horizons {version.code}", lambda: unrepeatable_horizons(version)
    )
    return not horizons or steps in list(horizons)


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
