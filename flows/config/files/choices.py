"""The options of config groups, a project's own models and studies, and advice on choosing a model."""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from pathlib import Path

from quorumlab.flows.config.files.search_path import CONF, files_of, groups
from quorumlab.sim_core.built_in.engine.plugins import ENTRY_POINTS, offers
from quorumlab.sim_core.model_interface.registry import BUILT_IN, model_names
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.text.decoding import NotUtf8, decoded

CONFIG_NAME = re.compile(r"[A-Za-z0-9_-]+(/[A-Za-z0-9_-]+)*")
IS_MODEL = re.compile(r"(?m)^(program:|# *@package +_global_)")
"""Distinguishes quorumlab's files in `conf/model` from those of another Hydra application."""


def choices_of(group: str, below: str = "") -> list[str]:
    """Return the options of a config group: its plug-ins, and the files in its folder.

    If `below` names a subfolder of the group's folder, the files are taken from that subfolder.
    """
    prefix = f"{below}/" if CONFIG_NAME.fullmatch(below) else ""
    names = [
        prefix + name
        for name, file in files_of(f"{group}/{prefix}").items()
        if group != "model" or _may_be_model(file)
    ]
    installed = (
        model_names() if group == "model" else offers(group) if group in ENTRY_POINTS else ()
    )
    return sorted({*names, *installed})


def _may_be_model(file: Path) -> bool:
    """Return False for a file of the user's own Hydra application."""
    try:
        return bool(IS_MODEL.search(decoded(file.read_bytes())))
    except NotUtf8:  # it is refused when it is chosen
        return True


def is_group(key: str) -> bool:
    """Return whether a key names a Hydra config group, such as `executor`."""
    return key.isidentifier() and key in groups()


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
