"""Compose `conf/`, plug-ins and overrides into plain values with Hydra."""

from __future__ import annotations

import difflib
import os
import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from copy import deepcopy
from functools import lru_cache
from pathlib import Path
from typing import Any

import hydra
from hydra.core.config_store import ConfigStore
from hydra.core.global_hydra import GlobalHydra
from hydra.core.override_parser.overrides_parser import OverridesParser
from hydra.errors import HydraException
from omegaconf import OmegaConf
from omegaconf.errors import OmegaConfBaseException
from pydantic import BaseModel, ValidationError

from quorumlab.flows.config.design_points import value_at
from quorumlab.flows.config.overrides import CONF, check_overrides, quoted
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.messages import describe_validation, shortened, shown
from quorumlab.sim_core.model_registry import MODELS, experiment_config, load_model, model_names
from quorumlab.sim_core.plugins import ENTRY_POINTS, load, offers
from quorumlab.sim_core.versions.moment import one_moment

Values = dict[str, Any]
PLAIN = re.compile(r"([a-z_]+(\.[a-z_]+)+|\+\+parameters\.\w+)=[\w.-]+")
"""An override of one number or word in a section."""
PARAMETER = re.compile(r"\+*parameters\.")
MAX_MESSAGE = 400
"""Characters of Hydra's own message that are shown."""
NOT_UNDERSTOOD = re.compile(
    r"LexerNoViableAltException: (.*?)\s*\^|no viable alternative at input '(.*?)'(?: See|$)"
    r"|(?:mismatched|extraneous) input '(.*?)' expecting"
)
"""Hydra's messages for an override that it cannot read."""
_seen: list[object] = []
"""Names and times of the files in `conf/` that cached compositions come from."""


@contextmanager
def initialized(
    overrides: Sequence[str], config_name: str
) -> Iterator[tuple[list[str], dict[str, Path]]]:
    """Let Hydra read `conf/` in a block. Yield the checked overrides, and the workspace among them.

    Earlier compositions are forgotten if a file has changed.

    Raises:
        ConfigurationError: an override is refused, or the schema refuses what the block composes.
    """
    checked = check_overrides(overrides, config_name)
    files = [(str(path), path.stat().st_mtime_ns) for path in sorted(CONF.rglob("*.yaml"))]
    if files != _seen:
        _compose.cache_clear()
        _seen[:] = files
    callers = GlobalHydra.instance().hydra  # a script or notebook may use Hydra itself
    GlobalHydra.instance().clear()
    try:
        with (
            hydra.initialize_config_dir(str(CONF), version_base=None, job_name="quorumlab"),
            one_moment(checked[1].get("workspace")),
        ):
            yield checked
    except ValidationError as error:
        raise ConfigurationError(describe_validation(error)) from error
    finally:
        GlobalHydra.instance().hydra = callers


def composed(config_name: str, overrides: Sequence[str]) -> Values:
    """Return the result of `hydra.compose` as plain values.

    Reading and merging files takes a fifth of a second. The points of a sweep mostly differ in
    plain values, which are set on a copy of the cached composition.

    Raises:
        HydraException: as `hydra.compose` does.
        OmegaConfBaseException: as `hydra.compose` does.
    """
    overrides = adding_parameters(overrides)
    others = tuple(word for word in overrides if not PLAIN.fullmatch(word))
    keys = [word.partition("=")[0] for word in overrides]
    if len(set(keys)) == len(keys) and "{" not in "".join(others):
        values, has_references = _compose(config_name, others)
        found = deepcopy(values)
        if not has_references and all(
            _set(found, word) for word in overrides if word not in others
        ):
            return found
    return deepcopy(_compose(config_name, tuple(overrides))[0])  # or Hydra says what is wrong


def adding_parameters(overrides: Sequence[str]) -> list[str]:
    """Return overrides that may name parameters which only the user's model knows.

    >>> adding_parameters(["parameters.wolves=10", "model=external"])
    ['++parameters.wolves=10', 'model=external']
    """
    return [f"++{w.lstrip('+')}" if PARAMETER.match(w) else w for w in overrides]


def _set(values: Values, override: str) -> bool:
    """Set a plain value; return whether that was possible."""
    section, _, name = override.lstrip("+").partition("=")[0].rpartition(".")
    place, is_new = value_at(values, section), override.startswith("++")
    if not isinstance(place, dict) or isinstance(place.get(name, None if is_new else {}), dict):
        return False
    place[name] = OverridesParser.create().parse_override(override).value()
    return True


@lru_cache(maxsize=256)
def _compose(config_name: str, overrides: tuple[str, ...]) -> tuple[Values, bool]:
    """Return a composition, and whether some of its values are references to others."""
    config = hydra.compose(config_name=config_name, overrides=list(overrides))
    values = OmegaConf.to_container(config, resolve=True)
    assert isinstance(values, dict)
    return {str(k): v for k, v in values.items()}, "${" in OmegaConf.to_yaml(config)


@contextmanager
def explained(overrides: Sequence[str]) -> Iterator[None]:
    """Turn errors of Hydra and OmegaConf in a block into one that names the override.

    Raises:
        ConfigurationError: Hydra cannot make a configuration of it.
    """
    try:
        yield
    except (HydraException, OmegaConfBaseException) as error:
        is_own = any(word.startswith("program=") for word in overrides)
        advice = " (parameters of your model are parameters.NAME=VALUE)" if is_own else ""
        raise ConfigurationError(f"{_describe_hydra(error)}{advice}") from error
    except (ArithmeticError, LookupError, OSError, RecursionError, TypeError, ValueError) as error:
        reason = getattr(error, "strerror", None) or str(error)
        given = ", ".join(shown(override) for override in overrides[:5])
        raise ConfigurationError(
            f"cannot be understood: {given}: {shortened(reason, MAX_MESSAGE)}"
        ) from error


def _describe_hydra(error: Exception) -> str:
    """Return Hydra's message without its advice to developers, and with the key that was probably meant."""
    text = " ".join(str(error).split()).replace("++parameters.", "parameters.")
    if (unknown := re.search(r"Could not override '([^']+)'", text)) is not None:
        key, hint = unknown[1], "quorumlab run --cfg job shows all keys"
        if key == "study":
            hint = "did you mean +study=NAME?"
        elif owners := owners_of(key):
            hint = f"only {', '.join(owners)} has it"
        elif near := _nearest(key):
            hint = f"did you mean {near!r}?"
        return f"unknown key {shown(key)}; {hint}"
    if (given := NOT_UNDERSTOOD.search(text)) is not None:
        return (
            f"cannot be understood: {shown(given[1] or given[2] or given[3])}: put a value with "
            "special characters or spaces in quotes, as in 'KEY=\"VALUE\"'"
        )
    advice = r"\s*(Set the environment variable HYDRA_FULL_ERROR|Config search path).*"
    return shortened(re.sub(advice, "", text).removeprefix("In 'config': "), MAX_MESSAGE)


@lru_cache
def owners_of(key: str) -> list[str]:
    """Return the choices of a group that have a key.

    >>> owners_of("adversary.join_step"), owners_of("adversary.shar")
    (['adversary=sybil'], [])
    """
    group, _, name = key.partition(".")
    files = sorted((CONF / group).glob("*.yaml")) if re.fullmatch(r"\w+\.\w.*", key) else []
    absent = object()
    found = [
        f for f in files if OmegaConf.select(OmegaConf.load(f), name, default=absent) is not absent
    ]
    return [f"{group}={file.stem}" for file in found]


def _nearest(key: str) -> str | None:
    """Return the key that was probably meant: the same one in another section, or a similar one.

    >>> _nearest("simulation.node"), _nearest("experiment.nodes"), _nearest("x")
    ('simulation.nodes', 'simulation.nodes', None)
    """
    known = [known for known in known_keys() if known != key]  # it may be one of another model
    same = [k for k in known if k.rpartition(".")[2] == key.rpartition(".")[2]]
    return next(iter(same or difflib.get_close_matches(key, known, n=1, cutoff=0.8)), None)


def known_keys() -> list[str]:
    """Return every key of the default model that users can set, with dots."""

    def walk(value: Any, prefix: str) -> list[str]:
        keys = []
        for key, part in value.items():
            keys.append(f"{prefix}{key}")
            if isinstance(part, dict):
                keys += walk(part, f"{prefix}{key}.")
        return keys

    internal = {"experiment": {"title"}, "optimise": {"choices"}}  # the command fills them in
    return walk(experiment_config({}).model_dump(mode="json", exclude=internal), "")


def provide_plugins(overrides: Iterable[str]) -> None:
    """Let Hydra find the choices of plug-ins that overrides name, with the defaults of their schema.

    Raises:
        ConfigurationError: a plug-in that is named cannot be used.
    """
    for override in overrides:
        key, _, value = override.lstrip("+~").partition("=")
        group = key.partition("@")[0]
        for name in (part.strip(" '\"") for part in value.split(",")):
            if (CONF / group / f"{name}.yaml").is_file():
                continue
            if group == "model":
                settings = defaults_of(load_model(name).experiment.settings)
                _store(group, name, settings, package="_global_")
            elif group in ENTRY_POINTS and name in offers(group):
                _store(group, name, defaults_of(load(group, name).config))


def defaults_of(schema: type[BaseModel]) -> Values:
    """Return the defaults of a schema as plain values; null where there are none."""
    needed = {name: None for name, field in schema.model_fields.items() if field.is_required()}
    found: Values = schema.model_construct(**needed).model_dump(mode="json", warnings=False)
    return found


def _store(group: str, name: str, node: Values, package: str | None = None) -> None:
    store = ConfigStore.instance().store
    store(group=group, name=name, node=node, package=package, provider="plug-in")


def hand_to_hydra(overrides: Sequence[str], config_name: str) -> None:
    """Let Hydra's own command line answer --cfg, --info and completion."""
    others, workspace = check_overrides(overrides, config_name)
    others += [f"++{key}={quoted(str(path))}" for key, path in workspace.items()]
    # Hydra's parser needs all KEY=VALUE words together, and not right after --info.
    overrides = sorted(others, key=lambda word: word.startswith("-") or not set(word) & set("=~"))
    for group in ENTRY_POINTS:
        for kind in offers(group):  # listed without importing the plug-in
            if not (CONF / group / f"{kind}.yaml").is_file():
                _store(group, kind, {"kind": kind})
    for name in set(model_names()) - set(MODELS):
        _store("model", name, {"model": name}, package="_global_")
    provide_plugins(overrides)
    sys.argv = ["quorumlab", *adding_parameters(overrides)]

    @hydra.main(version_base=None, config_path=str(CONF), config_name=config_name)
    def show(config: object) -> None:
        del config

    os.environ["HYDRA_FULL_ERROR"] = "1"  # raise errors instead of printing them
    with explained(overrides):
        show()
