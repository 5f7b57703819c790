"""The models that an operator has registered in `conf/model`, and what a form may set for them.

A form is trusted less than the command line. A user of the command line can run any program anyway. But
a form can be filled in by anyone who may start a flow run, and its values are used with the rights of
Prefect's worker, on that worker's host. A free choice of program or path would let that person execute
code or read files there (see SECURITY.md).

So values from a form are data: they choose no program, and a file only from what the project declares.
`Registration.check` tests one value, and `refuse_untrusted` a whole configuration. The flows in
`flows/deployed/` call them, and `model_form.py` there offers only fields that fit these rules.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import docstring_parser

from quorumlab.flows.config.hydra_config import initialized, unresolved
from quorumlab.flows.config.hydra_errors import explained
from quorumlab.flows.config.own_models import registered_models as registered_models
from quorumlab.flows.config.project_files import leaves
from quorumlab.flows.config.values import read_values
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.calibrate import CalibrateConfig
from quorumlab.sim_core.config.experiment import validated
from quorumlab.sim_core.config.uncertainty import UncertaintyConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.capabilities import Preparation
from quorumlab.sim_core.model_interface.planning_cache import planning_cache
from quorumlab.sim_core.model_registry import experiment_config, load_model
from quorumlab.sim_core.runs.derived import ABSENT, part_at
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.system.folders.project import project_folder
from quorumlab.sim_core.text.messages import expect_known, shown
from quorumlab.sim_core.user_models.intervention import SECTION, STEP
from quorumlab.sim_core.user_models.model_process.calling.intervention import APPLY, assignments
from quorumlab.sim_core.user_models.pool import loaded_model_of
from quorumlab.sim_core.user_models.settings import ExternalSettings
from quorumlab.sim_core.versions.store import version_of

LOG = logging.getLogger("quorumlab.experiment")
WORD = r"^[A-Za-z0-9 _.-]{0,100}$"
"""The text that a form may give to a parameter without choices."""
FROM_FORMS = {
    "parameters",
    "intervention",
    "simulation",
    "checkpoints",
    "resources",
    "code",
    "frozen",
    "extendable",
    "seeding",
    "seed_is_given",
    "binding",
    "workspace",
}
"""Other settings of a model name code or files. Version, binding and workspace are checked apart."""
OF_VALUES = ("parameters", SECTION)
"""The sections with the model's own names."""
TABLES = "uncertainty.table"
"""Under `choices`, it lists tables of draws."""
STEP_HELP = (
    "The first step with the change. The intervention is made only if you change one of its "
    "fields, or give one a list."
)
FOR_READERS = {"guessed", "trial", "source", "doubts", "warnings", "if_untried"}
"""The parts of a binding that change no run."""


@dataclass(frozen=True)
class Registration:
    """A model as the project's files describe it."""

    config: ExperimentConfig
    parameters: Mapping[str, Any]
    """All its parameters, with their defaults."""
    choices: Mapping[str, Sequence[Any]]
    """The values that a form offers for a parameter."""
    needed: Sequence[str]
    """The parameters that have no value yet."""
    types: Mapping[str, str]
    """Names of the plain types that parameters are annotated with."""
    in_templates: Container[str] = ()
    """The parameters whose values become part of a file's text, which may be code."""
    tables: Sequence[str] = ()
    """The tables of draws that a form offers."""
    descriptions: Mapping[str, str] = field(default_factory=dict)
    """What the model's docstrings say of its parameters."""

    prefix: str = "parameters."
    """What the names of its parameters stand behind in a key."""

    def of_intervention(self) -> Registration:
        """Return the model with the names of its declared intervention in place of its parameters.

        So a form treats both alike. It cannot add a name, since an attribute may hold a path or a command.
        """
        section: dict[str, Any] = {}
        if isinstance(self.config, ExternalSettings):
            section = self.config.intervention
        prefix = f"{SECTION}."
        choices = {
            k.removeprefix(prefix): v for k, v in self.choices.items() if k.startswith(prefix)
        }
        types = {name: "float" for name, value in leaves(dict(section)) if type(value) is int}
        descriptions = {STEP: STEP_HELP}
        return Registration(
            self.config,
            section,
            choices,
            needed=(),
            types=types | {STEP: "int"},
            in_templates=(APPLY,),  # it names code
            descriptions=descriptions,
            prefix=prefix,
        )

    def check_key(self, key: str, value: Any) -> None:
        """Check the value that a form gives to `parameters.NAME` or to `intervention.NAME`.

        Raises:
            ConfigurationError: as `check`, or the model's file does not have that name of the intervention.
        """
        section, _, name = key.partition(".")
        if section != SECTION:
            self.check(name, value)
            return
        own = self.of_intervention()
        for path, _ in assignments({name: value}):
            if part_at(own.parameters, path) is ABSENT:
                raise ConfigurationError(
                    "a form cannot set this. To allow it, give it a value in the model's file in conf/model",
                    key=f"{SECTION}.{path}",
                )
        own.check(name, value)

    def check(self, name: str, value: Any) -> None:
        """Check the value that a form gives to a parameter.

        Raises:
            ConfigurationError: it is not among the parameter's choices, or may name a file.
        """
        defaults = dict(leaves(dict(self.parameters)))
        listed_under = "" if self.prefix == "parameters." else self.prefix
        if value in self.choices.get(name, ()):
            return
        for key, part in leaves(value, name):
            if part in (defaults.get(key), *self.choices.get(key, ())):
                continue
            is_code = key.partition(".")[0] in self.in_templates
            is_forbidden_text = isinstance(part, str) and (is_code or not is_word(part))
            if (
                is_forbidden_text
                or is_path(defaults.get(key))
                or key in self.choices
                or name in self.choices
            ):
                raise ConfigurationError(
                    f"{self.prefix}{key}={shown(part)}: a form cannot choose this value. To allow it, list "
                    f"it under choices.{listed_under}{key} in the model's file in conf/model",
                    subjects=(f"{self.prefix}{key}",),
                )


def is_word(text: str) -> bool:
    """Return whether a form may give this text to a parameter without choices."""
    return bool(re.fullmatch(WORD, text)) and not is_path(text)


def is_path(value: object) -> bool:
    """Return whether a value looks like the name of a file, or names one in the project."""
    if not isinstance(value, str) or not value:
        return False
    if re.search(r"[/\\]|\.[A-Za-z]\w*$", value):
        return True
    return bool(re.fullmatch(WORD, value)) and (project_folder() / value).exists()


def has_own_default() -> bool:
    """Return whether the project's `conf/config.yaml` chooses one of its own models."""
    try:
        with initialized([], "config"), explained([]):
            return bool(unresolved("config", []).values.get("program"))
    except ConfigurationError as error:  # the maintenance flows must still be registered
        LOG.warning("%s", error)
        return False


def registration(overrides: Sequence[str]) -> Registration:
    """Return the model that overrides such as `model=fishery` choose. This imports it in its process.

    Raises:
        ConfigurationError: its file or its program cannot be used.
    """
    with initialized(overrides, "config") as (checked, _):
        values, _ = read_values("config", checked)
        choices = values.pop("choices", None) or {}
        values = Preparation.of(load_model(values["model"])).complete(values)
        parameters = values.get("parameters", {})
        if not isinstance(choices, dict) or not all(
            v and isinstance(v, list) for v in choices.values()
        ):
            raise ConfigurationError(
                "expected parameters with lists of values, such as `data: [a.csv, b.csv]`",
                key="choices",
            )
        tables = [str(name) for name in choices.pop(TABLES, ())]
        change = (
            dict(leaves(values[SECTION], SECTION))
            if values.get("program") and SECTION in values
            else {}
        )
        known = list(parameters | dict(leaves(parameters)) | change)
        expect_known("parameter", choices, known, "choices")
        config = experiment_config(values)
        found: dict[str, Any] = {}
        docstrings: list[str] = []
        if isinstance(config, ExternalSettings):
            found = loaded_model_of(config).signature(config)
            docstrings = loaded_model_of(config).description.get("docstrings", [])
    needed = [name for name in found.get("needed", []) if parameters.get(name, "") is None]
    choices = found.get("choices", {}) | choices
    return Registration(
        config,
        parameters,
        choices,
        needed,
        found.get("types", {}),
        found.get("in_templates", ()),
        tables,
        dict(_descriptions(found, docstrings)),
    )


def _descriptions(
    signature: Mapping[str, Any], docstrings: Sequence[str], prefix: str = ""
) -> Iterator[tuple[str, str]]:
    """Yield dotted names with their descriptions, from the styles of Google, NumPy and Sphinx."""
    for text in docstrings:
        with suppress(docstring_parser.ParseError):  # it is free text
            for each in docstring_parser.parse(text).params:
                for name in each.arg_name.split(",") if each.description else ():
                    yield prefix + name.strip(), " ".join(str(each.description).split())
    for name, inner in signature.get("objects", {}).items():
        yield from _descriptions(inner, inner.get("docstrings", ()), f"{prefix}{name}.")


def refuse_unregistered(config: ExperimentConfig, points: Iterable[Point] = ()) -> None:
    """Check that an operator has registered the program of an experiment in `conf/model`, if it has one.

    Raises:
        ConfigurationError: the program is not registered.
    """
    if named := {"program", "python", "code"} & config.optimise.factors.keys():
        raise ConfigurationError(
            f"{min(named)} is chosen on the command line only", key="optimise.factors"
        )
    for program in set(map(_program, _settings(config, points))) - {(None, None)}:
        if not any(_models_of(program)):
            raise ConfigurationError(
                f"program={shown(program[0])} is not registered in conf/model: only the command line can "
                "run it",
                subjects=("program",),
            )


def refuse_untrusted(config: ExperimentConfig, points: Sequence[Point]) -> None:
    """Check that a whole configuration from a form only sets data of a registered model, if it has one.

    Raises:
        ConfigurationError: it names a program, class or file that the project does not declare.
    """
    refuse_unregistered(config, points)
    everything = _settings(config, points)
    for program in set(map(_program, everything)) - {(None, None)}:
        models = [
            registration([f"model={name}", f"workspace={config.workspace}"])
            for name in _models_of(program)
        ]
        with planning_cache(config.workspace):
            for settings in (each for each in everything if _program(each) == program):
                objections = [_objection(settings, model) for model in models]
                if all(objections):
                    raise ConfigurationError(objections[0])


def _is_same_version(settings: dict[str, Any], own: dict[str, Any]) -> bool:
    """Return whether settings have a model's code and files. Equal code hashes do not prove that."""
    given, today = (version_of(Path(own["workspace"]), each) for each in (settings, own))
    has_other_files = given is not None and today is not None and given.meanings != today.meanings
    return bool(settings["code"] == own["code"]) and not has_other_files


def _objection(settings: dict[str, Any], model: Registration) -> str | None:
    """Return why a form may not give these settings to a model; None if it may."""
    own = model.config.model_dump(mode="json")
    search = settings["optimise"]
    fixed = [key for key in model.config.settings.model_fields if key not in FROM_FORMS]
    if different := [key for key in (*fixed, "requirements") if settings.get(key) != own.get(key)]:
        return (
            f"{different[0]}: a form cannot change this. Set it in the model's file in conf/model"
        )
    if settings.get("frozen") and not _is_same_version(settings, own):
        return (
            "frozen: a form runs today's version of a model. Take it from quorumlab run --cfg job"
        )
    given = [(f"{at}.{k}", v) for at in OF_VALUES for k, v in settings.get(at, {}).items()]
    for key, factor in (search["factors"] or {}).items():
        section, _, name = key.partition(".")
        if section not in OF_VALUES or not name or search["choices"]:
            return f"optimise.factors: {shown(key)} is chosen on the command line only"
        given += [(key, value) for _, value in leaves(factor) if isinstance(value, str)]
    uncertain = validated(UncertaintyConfig, settings["uncertainty"])
    priors = validated(CalibrateConfig, settings["calibrate"]).factors
    for key, factor in (uncertain.factors | uncertain.columns() | priors).items():
        section, _, name = key.partition(".")
        if section not in OF_VALUES or not name:
            return f"{'calibrate' if key in priors else 'uncertainty'}: {shown(key)} is drawn on the command line only"
        given += [(key, value) for value in (factor if isinstance(factor, list) else [0.5])]
    try:
        for key, value in given:
            model.check_key(key, value)
    except ConfigurationError as error:
        return str(error)
    if not _has_own_binding(settings):
        return "binding: a form cannot change this. Take it from quorumlab run --cfg job"
    return None


def _has_own_binding(settings: dict[str, Any]) -> bool:
    """Return whether settings have no binding, or the one that their model would get."""
    if not settings.get("binding"):
        return True
    found = Preparation.of(load_model(settings["model"])).complete(settings)["binding"]
    return all(settings["binding"][key] == found[key] for key in found.keys() - FOR_READERS)


def _settings(config: ExperimentConfig, points: Iterable[Point]) -> list[dict[str, Any]]:
    configs = (config, *(config.with_settings(point.settings) for point in points))
    return [each.model_dump(mode="json") for each in configs]


def _program(settings: Mapping[str, Any]) -> tuple[str | None, str | None]:
    return settings.get("program"), settings.get("python")


def _models_of(program: tuple[str | None, str | None]) -> Iterator[str]:
    """Yield the names under which a program and its interpreter are registered."""
    for name in registered_models():
        try:
            with initialized([f"model={name}"], "config") as (checked, _):
                values, _ = read_values("config", checked)
        except ConfigurationError as error:  # one model's file must not stop the others
            LOG.warning("%s", error)
            continue
        if _program(values) == program:
            yield name
