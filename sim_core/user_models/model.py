"""`External`: the `Model` through which the rest of quorumlab runs a user's model.

The package's docstring has the whole way. quorumlab calls these methods in this order:

1. `complete`, while the settings are composed. It adds the version of the project, its code hash, the
   binding and the model's default parameters. From then on the settings alone determine a run.
2. `check` and `identity`, while the runs are planned.
3. `prepare`, before the first run. It stores the version in the workspace.
4. `start`, in a worker, for each run.

`identity` decides what makes two runs the same: the settings outside `NOT_IN_KEYS`, among them the
stamp (`stamp.py`), and two parts of those inside it, which are some guesses of the binding and
`hydra.job.env_set`. The model's files count through the code hash, and not through their paths, so a
project can move. Stored settings of every release must still give their stored keys, so a setting enters
the key only if it asks for something else than runs did before it existed. `collect.every` is in the key,
because adding rows to a stored run would change a finished result.

The number of steps is in the key if a longer run may begin otherwise than a shorter one. A class that
is stepped never learns how many steps it will take, so its run of 100 steps can be extended to 200.

The methods of `Project` come from four mixins: for versions, seeds, tables and warm-ups.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from quorumlab.sim_core.model_interface.capabilities import (
    Checkpointing,
    Hashing,
    Placement,
    PointNames,
    Preparation,
    Rehearsing,
    SeedCheck,
    Sizing,
)
from quorumlab.sim_core.model_interface.entries import STEP_METRIC, digest_records
from quorumlab.sim_core.model_interface.lengths import OPEN, STEPS, tied_parameter
from quorumlab.sim_core.model_interface.model import Model, Note
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.model_interface.planning_cache import current_planning_cache
from quorumlab.sim_core.model_interface.simulation import ExecutionOptions, Metrics, Replicate
from quorumlab.sim_core.model_process.programs import parts_of
from quorumlab.sim_core.model_process.protocol import FIRST_CHECKPOINT_SECONDS
from quorumlab.sim_core.runs.points.derived import ABSENT, part_at
from quorumlab.sim_core.runs.signatures import signing_key
from quorumlab.sim_core.schema import dump_for_key
from quorumlab.sim_core.settings.experiment import validated
from quorumlab.sim_core.settings.metrics.meanings import Metric
from quorumlab.sim_core.user_models.binding.detect import (
    default_parameters,
    detected,
    with_binding,
    with_dictionaries,
)
from quorumlab.sim_core.user_models.binding.given_seeds import ExternalSeed
from quorumlab.sim_core.user_models.binding.states import with_states
from quorumlab.sim_core.user_models.binding.trials.ends import expect_clear_course
from quorumlab.sim_core.user_models.binding.trials.formulas import expect_unambiguous
from quorumlab.sim_core.user_models.binding.trials.intervention import (
    expect_fitting,
    expect_stepped,
)
from quorumlab.sim_core.user_models.binding.trials.reporters import expect_working
from quorumlab.sim_core.user_models.binding.trials.table_sizes import ExternalRecording
from quorumlab.sim_core.user_models.parameters.checks import expect_usable
from quorumlab.sim_core.user_models.parameters.given import given_parameters, missing
from quorumlab.sim_core.user_models.process.pool import described, loaded_model_of
from quorumlab.sim_core.user_models.process.request import binding_of, edited_files
from quorumlab.sim_core.user_models.reuse.frozen import (
    SOURCE_KEYS,
    expect_unchanged,
    moved_program,
    save_versions,
    todays_version,
)
from quorumlab.sim_core.user_models.reuse.provenance import ExternalProvenance
from quorumlab.sim_core.user_models.running.branching import ExternalBranching
from quorumlab.sim_core.user_models.running.chance import may_draw_nothing
from quorumlab.sim_core.user_models.settings.external import (
    ExternalExperiment,
    ExternalSettings,
    name_of,
)
from quorumlab.sim_core.user_models.settings.intervention import SECTION, completed_section
from quorumlab.sim_core.user_models.settings.reporters import with_relative_reporters
from quorumlab.sim_core.user_models.settings.stamp import STAMP
from quorumlab.sim_core.user_models.settings.variables import expect_no_secret

if TYPE_CHECKING:
    from quorumlab.sim_core.user_models.process.loaded_model import LoadedModel
    from quorumlab.sim_core.user_models.running.run import ExternalRun

NOT_IN_KEYS = {
    *SOURCE_KEYS,
    "check_seed",
    "checkpoints",
    "frozen",
    "extendable",
    "binding",
    "run_as",
    "resources",
    "hydra",
}
IN_KEYS = ExternalSettings.model_fields.keys() - NOT_IN_KEYS
FROM_THE_TRIAL = {"stop_when", "read_again", "extras"}
"""The fields of a stepped model's binding that the code and the settings alone do not determine."""
OLD_DEFAULT_STEPS = 100
"""Up to 0.8.0, runs had this length if the user set none. An experiment that starts over loses it."""
UNDEFINED = np.array(np.nan, "<f8").tobytes()[-2:]
"""The bytes that tell the NaN of a record from all numbers."""


class External(
    Model,
    Preparation,
    Sizing,
    Checkpointing,
    PointNames,
    Placement,
    SeedCheck,
    Rehearsing,
    Hashing,
    ExternalBranching,
    ExternalProvenance,
    ExternalRecording,
    ExternalSeed,
):
    """A user's function, class, command or program."""

    name = "external"
    settings = ExternalSettings
    experiment = ExternalExperiment
    derived_keys = ("binding", "resources", "corrections", "guesses", "stamp")
    informative_keys = ("share",)
    change_section = SECTION
    checks_seed = True
    state_is_code = True
    first_checkpoint_seconds = FIRST_CHECKPOINT_SECONDS
    is_first_step_slow = False
    rehearses_every_step = True

    def version(self) -> str:
        """Return the protocol version. The hash of the model's code is part of its settings."""
        return "2"

    def declared_metrics(self, config: ExternalExperiment) -> dict[str, Metric]:
        """Return what the user has declared."""
        return {name: declared.meaning() for name, declared in config.metrics.items()}

    def together(self, settings: ExternalSettings) -> int:
        """Return 1: runs are executed one after the other."""
        del settings
        return 1

    def complete(self, values: dict[str, Any]) -> dict[str, Any]:
        """Freeze the project, and add its version, its binding and its default parameters to the settings.

        Raises:
            ConfigurationError: the model cannot be loaded, or a parameter is unknown.
        """
        if not values.get("program"):
            raise ConfigurationError(
                "model=external needs a model. Pass --model FILE.py:NAME", subjects=("model",)
            )
        values = values | {"seed_is_given": values.get("experiment", {}).get("seeds") is not None}
        values = _with_tied_steps(with_relative_reporters(values))
        section = completed_section(values)
        values.pop(SECTION, None)
        values |= {SECTION: section} if section else {}
        given = _settings_in(values)
        expect_no_secret(given.program, given.parameters, given.hydra.job)
        name = values.get("experiment", {}).get("name")
        is_for_workers = values.get("executor", {}).get("kind") in ("auto", "processes")
        version = todays_version(given, name, is_for_workers=is_for_workers)
        given = given.model_copy(update={"frozen": version.id, "workspace": version.workspace})
        return self._bound(given, values | {"code": version.code, "frozen": version.id})

    def _bound(self, given: ExternalSettings, values: dict[str, Any]) -> dict[str, Any]:
        """Add today's binding and stamp to values whose project is frozen."""
        found = with_dictionaries(_detected(given, values), loaded_model_of(given), values)
        expect_stepped(found, loaded_model_of(given))
        found = with_states(found, loaded_model_of(given), values)
        expect_unambiguous(found, loaded_model_of(given), values)
        return values | {
            **_findings(found, values),
            "stamp": STAMP,
            "extendable": _is_extendable(found),
        }

    def own_steps(self, values: Mapping[str, Any]) -> float | None:
        """Return the parameter `steps` of an AgentPy model that quorumlab steps."""
        binding = values.get("binding")
        if not binding or binding["kind"] != "agentpy" or binding["method"]:
            return None
        steps = values["parameters"].get("steps")
        return steps if isinstance(steps, int | float) and steps else None

    def renewed(self, values: dict[str, Any]) -> dict[str, Any]:
        """Bind the stored settings of an earlier release again, with their version if they have one."""
        if (
            not values["binding"]
            and "{" not in values["program"]
            and not parts_of(values["program"])
        ):
            return values | self._renewed(values | {"run_as": "program"}) | {"run_as": None}
        return self._renewed(values)

    def _renewed(self, values: dict[str, Any]) -> dict[str, Any]:
        was_guessed = "steps" in (values["binding"] or {}).get("guessed", ())
        is_old_default = was_guessed and values["simulation"]["steps"] == OLD_DEFAULT_STEPS
        # With a length of its own, a point may have been stored with the horizon of another point.
        if is_old_default or self.own_steps(values):
            values = values | {"simulation": values["simulation"] | {"steps": None}}
        if values["frozen"]:
            return self._bound(_settings_in(values), values)
        if not values["checkpoints"]:  # the release stored an interval that had no effect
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
        from quorumlab.sim_core.user_models.cluster import needs_of

        return needs_of(config, points)

    def on_node(
        self, settings: ExternalSettings, folder: Path | None, *, is_installed: bool
    ) -> ExternalSettings:
        """Load the stored version on this node, and check its libraries and large inputs."""
        from quorumlab.sim_core.user_models.cluster import on_node

        return on_node(settings, folder, is_installed=is_installed)

    def digest(self, kind: str, n: int, records: bytes) -> bytes:
        """Return the digest of a step's values, without the undefined ones.

        Whether a missing value is stored as NaN or not at all depends on where the checkpoints fall,
        and that depends on the clock. The head of a run must not depend on either.
        """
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
        identity = dump_for_key(settings, include=IN_KEYS)
        del identity["simulation"]["steps"]
        if settings.stop_when == "not running":  # what ended runs before this setting existed
            del identity["stop_when"]
        # Settings that only repeat the guessed seeds must give the same keys as the guess.
        if settings.binding is not None and settings.binding.confirmed:
            identity["seed_parameter"] = None
            del identity["further_seeds"]
        if settings.binding is not None and settings.binding.corrections:
            identity["corrections"] = list(settings.binding.corrections)
            if "libraries" in settings.binding.corrections:
                identity["indirect_libraries"] = True
        if settings.stamp and settings.binding is not None and settings.binding.kind == "steps":
            identity["guesses"] = settings.binding.model_dump(mode="json", include=FROM_THE_TRIAL)
        if settings.isolation != "none":  # all other kinds give the same results
            del identity["isolation"]
        if settings.seeding != "separate":  # earlier releases had no such setting
            del identity["seeding"]
        env_set = settings.hydra.job.env_set
        if env_set:
            identity["hydra"] = {"job": {"env_set": dict(env_set)}}
        identity["program"] = name_of(settings.program)
        if not settings.extendable or settings.simulation.steps == OPEN:
            identity["steps"] = settings.simulation.steps
        return identity

    def check(self, settings: ExternalSettings) -> None:
        """Check that required parameters are set and that the model's version can still be run.

        Raises:
            ConfigurationError: a parameter is missing or cannot be written, the intervention does not fit,
                a reporter fails, or an input without a copy has changed.
        """
        current_planning_cache().once(
            f"unchanged {settings.frozen}", lambda: expect_unchanged(settings)
        )
        loaded = loaded_model_of(settings)
        described(loaded)
        settings = with_binding(settings, loaded)
        binding = binding_of(settings)
        signature = loaded.signature(settings)
        names = missing(loaded.call(settings), binding, signature)
        if names:
            assignments = " ".join(f"parameters.{name}=..." for name in names)
            text = f"{name_of(settings.program)} needs values: {assignments}"
            if set(names) & set(signature.get("of_step", ())):
                text += f"\n{loaded.description['step_advice']}"
            raise ConfigurationError(text)
        _expect_usable_parameters(settings, loaded)
        edited_files(settings, Replicate(0, 0), loaded)
        expect_stepped(settings, loaded)
        expect_fitting(settings, loaded)
        expect_working(settings, loaded)
        expect_clear_course(settings, loaded)

    def may_draw_nothing(self, settings: ExternalSettings) -> bool:
        """Return whether a run can prove that it draws no random number."""
        return may_draw_nothing(settings)

    def start(
        self, settings: ExternalSettings, replicates: Sequence[Replicate], options: ExecutionOptions
    ) -> ExternalRun:
        """Start or resume a run."""
        (replicate,) = replicates
        from quorumlab.sim_core.user_models.running.run import ExternalRun

        run = ExternalRun(settings, replicate, options)
        try:  # `check` has not seen the later points of a search, or the later draws
            _expect_usable_parameters(settings, loaded_model_of(settings))
        except ConfigurationError as error:
            raise ModelFailed(str(error)) from error
        return run

    def rehearsal_notes(
        self, settings: ExternalSettings, seed: int, after_step: Callable[[int], None]
    ) -> list[Note]:
        """Execute a few full runs, and check the seed."""
        from quorumlab.sim_core.user_models.running.rehearsal import rehearse

        return rehearse(settings, seed, after_step)

    def notes_without_rehearsal(
        self, settings: ExternalSettings, results: Metrics | None, details: Mapping[str, Any]
    ) -> list[Note]:
        """Describe the binding, the parameters and the results."""
        from quorumlab.sim_core.user_models.running.rehearsal import notes_without_rehearsal

        return notes_without_rehearsal(settings, results, details)


EXTERNAL = External()


class _FirstProtocol(External):
    """Verifies the runs of protocol 1, whose digests cover gaps too."""

    digest = Hashing.digest


def _expect_usable_parameters(settings: ExternalSettings, loaded: LoadedModel) -> None:
    """Check the parameters of today's runs. Stored runs of earlier releases are repeated as they were."""
    if not settings.stamp or not (binding_of(settings).is_python or settings.parameter_file):
        return  # other programs declare no types
    for given in loaded.call(settings).values:
        expect_usable(given, loaded.description.get("words", ()))


def _is_extendable(settings: ExternalSettings) -> bool:
    """Return whether runs of different horizons have the same key.

    The other kinds of models get their number of steps at the start.
    """
    kind = binding_of(settings).kind
    return kind == "steps" or (kind == "program" and bool(settings.checkpoints))


def offered_parameters(values: dict[str, Any]) -> dict[str, Any]:
    """Return the model's parameters with their present values, for help and tab completion.

    The model's file is imported, but the model is not run.

    Raises:
        ConfigurationError: the model cannot be loaded.
    """
    given = _settings_in(with_relative_reporters(values))
    version = todays_version(given)
    given = given.model_copy(update={"frozen": version.id, "workspace": version.workspace})
    return default_parameters(given, loaded_model_of(given)) | given.parameters


def _with_tied_steps(values: dict[str, Any]) -> dict[str, Any]:
    """Return values in which steps that refer to a parameter have that parameter's default."""
    key = tied_parameter(values["simulation"]["steps"])
    if key is None:
        return values
    steps = part_at({"parameters": offered_parameters(values)}, key)
    if steps is ABSENT or steps is None:
        raise ConfigurationError(f"Interpolation key '{key}' not found. Set {key}", key=STEPS)
    return values | {"simulation": values["simulation"] | {"steps": steps}}


def _settings_in(values: dict[str, Any]) -> ExternalSettings:
    """Return the user's settings among composed values, in which the steps may still be open."""
    given = {key: values[key] for key in ExternalSettings.model_fields.keys() & values.keys()}
    simulation = values["simulation"]
    is_open = simulation["steps"] is None or tied_parameter(simulation["steps"])
    steps = OPEN if is_open else simulation["steps"]
    given |= {"parameters": given_parameters(values["parameters"]), "binding": None}
    return validated(ExternalSettings, given | {"simulation": simulation | {"steps": steps}})


def _detected(given: ExternalSettings, values: dict[str, Any]) -> ExternalSettings:
    has_steps = values["simulation"]["steps"] not in (None, OPEN)
    return detected(given, loaded_model_of(given), has_steps=has_steps, experiment=values)


def _findings(found: ExternalSettings, values: dict[str, Any]) -> dict[str, Any]:
    """Return the values that detection has filled in."""
    return {
        "parameters": found.parameters,
        "simulation": values["simulation"] | {"steps": found.simulation.steps},
        "seeding": found.seeding,
        "binding": binding_of(found).model_dump(mode="json"),
    }
