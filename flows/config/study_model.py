"""Let a study name its model: `model: VALUE` in the file means the same as `--model VALUE`.

In Hydra, a model is an option of the config group `model`, and a file can choose one only in its
`defaults`. `project_files.py` therefore rewrites such a study while Hydra reads it. If the value is
a program, the study chooses an option that exists only in memory. For example:

    study/tolls                 model/of/study/tolls
    model: town.py:Town   -->   program: /home/ada/town/town.py:Town

This has two consequences. `--model` or `model=` in the command replaces the whole option, so the
command wins. And the option replaces the project's default model, so none of that model's settings
reach the study's model.

The key `program` cannot serve instead. In a study, it replaces only the program of the model that
is chosen already, and existing studies rely on keeping that model's other settings.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from quorumlab.flows.config.overrides import choices_of, program_settings
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_registry import loaded, model_names

OPTION_PREFIX = "model/of/"
"""Followed by `study/NAME`, this is the name of the option that has the study's program."""


def names_a_model(study: Any) -> bool:
    """Return whether a study's key `model` has to be rewritten.

    The name of an installed model, such as `external`, is an ordinary setting. `--cfg job` prints it.
    """
    model = study.get("model") if isinstance(study, dict) else None
    if not isinstance(model, str) or model.startswith("${"):
        return False
    return model not in model_names() and model not in loaded


def choosing_its_model(study: Mapping[str, Any], name: str, place: str) -> dict[str, Any]:
    """Return a study that chooses its model in `defaults`.

    Args:
        study: The content of the file.
        name: Hydra's name of the file, such as `study/tolls`.
        place: The path of the file, for errors.

    Raises:
        ConfigurationError: the study also names a model in another way.
    """
    rewritten = dict(study)
    model = rewritten.pop("model")
    defaults = rewritten.get("defaults") or ["_self_"]
    if not isinstance(defaults, list):
        raise ConfigurationError(f"{place}: defaults: expected a list")
    choices = [key for entry in defaults if isinstance(entry, dict) for key in entry]
    if model in choices_of("model"):
        option = model
    else:
        option = f"{OPTION_PREFIX}{name}".removeprefix("model/")
        choices += study.keys() & {"program"}
    for key in ("override /model", "program"):
        if key in choices:
            raise ConfigurationError(
                f"{place}: both `model` and `{key}` name a model. Remove `{key}`"
            )
    return rewritten | {"defaults": [*defaults, {"override /model": option}]}


def option_of(study: Mapping[str, Any], place: str) -> dict[str, Any]:
    """Return the content of the option that has a study's program.

    Raises:
        ConfigurationError: the program does not exist.
    """
    settings = program_settings(study["model"], None, f"{place}: model:")
    return {"defaults": ["/model/external", "_self_"], **settings}
