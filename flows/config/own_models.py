"""List a project's models and studies, and give advice when a command has not chosen a model."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from quorumlab.flows.config.overrides import choices_of
from quorumlab.flows.config.search_path import CONF, files_of
from quorumlab.sim_core.model_interface.registry import BUILT_IN, model_names
from quorumlab.sim_core.settings import ExperimentConfig


def registered_models() -> list[str]:
    """Return the names of the models in `conf/model` that are not built in."""
    return [name for name in choices_of("model") if name not in model_names()]


def own_studies() -> list[str]:
    """Return the names of the studies in `conf/study` that are not built in."""
    return [name for name, file in files_of("study").items() if not file.is_relative_to(CONF)]


def how_to_choose() -> str:
    """Return advice on how to choose the user's model in a command."""
    choices = " or ".join(f"model={name}" for name in registered_models()[:3])
    return f"For your own model, add {choices or '--model FILE.py:NAME'}"


def warn_of_other_model(config: ExperimentConfig, overrides: Sequence[str]) -> None:
    """Warn if the command falls back to the built-in model although the project has a model."""
    keys = {word.lstrip("+").partition("=")[0].partition(".")[0] for word in overrides}
    network_keys = {"model", "study", *config.settings.model_fields} - {"simulation"}
    if config.model == BUILT_IN and keys.isdisjoint(network_keys) and registered_models():
        print(f"quorumlab: this runs the built-in model. {how_to_choose()}", file=sys.stderr)
