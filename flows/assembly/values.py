"""Turn Hydra's composition into the values of one configuration.

`read_values` returns the values from the files and overrides, with the user's
interpolation variables removed. It does not start the model. `load_values` then lets the
model complete those values. That step takes a snapshot of the user's project and briefly tests the
model.
"""

from __future__ import annotations

import itertools
import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from omegaconf import OmegaConf
from omegaconf.errors import OmegaConfBaseException
from pydantic import ValidationError
from yaml import YAMLError  # type: ignore[import-untyped]

from quorumlab.flows.assembly.offered_intervention import without_offer
from quorumlab.flows.config.compose.derived_values import interpolations_in, texts_in
from quorumlab.flows.config.compose.merge import (
    composed,
    provide_plugins,
    unresolved,
)
from quorumlab.flows.config.files.choices import how_to_choose
from quorumlab.flows.config.files.programs import located
from quorumlab.flows.config.files.project_files import BASE, files_read, unreadable
from quorumlab.flows.config.files.search_path import CONF, files_of, groups, note_file
from quorumlab.flows.config.parse.given import Given, set_key
from quorumlab.flows.config.parse.hydra_errors import explained
from quorumlab.flows.config.parse.names import as_name
from quorumlab.flows.config.parse.refusals import refuse_hostile
from quorumlab.flows.config.parse.sweeps import expand, key_of
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.capabilities import Preparation
from quorumlab.sim_core.model_interface.registry import (
    BUILT_IN,
    MODELS,
    load_model,
    loaded,
    model_names,
)
from quorumlab.sim_core.runs.planning.plan import Point
from quorumlab.sim_core.runs.points.derived import INTERPOLATIONS, Values, part_at
from quorumlab.sim_core.runs.points.formulas import is_arithmetic
from quorumlab.sim_core.text.messages import describe_validation, expect_known, shortened, shown
from quorumlab.sim_core.text.yaml_limits import open_yaml
from quorumlab.sim_core.user_models.settings.intervention import APPLY_KEY, note_functions


def load_values(
    config_name: str, overrides: Sequence[str]
) -> tuple[dict[str, Any], dict[str, list[str]]]:
    """Return the study's settings and points. The settings are plain values.

    The model has completed the settings, for example with the defaults of its parameters.
    """
    values, study = read_values(config_name, overrides)
    values.pop("choices", None)  # `choices` is used only by forms
    note_policies(word for point_overrides in study.values() for word in point_overrides)
    # For a user's model, this freezes the project, reads the ledger and tests the model.
    complete = Preparation.of(load_model(values["model"])).complete
    values = without_offer(values, config_name, overrides, complete)
    unresolved_values = unresolved(config_name, overrides).values
    _expect_no_pasted_numbers(values, unresolved_values, complete)
    values = complete(values)
    resolve = partial(composed, config_name, overrides)
    return values | interpolations_in(values["model"], unresolved_values, resolve), study


def _expect_no_pasted_numbers(
    values: Values, unresolved_values: Values, complete: Callable[[Values], Values]
) -> None:
    """Reject a value such as `1-${parameters.share}` for a parameter whose default is a number.

    Interpolation only concatenates strings, so the model would get the string "1-0.4".
    """
    for key, text in texts_in({"parameters": unresolved_values.get("parameters") or {}}).items():
        value = part_at(values, key)
        if not (isinstance(value, str) and is_arithmetic(value)):
            continue
        others = dict(values["parameters"])
        others.pop(key.split(".")[1], None)
        if type(part_at(complete(values | {"parameters": others}), key)) in (int, float):
            raise ConfigurationError(
                f"{shortened(text)} gives the string {value!r}, but this parameter is a number. "
                f"Write ${{calc:{shortened(text)}}}",
                key=key,
            )


def note_policies(overrides: Iterable[str]) -> None:
    """Record the functions that overrides assign to `intervention.apply`.

    Every point's snapshot of the project then includes these functions.
    """
    apply_overrides = [word for word in overrides if key_of(word) == APPLY_KEY]
    # An override in a part of a study may sweep over several functions.
    expanded = (word for swept in apply_overrides for (word,) in expand([swept]))
    note_functions(word.partition("=")[2].strip("'\"") for word in expanded)


def read_values(
    config_name: str, overrides: Sequence[str]
) -> tuple[dict[str, Any], dict[str, list[str]]]:
    """Return the composed values and the study's points, without starting a model.

    Call this function inside a `with initialized(...)` block.

    Raises:
        ConfigurationError: Hydra cannot compose the values, or they do not describe an experiment.
    """
    provide_plugins(overrides)
    with explained(overrides):
        values = composed(config_name, overrides)
        title = unresolved(config_name, overrides).hydra["runtime"]["choices"].get("study")
    for word in overrides:
        if isinstance(word, Given):
            set_key(values, word.key, word.value)
    study = values.pop("points", None) or {}
    _drop_variables(values, config_name, overrides)
    section = values.get("experiment")
    if isinstance(section, dict):
        is_titled = any(word.startswith("experiment.title=") for word in overrides)
        if isinstance(title, str) and not is_titled:
            section["title"] = as_name(title.rpartition("/")[2])
        if type(section.get("name")) is int:
            section["name"] = str(section["name"])
        section.pop("has_default_replicates", None)  # the file may be a stored configuration
        if section.get("seeds") is not None and not _asks_for_replicates(overrides):
            # The schema derives the number of replicates from the seeds.
            section.pop("replicates", None)
    # Hydra reads a label or a name such as 2024 as a number.
    section = values.get("comparison")
    if isinstance(section, dict) and type(section.get("baseline")) in (int, float):
        section["baseline"] = str(section["baseline"])
    section = values.get("uncertainty")
    if isinstance(section, dict) and type(section.get("table")) is int:
        section["table"] = str(section["table"])
    section = values.get("validation")
    if isinstance(section, dict) and isinstance(section.get("expectations"), str):
        section["expectations"] = _read_list(Path(section["expectations"]))
    return values | located(values), checked_points(study)


def _asks_for_replicates(overrides: Sequence[str]) -> bool:
    """Return whether the user sets the number of replicates in addition to the seeds.

    If an override sets the seeds, a number of replicates in a file is ignored.
    """

    def is_typed(name: str) -> bool:
        pattern = rf"\+*experiment(\.{name}=|=.*\b{name} *:)"
        return any(re.match(pattern, word) for word in overrides)

    is_in_file = any("experiment.replicates" in file.values for file in files_read())
    return is_typed("replicates") or (is_in_file and not is_typed("seeds"))


def _drop_variables(values: dict[str, Any], config_name: str, overrides: Sequence[str]) -> None:
    """Remove the extra top-level keys that the user has added as variables.

    Such a key is allowed only if an interpolation refers to it.
    """
    if "model" not in values:
        raise ConfigurationError(
            f"{config_name}.yaml chooses no model. Start it with the line: defaults: [{BASE}, _self_]"
        )
    if not isinstance(values["model"], str):
        raise ConfigurationError(
            "expected a file with the key `program`. quorumlab init writes one", key="model"
        )
    is_loaded = values["model"] in MODELS or values["model"] in loaded
    if not is_loaded and values["model"] in files_of("model").keys() - model_names():
        raise ConfigurationError(
            f"choose it in the file's defaults: [{{override /model: {values['model']}}}]",
            key="model",
        )
    known = [*load_model(values["model"]).experiment.model_fields, "choices", "points"]
    known.remove(INTERPOLATIONS)  # users cannot set it
    for key in [key for key in values if key not in known]:
        if key == "hydra" or _is_referred_to(key, overrides):
            # `check_variables` warns if `hydra` sets environment variables that this model will not
            # receive.
            del values[key]
        elif (key in groups() and not (CONF / key).is_dir()) or key in ("study", "profile"):
            raise ConfigurationError(
                f"nothing uses this group. Start its file with the line `# @package _global_`, "
                f"or refer to its values as ${{{key}.KEY}}",
                key=key,
            )
        elif key in ("parameters", "metrics") and values["model"] == BUILT_IN:
            raise ConfigurationError(
                "the built-in model has no such section", key=key, advice=how_to_choose()
            )
        elif key == "program" and values["model"] == BUILT_IN:
            raise ConfigurationError(
                "the built-in model has no such key",
                key=key,
                advice="To name your model in a study, write `model:` in place of `program:`. "
                "In another file, add the line `defaults: [{override /model: external}]`",
            )
        elif files_read():
            expect_known("key", [key], known, key)


def _is_referred_to(key: str, overrides: Sequence[str]) -> bool:
    """Return whether an interpolation refers to a key."""
    texts = " ".join([*overrides, *(str(file.values) for file in files_read())])
    return re.search(rf"\$\{{([^}}]*[ .:,])?{re.escape(key)}\b", texts) is not None


def checked_points(study: Any) -> dict[str, list[str]]:
    """Check a study's points, and return a dictionary from each label to its overrides.

    Raises:
        ConfigurationError: a label or an override is refused.
    """
    if not isinstance(study, dict) or not all(isinstance(v, list) for v in study.values()):
        raise ConfigurationError(
            "expected labels with lists of overrides, such as `few: [parameters.boats=10]`",
            key="points",
        )
    for label, settings in study.items():
        with in_point(str(label)):
            Point(label=str(label))
            _expect_unsplit(settings)
            refuse_hostile(settings)
    return {str(label): settings for label, settings in study.items()}


def _expect_unsplit(words: Sequence[Any]) -> None:
    """Refuse a sweep that YAML has split at its commas, as it does in `[parameters.rate=1,2]`."""
    for word, following in itertools.pairwise(words):
        is_override = isinstance(following, str) and ("=" in following or following.startswith("~"))
        if isinstance(word, str) and "=" in word and not is_override:
            sweep = shortened(f"{word},{following}")
            raise ConfigurationError(
                f"{shown(following)}: expected a string KEY=VALUE. YAML splits a list at each comma, "
                f'so put a sweep in quotes, as in "{sweep}"'
            )


@contextmanager
def in_point(label: str) -> Iterator[None]:
    """Add the label of a study's point to any error that is raised in the block."""
    try:
        yield
    except (ConfigurationError, ValidationError) as error:
        if not label:
            raise
        reason = describe_validation(error) if isinstance(error, ValidationError) else error
        raise ConfigurationError(f"{reason}", key=f"points.{shortened(label)}") from error


def _read_list(file: Path) -> Any:
    """Return the content of a YAML or JSON file. The schema validates it later."""
    note_file(file)
    try:
        if file.suffix.lower() == ".json":  # OmegaConf would take `${` for an interpolation
            return json.load(open_yaml(file))
        return OmegaConf.to_container(OmegaConf.load(open_yaml(file)))
    except (OSError, ValueError, YAMLError, OmegaConfBaseException) as error:
        raise ConfigurationError(
            f"validation.expectations={unreadable(file, error)}",
            subjects=("validation.expectations",),
        ) from error
