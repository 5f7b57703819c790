"""Turn the arguments of `run`, `optimise` and `calibrate` into overrides and given values.

Settings become Hydra's overrides: `replicates=10` is `experiment.replicates=10`. The values of parameters
do not go through Hydra's grammar, in which commas, quotes and `${...}` have a meaning. Each is a `Given`,
a key with its value, and each point is a row of these.
"""

from __future__ import annotations

import operator
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Self

from quorumlab.flows.config.given import Given, Parts
from quorumlab.flows.config.overrides import choices_of, override_value, quoted
from quorumlab.flows.config.search_path import groups
from quorumlab.flows.config.sweeps import key_of
from quorumlab.flows.environment import is_in_flow, worker_overrides
from quorumlab.flows.python.load_results import chosen_workspace
from quorumlab.flows.python.notebook.earlier_runs import Place
from quorumlab.flows.python.notebook.kernel import is_in_cells
from quorumlab.flows.python.notebook.model_file import POLICIES
from quorumlab.flows.python.notebook.ways import way_to_the_runs
from quorumlab.flows.python.plain_intervention import InterventionArgument
from quorumlab.flows.python.plain_parameters import Parameters
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_registry import model_names
from quorumlab.sim_core.runs.derived import overlap
from quorumlab.sim_core.text.messages import shortened
from quorumlab.sim_core.user_models.model_process.calling.arguments import parameters_of
from quorumlab.sim_core.user_models.model_process.calling.loading import parts_of
from quorumlab.sim_core.user_models.parameters import LITERAL
from quorumlab.sim_core.user_models.settings import ExternalExperiment

SWEEP_FLAGS = ("-m", "--multirun")
KEYS = {
    "replicates": "experiment.replicates",
    "steps": "simulation.steps",
    "name": "experiment.name",
}


@dataclass
class Arguments:
    """What the three functions have in common.

    Resolve and compose them in one `with` block. It keeps a written model in its place until its
    version is stored.
    """

    overrides: Sequence[str]
    model: Any
    parameters: Any
    settings: Mapping[str, Any]
    """The arguments that `KEYS` names."""
    workspace: Path | str | None
    orchestrator: str | None
    intervention: Any = None
    warnings: list[str] = field(default_factory=list)
    parts: Parts = ()
    """The parts of each row that `resolved` has returned."""
    _files: ExitStack = field(default_factory=ExitStack)

    def __post_init__(self) -> None:
        wrong = [word for word in self.overrides if not isinstance(word, str)]
        if wrong:
            raise ConfigurationError(
                f'{shortened(repr(wrong[0]))}: each override is a text, such as "parameters.a=1,2". '
                "Pass a model as model=..., and a dictionary as parameters=..."
            )

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: Any) -> None:
        self._files.__exit__(*error)

    def full_keys(self, factors: Mapping[str, Any] | None) -> Mapping[str, Any] | None:
        """Return factors in which a plain name stands for a parameter of the user's model."""
        if not isinstance(factors, Mapping) or self.model in (None, *model_names()):
            return factors
        own = {*ExternalExperiment.model_fields, *groups()} - {"outcomes", "figures"}
        keys = [*map(key_of, self.overrides), *map(str, factors)]
        if self.intervention is None and "intervention.step" not in keys:
            own.remove("intervention")  # a model may have a parameter of that name
        found = {
            key if str(key).split(".")[0] in own else f"parameters.{key}": factor
            for key, factor in factors.items()
        }
        if len(found) < len(factors):
            raise ConfigurationError("factors: a parameter is given twice. Remove one")
        return found

    def resolved(self, others: Iterable[str] = ()) -> tuple[list[str], list[list[Given]]]:
        """Return the overrides and the given values of each point. `others` set further keys.

        A model from cells or a script is written to its file.

        Raises:
            UserError: an argument cannot be used, or a setting is given twice.
        """
        defaults = _defaults_of(self.model)
        parameters = Parameters.of(self.parameters, defaults)
        words = [_setting(name, v) for name, v in self.settings.items() if v is not None]
        seeds = parameters.take_seeds()
        if seeds:
            if self.settings["replicates"] is not None:
                raise ConfigurationError(
                    f"parameters has {seeds[0]}, whose values are the replicates. Remove it, or replicates"
                )
            words += [f"seed_parameter={seeds[0]}", f"experiment.seeds={override_value(seeds[1])}"]
        for name, value in () if parameters.is_table else (self.parameters or {}).items():
            if type(value) in (tuple, set) and isinstance(defaults.get(name), int | float):
                self.warnings.append(
                    f"{name} gets the whole {type(value).__name__}. To sweep it, pass a list."
                )
        rows = parameters.rows(is_exact=callable(self.model))
        change = InterventionArgument(self.intervention)
        given = {word.key: word for row in reversed(rows) for word in row}.values()
        _expect_once([*words, *given, *change.given_keys()], [*self.overrides, *others])
        of_model, places = self._model_overrides(parameters, change.from_cells())
        changes = list(change.rows(places))
        rows = [[*row, *more] for row in rows for more in changes]
        self.parts = [own for own in parameters.parts for _ in changes]
        # A cell is run again after each edit, with the same name. Its earlier results are then set
        # aside, where a command would refuse the name.
        is_edited_often = self.settings["name"] is not None and is_in_cells()
        if is_edited_often or self._had_infinity_as_text(parameters):
            words.append("experiment.keep_old=true")
        own = [word for word in self.overrides if word not in SWEEP_FLAGS]
        return [*self._orchestrator(), *of_model, *words, *own, *self._workspace()], rows

    def for_search(self, factors: Iterable[str] | None) -> tuple[list[str], list[Given]]:
        """Do what `resolved` does for a study that chooses its points.

        Raises:
            UserError: as `resolved`, or the parameters are a sweep.
        """
        words, (row, *more) = self.resolved(map(str, factors or ()))
        if more:
            arguments = "parameters" if self.intervention is None else "parameters and intervention"
            raise ConfigurationError(
                f"{arguments}: expected one value for each. Put what varies into factors"
            )
        return words, row

    def _orchestrator(self) -> list[str]:
        words = ["orchestrator=none"]
        if is_in_flow():
            words = [*worker_overrides(), "orchestrator=prefect"]
        if self.orchestrator is not None:
            words.append(f"orchestrator={self.orchestrator}")
        return words

    def _workspace(self) -> list[str]:
        is_among_overrides = "workspace" in map(key_of, self.overrides)
        if self.workspace is None and is_among_overrides:
            return []
        return [f"workspace={chosen_workspace(self.workspace)}"]

    def _model_overrides(
        self, parameters: Parameters, policies: Mapping[str, object]
    ) -> tuple[list[str], dict[str, str]]:
        """Return the overrides that name the model, and what makes objects of stored texts.

        `policies` are functions from cells, by their labels. Their places are returned too.
        """
        makers = dict.fromkeys(parameters.literals, LITERAL)
        _expect_python(self.model, [*makers, *parameters.choices])
        grids = (
            self.parameters
            if parameters.parts
            else []
            if parameters.is_table
            else [self.parameters or {}]
        )
        given = [value for grid in grids for value in grid.values()]
        passed = [v for each in given for v in (each, *(each if type(each) is list else ()))]
        choices: dict[str, Mapping[str, object]] = dict(parameters.choices)
        if policies:
            choices[POLICIES] = policies
        way = way_to_the_runs(self.model, choices, passed, self._place(), self._files)
        self.warnings += way.warnings
        makers |= way.lookups
        places = {label: makers.pop(f"{POLICIES} {label}") for label in policies}
        classes = [f"classes.{name}={override_value(at)}" for name, at in makers.items()]
        return [*way.overrides, *classes], places

    def _had_infinity_as_text(self, parameters: Parameters) -> bool:
        """Return whether release 0.5.0 has stored this experiment with labels in place of its numbers.

        The same call makes other runs now, and must not fail because the name is taken.
        """
        numbers = parameters.columns.keys() - parameters.choices.keys()
        infinite = [name for name in numbers if "inf" in repr(parameters.columns[name])]
        if not infinite:
            return False
        place = self._place()
        if not place.experiment:
            return False
        makers = place.stored_configs().get(place.experiment, {}).get("classes", {})
        return any(makers.get(name, LITERAL) != LITERAL for name in infinite)

    def _place(self) -> Place:
        """Return where the results will be, as far as the arguments say."""
        values = {key_of(word): word.partition("=")[2].strip("'\"") for word in self.overrides}
        workspace = chosen_workspace(self.workspace or values.get("workspace"))
        return Place(workspace, str(self.settings["name"] or values.get(KEYS["name"], "")))


def outcome_overrides(outcomes: Mapping[str, str] | None) -> list[str]:
    """Return the overrides that name outcomes.

    Raises:
        ConfigurationError: The argument is no dictionary of strings.
    """
    if outcomes is None:
        return []
    is_mapping = isinstance(outcomes, Mapping)
    if not is_mapping or not all(
        isinstance(part, str) for pair in outcomes.items() for part in pair
    ):
        raise ConfigurationError(
            'outcomes: expected names with formulas as strings, such as {"peak": "max(ill)"}. '
            "To compute a number with a function, use collect.reporters"
        )
    names = (re.sub(r'["\\]', r"\\\g<0>", name) for name in outcomes)
    pairs = zip(names, outcomes.values(), strict=True)
    return [f'outcomes."{name}"={quoted(formula)}' for name, formula in pairs]


def _setting(name: str, value: Any) -> str:
    if name == "name":
        return f"{KEYS[name]}={override_value(str(value))}"
    try:
        return f"{KEYS[name]}={operator.index(value)}"
    except TypeError as error:
        raise ConfigurationError(
            f"{name}={shortened(repr(value))}: expected a whole number"
        ) from error


def _expect_once(own: Sequence[str], others: Sequence[str]) -> None:
    for position, word in enumerate(own):
        key = key_of(word)
        for other in (*own[:position], *others):
            if overlap([key], [key_of(other)]):
                argument = next((name for name in KEYS if KEYS[name] == key), key.split(".")[0])
                argument = argument if argument in (*KEYS, "intervention") else "parameters"
                raise ConfigurationError(
                    f'{key} is given twice: in {argument}=..., and as "{shortened(other)}". Remove one'
                )


def _expect_python(model: Any, names: Sequence[str]) -> None:
    """Refuse objects for parameters that are not the arguments of a function or class."""
    is_python = model is None or callable(model) or parts_of(str(model))
    for name in names:
        if "." in name or not (is_python or model in choices_of("model")):
            raise ConfigurationError(
                f"parameters: {name} takes numbers, texts, and lists and dictionaries of them. "
                "Other objects can only be whole arguments of a Python function or class"
            )


def _defaults_of(model: Any) -> dict[str, Any]:
    parameters = parameters_of(model).items() if callable(model) else ()
    return {name: each.default for name, each in parameters if each.default is not each.empty}
