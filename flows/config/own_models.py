"""The models that a project has registered, and advice for a command that has not chosen one."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from quorumlab.flows.config.overrides import choices_of
from quorumlab.sim_core.compat.keys import FIRST_MODEL
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.model_registry import model_names


def registered_models() -> list[str]:
    """Return the names of the models in `conf/model` that are not built in."""
    return [name for name in choices_of("model") if name not in model_names()]


def how_to_choose() -> str:
    """Say how a command runs the user's model."""
    choices = " or ".join(f"model={name}" for name in registered_models()[:3])
    return f"For your own model, add {choices or '--model FILE.py:NAME'}"


def warn_of_other_model(config: ExperimentConfig, overrides: Sequence[str]) -> None:
    """Say so if a project runs the built-in model, and nothing in the command asks for that."""
    keys = {word.lstrip("+").partition("=")[0].partition(".")[0] for word in overrides}
    of_network = {"model", "study", *config.settings.model_fields} - {"simulation"}
    if config.model == FIRST_MODEL and keys.isdisjoint(of_network) and registered_models():
        print(f"quorumlab: this runs the built-in model. {how_to_choose()}", file=sys.stderr)
