"""Compose a validated configuration and its points from overrides."""

from __future__ import annotations

import itertools
import math
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from hydra.core.global_hydra import GlobalHydra
from hydra.core.override_parser.overrides_parser import OverridesParser
from omegaconf import OmegaConf
from yaml import YAMLError  # type: ignore[import-untyped]

from quorumlab.flows.config.design_points import changed_settings, design_points
from quorumlab.flows.config.hydra_config import (
    composed,
    explained,
    initialized,
    owners_of,
    provide_plugins,
)
from quorumlab.flows.config.overrides import CONF, quote_paths, refuse_hostile
from quorumlab.flows.config.search import with_choices
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.messages import shortened, shown
from quorumlab.sim_core.model_registry import experiment_config, load_model
from quorumlab.sim_core.runs.plan import Point

MAX_COMBINATIONS = 10_000
"""Maximum number of points in a sweep."""
MAX_LABEL = 100


def compose_experiment(
    overrides: Sequence[str], *, config_name: str = "config", multirun: bool = False
) -> tuple[ExperimentConfig, list[Point]]:
    """Return the configuration and the points of an experiment.

    With `multirun`, overrides may be sweeps (`key=a,b`, `range`, `choice`, `glob`); the points are
    all combinations, each with the points of the study.

    Raises:
        ConfigurationError: an unknown key or choice, a wrong type or value.
    """
    with initialized(overrides, config_name) as (overrides, workspace):
        sweeps = _expand(overrides) if multirun else [overrides]
        common = [word for word in overrides if all(word in sweep for sweep in sweeps)]
        base, study = _load(config_name, common)
        config = experiment_config(base)
        if config.optimise.factors:
            raise ConfigurationError(
                "optimise.factors: quorumlab optimise chooses the points of an optimisation"
            )
        if config.design.kind == "none":
            points = _points(config, config_name, common, sweeps, study)
            baseline = config.comparison.baseline
            if baseline in study:  # a sweep makes several points of it: take the first
                label = points[list(study).index(baseline)].label
                comparison = config.comparison.model_copy(update={"baseline": label})
                config = config.model_copy(update={"comparison": comparison})
        elif multirun or study:
            raise ConfigurationError(
                f"design={config.design.kind} makes all points of an experiment: leave out "
                f"{'-m' if multirun else 'the points of the study'}, and put the keys into design.factors"
            )
        else:
            points = design_points(config, lambda more: _load(config_name, [*overrides, *more])[0])
        return config.model_copy(update=workspace), points


def compose_optimisation(
    overrides: Sequence[str], *, config_name: str = "config"
) -> ExperimentConfig:
    """Return the configuration of an optimisation, with the settings of each group choice.

    Raises:
        ConfigurationError: an unknown key or choice, a wrong type or value, or points of another kind.
    """
    with initialized(overrides, config_name) as (overrides, workspace):
        values, study = _load(config_name, overrides)
        config = experiment_config(values).model_copy(update=workspace)
        if study or config.design.kind != "none":
            raise ConfigurationError(
                "an optimisation chooses its points itself: leave out points of a study and "
                "design, and put what varies into optimise.factors"
            )
        return with_choices(config, lambda more: _load(config_name, [*overrides, *more])[0])


def _points(
    config: ExperimentConfig,
    config_name: str,
    common: Sequence[str],
    sweeps: Sequence[Sequence[str]],
    study: Mapping[str, list[str]],
) -> list[Point]:
    """Return a point for each combination of a sweep with each point of a study."""
    points: list[tuple[str, dict[str, Any]]] = []
    short = _shorten_paths({word for sweep in sweeps for word in sweep if word not in common})
    base = config.model_dump(mode="json")
    for sweep in sweeps:
        own = [short.get(word, word) for word in sweep if word not in common]
        for label, settings in (study or {"": []}).items():
            if not own and not settings and not label:
                continue
            values, _ = _load(config_name, [*sweep, *map(quote_paths, settings)])
            name = "_".join(filter(None, [label, *map(_short, own)]))
            points.append((name, changed_settings(base, experiment_config(values))))
    counts = Counter(name for name, _ in points)
    unfit = {name for name, n in counts.items() if n > 1 or len(name) > MAX_LABEL} - study.keys()
    return [
        Point(label=f"{name[: MAX_LABEL - 10]}-{n}" if name in unfit else name, settings=changed)
        for n, (name, changed) in enumerate(points, 1)
    ]


def _shorten_paths(overrides: set[str]) -> dict[str, str]:
    """Return each override of a path without the folders and extensions that all of its key share."""
    parts: dict[str, dict[str, list[str]]] = {}
    for word in overrides:
        key, _, value = word.partition("=")
        if "/" in value and not _is_choice(word):
            parts.setdefault(key, {})[word] = re.split(r"/|\.(?=[a-z])", value.strip("'\""))
    short = {}
    for key, paths in parts.items():
        shared = set.intersection(*map(set, paths.values()))
        for word, path in paths.items():
            short[word] = f"{key}={'-'.join([p for p in path if p not in shared] or path[-2:])}"
    return short


def _load(
    config_name: str, overrides: Sequence[str]
) -> tuple[dict[str, Any], dict[str, list[str]]]:
    """Return a composed configuration as plain values, and the study's points."""
    provide_plugins(overrides)
    with explained(overrides):
        values = composed(config_name, overrides)
    for word in overrides:
        key, _, name = word.lstrip("+").partition("=")
        if key == "study" and isinstance(values["experiment"], dict):
            values["experiment"]["title"] = name.rpartition("/")[2]
    study = values.pop("points", None) or {}
    if not isinstance(study, dict) or not all(isinstance(v, list) for v in study.values()):
        raise ConfigurationError("points must map labels to lists of overrides")
    for label, settings in study.items():
        refuse_hostile(settings, source=f"point {shown(label)}: ")
    expectations = values["validation"].get("expectations")
    if isinstance(expectations, str):
        values["validation"]["expectations"] = _read_list(Path(expectations))
    return load_model(values["model"]).complete(values), study


def _read_list(file: Path) -> Any:
    """Return the content of a YAML file. The schema validates it later."""
    try:
        return OmegaConf.to_container(OmegaConf.load(file))
    except (OSError, ValueError, YAMLError) as error:
        raise ConfigurationError(
            f"validation.expectations={file}: {shortened(str(error))}"
        ) from error


def _expand(overrides: Sequence[str]) -> list[list[str]]:
    """Return one list of overrides per combination of a sweep.

    With `adversary=none,poisoner adversary.share=0.1,0.2` the share is left out for `none`, which has none:
    that makes three combinations. Of several overrides of a key, the last one counts.
    """
    parser = OverridesParser.create(config_loader=GlobalHydra.instance().config_loader())
    with explained(overrides):
        parsed = parser.parse_overrides(list(overrides))
        found = {
            o.get_key_element(): [
                f"{o.get_key_element()}={value}"
                for value in itertools.islice(o.sweep_string_iterator(), MAX_COMBINATIONS + 1)
            ]
            if o.is_sweep_override()
            else [str(o.input_line)]
            for o in parsed
        }
    parts = list(found.values())
    if not 0 < math.prod(map(len, parts)) <= MAX_COMBINATIONS:
        raise ConfigurationError(f"expected a sweep of 1 to {MAX_COMBINATIONS:,} combinations")
    choices = [
        word for overrides in parts if len(overrides) > 1 for word in overrides if _is_choice(word)
    ]
    sweeps = []
    for combination in itertools.product(*parts):
        others = [word for word in choices if word not in combination]
        sweeps.append([word for word in combination if not _is_of(word, others, combination)])
    return [list(sweep) for sweep in dict.fromkeys(map(tuple, sweeps))]


def _is_choice(override: str) -> bool:
    group, _, name = override.partition("=")
    return (CONF / group / f"{name}.yaml").is_file()


def _is_of(override: str, others: Sequence[str], combination: Sequence[str]) -> bool:
    """Return whether a key belongs to another choice of its group, and not to that of a combination."""
    owners = owners_of(override.partition("=")[0])
    return any(word in owners for word in others) and not any(w in owners for w in combination)


def _short(override: str) -> str:
    """Return a label for an override: a choice by its name, a number with its key.

    >>> _short("adversary=poisoner"), _short("adversary.share=0.2")
    ('poisoner', 'share-0.2')
    >>> _short("consensus@intervention.consensus=bft"), _short("intervention.adversary.share=0.2")
    ('then-bft', 'then-share-0.2')
    """
    key, _, value = override.lstrip("+~").partition("=")
    clean = re.sub(r"[^A-Za-z0-9_.-]+", "-", value).strip("-")
    group, _, package = key.partition("@")
    is_later = (package or group).startswith("intervention.") and key != "intervention.step"
    if is_later and clean.startswith("kind-"):  # a section given as a mapping
        return f"then-{clean.removeprefix('kind-')}"
    name = clean if "." not in group else f"{group.rsplit('.', 1)[-1]}-{clean}"
    return f"then-{name}" if is_later else name
