"""Compose a validated configuration and its points from overrides. The package's docstring has the order.

The overrides that all combinations of a sweep share give the *base* configuration. Each combination is
then composed as a whole, and its point keeps only the sections that differ from the base. Changing
single values of the base would not do: an override may choose another file of a group, and
interpolations may depend on it.

Points multiply. For example, `-m parameters.tills=1,2` and a study with the points `calm` and `busy`
give `calm_tills-1`, `busy_tills-1`, `calm_tills-2` and `busy_tills-2`. A design then adds its rows to
each of these, which are called *scenarios* here.

`load_values` freezes the user's project and tries the model, so the functions here may take seconds
and raise the model's errors. The planning cache lets all points share one frozen version.
"""

from __future__ import annotations

import itertools
import re
import sys
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from hydra.types import RunMode

from quorumlab.flows.config.calibration import with_observations
from quorumlab.flows.config.callers_mlflow import with_callers_mlflow
from quorumlab.flows.config.command_line import with_command
from quorumlab.flows.config.derived_values import with_needed_interpolations
from quorumlab.flows.config.design_points import design_points
from quorumlab.flows.config.given import Given, Rows, as_typed
from quorumlab.flows.config.hydra_config import (
    initialized,
    provide_plugins,
    unresolved,
)
from quorumlab.flows.config.hydra_errors import explained
from quorumlab.flows.config.offered_intervention import say_if_only_offered
from quorumlab.flows.config.overrides import as_name, for_hydra, override_value, refuse_hostile
from quorumlab.flows.config.search import with_choices
from quorumlab.flows.config.sweeps import expand, is_choice, key_of
from quorumlab.flows.config.tables import with_reading_of_scenarios, with_table_of_draws
from quorumlab.flows.config.values import (
    checked_points,
    in_point,
    load_values,
    note_policies,
    read_values,
)
from quorumlab.flows.config.variables import check_variables
from quorumlab.sim_core.compat.labels import current_label
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.ledger.snapshot import accepting_snapshot
from quorumlab.sim_core.methods.choice import planner_of
from quorumlab.sim_core.model_interface.capabilities import PointNames
from quorumlab.sim_core.model_registry import experiment_config, load_model
from quorumlab.sim_core.runs.derived import INTERPOLATIONS
from quorumlab.sim_core.runs.plan import MAX_LABEL, Point
from quorumlab.sim_core.runs.point_maker import changed_settings
from quorumlab.sim_core.text.messages import expect_known, shortened
from quorumlab.sim_core.user_models.intervention import APPLY_KEY
from quorumlab.sim_core.user_models.variables import ENV_SET


class IsOptimisation(ConfigurationError):
    """The configuration is one for `compose_optimisation`."""


@accepting_snapshot()
def compose_experiment(
    overrides: Sequence[str],
    *,
    config_name: str = "config",
    multirun: bool = False,
    preview: Callable[[Mapping[str, Any]], None] | None = None,
    points: Mapping[str, Sequence[str]] | None = None,
    given: Rows = ((),),
) -> tuple[ExperimentConfig, list[Point]]:
    """Return the configuration and the points of an experiment.

    With `multirun`, overrides may be sweeps (`key=a,b`, `range`, `choice`, `glob`); the points are
    all combinations, each with the points of the study. `hydra.sweeper.params` is always swept.
    `preview` gets the first point's unchecked values, before its model is loaded. `points` are added
    to those of the study. The rows of `given` are swept too.

    Raises:
        ConfigurationError: an unknown key or choice, a wrong type or value.
    """
    typed = [
        *overrides,
        *as_typed(given),
        *(_as_point(label, own) for label, own in (points or {}).items()),
    ]
    with initialized(overrides, config_name) as (overrides, workspace):
        common, sweeps = _sweeps(config_name, overrides, multirun=multirun)
        common += [word for word in given[0] if all(word in row for row in given)]
        sweeps = [[*sweep, *row] for sweep in sweeps for row in given]
        note_policies(itertools.chain(*sweeps, *(points or {}).values()))
        if preview is not None:
            with explained(overrides):
                preview({**unresolved(config_name, sweeps[0]).values, **workspace})
        added = checked_points({label: list(own) for label, own in (points or {}).items()})
        base, study = _base(config_name, common, sweeps[0], added)
        study |= added
        config = experiment_config(base)
        if config.optimise.factors:
            raise IsOptimisation(
                "optimise.factors: quorumlab optimise chooses the points of an optimisation"
            )
        # Composing each point takes time, so a sweep that is too large is refused first.
        planner_of(config).check_run_limit(len(sweeps) * max(1, len(study)))
        found = _points(config, config_name, common, sweeps, study)
        _warn_of_replaced(overrides, study)
        n_scenarios = len(found)
        if config.design.kind != "none":
            first = config.with_settings(found[0].settings) if found else config
            found = _with_design(config, config_name, common, found, _own_overrides(sweeps, study))
            config = with_reading_of_scenarios(config, first)
        config = _with_baseline(
            config, list(study), found[:: len(found) // n_scenarios] if study else []
        )
        if (baseline := config.comparison.baseline) is not None and found:
            labels = [point.label for point in found]
            expect_known("point", [current_label(baseline, labels)], labels, "comparison.baseline")
        config = config.model_copy(update=workspace)
        config = with_table_of_draws(config, [point.settings for point in found] or [{}])
        config = with_observations(config, found)
        _warn_of_drawn(config, overrides)
        say_if_only_offered(config, found)
        check_variables(config, found, unresolved(config_name, sweeps[0]).values)
        config, found = with_needed_interpolations(config, found)
        flags = _flags(config_name, multirun=multirun and sweeps != [overrides])
        return with_command(with_callers_mlflow(config, overrides), typed, flags), found


def compose_study(
    overrides: Sequence[str],
    *,
    multirun: bool = False,
    points: Mapping[str, Sequence[str]] | None = None,
    given: Rows = ((),),
) -> tuple[ExperimentConfig, list[Point]]:
    """Do what `compose_experiment` does, but accept a search too."""
    try:
        return compose_experiment(overrides, multirun=multirun, points=points, given=given)
    except IsOptimisation:
        if points or len(given) > 1:
            raise
        return compose_optimisation(overrides, given=given[0]), []


def _as_point(label: str, overrides: Sequence[str]) -> str:
    return f"+points.{as_name(str(label))}={override_value(list(map(str, overrides)))}"


def _flags(config_name: str, *, multirun: bool = False) -> list[str]:
    flags = ["-m"] if multirun else []
    if config_name != "config":
        flags += ["--config-name", config_name]
    return flags


def _with_baseline(
    config: ExperimentConfig, study: Sequence[str], points: Sequence[Point]
) -> ExperimentConfig:
    """Return a configuration whose baseline is the first point that a sweep or a design has made of it."""
    if config.comparison.baseline not in study:
        return config
    label = points[study.index(str(config.comparison.baseline))].label
    comparison = config.comparison.model_copy(update={"baseline": label})
    return config.model_copy(update={"comparison": comparison})


def _own_overrides(
    sweeps: Sequence[Sequence[str]], study: Mapping[str, list[str]]
) -> list[list[str]]:
    """Return the overrides of each point that `_points` makes."""
    pairs = itertools.product(sweeps, study.values() or [[]])
    return [[*sweep, *map(for_hydra, settings)] for sweep, settings in pairs]


def _with_design(
    config: ExperimentConfig,
    config_name: str,
    common: list[str],
    scenarios: Sequence[Point],
    overrides: Sequence[list[str]],
) -> list[Point]:
    """Return the points of the design, for each point of a sweep or a study."""

    def points_of(scenario: ExperimentConfig, own: list[str]) -> list[Point]:
        def compose(more: list[str]) -> dict[str, Any]:
            return load_values(config_name, [*own, *more])[0]

        return design_points(scenario, compose, config, unresolved(config_name, own).values)

    if not scenarios:
        return points_of(config, common)
    if config.design.kind in ("morris", "saltelli"):
        raise ConfigurationError(
            f"design={config.design.kind} makes all points of an experiment: leave out the sweep "
            "(-m) and the points of the study, and put their keys into design.factors",
            subjects=("design",),
        )
    points: list[Point] = []
    for scenario, own in zip(scenarios, overrides, strict=True):
        rows = points_of(config.with_settings(scenario.settings), own)
        planner_of(config).check_run_limit(len(rows) * len(scenarios))
        names = (f"{row.label}_{scenario.label}" for row in rows)
        short = (
            n if len(n) <= MAX_LABEL else f"p{len(points) + k}" for k, n in enumerate(names, 1)
        )
        points += [
            Point(label=n, settings=row.settings) for n, row in zip(short, rows, strict=True)
        ]
    seen: dict[str, str] = {}
    for point in points:
        if (first := seen.setdefault(repr(point.settings), point.label)) != point.label:
            raise ConfigurationError(
                f"points {first!r} and {point.label!r} are the same. The design and the sweep or "
                "study must not set the same key"
            )
    return points


def _warn_of_drawn(config: ExperimentConfig, overrides: Sequence[str]) -> None:
    drawn = config.drawn_keys
    for word in (word for word in overrides if key_of(word) in drawn and "," not in word):
        text = f"{shortened(word)} has no effect, because this key is drawn"
        print(f"quorumlab: warning: {text}", file=sys.stderr)


@accepting_snapshot()
def compose_optimisation(
    overrides: Sequence[str], *, config_name: str = "config", given: Sequence[Given] = ()
) -> ExperimentConfig:
    """Return the configuration of an optimisation, with the settings of each group choice.

    Raises:
        ConfigurationError: an unknown key or choice, a wrong type or value, or points of another kind.
    """
    typed = [*overrides, *given]
    with initialized(overrides, config_name) as (overrides, workspace):
        overrides, sweeps = _sweeps(config_name, overrides, multirun=False)
        overrides += given
        values, study = load_values(config_name, overrides)
        config = experiment_config(values).model_copy(update=workspace)
        if study or len(sweeps) > 1 or config.design.kind != "none":
            raise ConfigurationError(
                "an optimisation chooses its points itself: leave out points of a study and "
                "design, and put what varies into optimise.factors"
            )
        config = with_callers_mlflow(config, overrides)
        config = with_command(with_table_of_draws(config, [{}]), typed, _flags(config_name))
        say_if_only_offered(config)
        check_variables(config, [], unresolved(config_name, overrides).values)
        return with_choices(config, lambda more: load_values(config_name, [*overrides, *more])[0])


def job_values(
    overrides: Sequence[str], *, config_name: str = "config", multirun: bool = False
) -> dict[str, Any]:
    """Return what `--cfg job` prints: resolved values with the model's defaults, and a sweep as points.

    Raises:
        ConfigurationError: an unknown key or choice.
    """
    with initialized(overrides, config_name) as (overrides, workspace):
        common, sweeps = _sweeps(config_name, overrides, multirun=multirun)
        has_no_program = "model=external" in common and "program" not in map(key_of, overrides)
        values, study = (
            read_values(config_name, common)
            if has_no_program
            else _base(config_name, common, sweeps[0], {})
        )
        if len(sweeps) > 1:
            points = _points(experiment_config(values), config_name, common, sweeps, study)
            settings = [
                [*(word for word in sweep if word not in common), *own]
                for sweep, own in itertools.product(sweeps, study.values() or [[]])
            ]
            study = {point.label: each for point, each in zip(points, settings, strict=True)}
    values.pop(INTERPOLATIONS, None)
    return values | {key: str(path) for key, path in workspace.items()} | {"points": study}


def _warn_of_replaced(overrides: Sequence[str], study: Mapping[str, list[str]]) -> None:
    for word in overrides:
        is_replaced = all(key_of(word) in map(key_of, own) for own in study.values())
        if study and is_replaced and "={" not in word:
            text = (
                f"{shortened(word)} has no effect, because every point of the study sets this key"
            )
            print(f"quorumlab: warning: {text}", file=sys.stderr)


def _sweeps(
    config_name: str, overrides: list[str], *, multirun: bool
) -> tuple[list[str], list[list[str]]]:
    """Return the overrides that all combinations share, and those of each combination."""
    typed = expand(overrides)
    provide_plugins(typed[0])
    with explained(overrides):
        settings = unresolved(config_name, typed[0]).hydra
        if len(typed) > 1 and not multirun and settings["mode"] != RunMode.MULTIRUN:
            unresolved(config_name, overrides)  # Hydra explains the commas
    params = [f"{key}={value}" for key, value in (settings["sweeper"]["params"] or {}).items()]
    refuse_hostile(params, source="hydra.sweeper.params: ")
    if params:
        sweeps = expand([*map(for_hydra, params), *overrides])
    else:
        sweeps = typed if multirun or len(typed) > 1 else [overrides]
    return [word for word in sweeps[0] if all(word in sweep for sweep in sweeps)], sweeps


def _base(
    config_name: str, common: list[str], first: list[str], added: Mapping[str, list[str]]
) -> tuple[dict[str, Any], dict[str, list[str]]]:
    """Load what the points share. If the sweep supplies the model or required values, load its start."""
    swept = [word for word in first if word not in common]
    if any(key_of(word) == "model" or isinstance(word, Given) for word in swept):
        return load_values(config_name, first)
    # `_points` says that these keys cannot be swept. Without them, the base would call them missing.
    if any(key_of(word).startswith(("experiment.", "comparison.")) for word in swept):
        return load_values(config_name, first)
    if first != common:  # a model that is tried out gets these values, and not its defaults
        with suppress(ConfigurationError):  # the point itself reports it
            load_values(config_name, first)
    try:
        return load_values(config_name, common)
    except ConfigurationError:
        study = read_values(config_name, first)[1] | dict(added)
        # The model may not be imported without the variables that the points set.
        variables = [w for w in next(iter(study.values()), []) if key_of(w).startswith(ENV_SET)]
        if first == common and not variables:
            raise
        return load_values(config_name, [*first, *variables])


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
    later = PointNames.of(load_model(config.model)).change_section
    for sweep in sweeps:
        own = [short.get(word, word) for word in sweep if word not in common]
        for label, settings in (study or {"": []}).items():
            if not own and not settings and not label:
                continue
            with in_point(label):
                values, _ = load_values(config_name, [*sweep, *map(for_hydra, settings)])
                changed = changed_settings(base, experiment_config(values))
            name = "_".join(filter(None, [label, *(_short(word, later) for word in own)]))
            points.append((name, changed))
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
        if "/" in value and not is_choice(word) and key != APPLY_KEY:
            parts.setdefault(key, {})[word] = re.split(r"/|\.(?=[a-z])", value.strip("'\""))
    short = {}
    for key, paths in parts.items():
        shared = set.intersection(*map(set, paths.values()))
        for word, path in paths.items():
            short[word] = f"{key}={'-'.join([p for p in path if p not in shared] or path[-2:])}"
    return short


def _short(override: str, change_section: str | None = None) -> str:
    """Return a label for an override: a choice by its name, a number with its key.

    >>> _short("policy=strict"), _short("policy.limit=0.2"), _short("walk.drift=-1")
    ('strict', 'limit-0.2', 'drift--1')
    >>> _short("policy@later.policy=lax", "later"), _short("later.policy.limit=0.2", "later")
    ('then-lax', 'then-limit-0.2')
    """
    key, _, value = override.lstrip("+~").partition("=")
    if isinstance(override, Given) and isinstance(override.value, float):
        value = repr(float(f"{override.value:.12g}"))  # linspace gives 0.30000000000000004
    clean = re.sub(r"[^A-Za-z0-9_.-]+", "-", value).strip("-")
    group, _, package = key.partition("@")
    if re.match(r"[\['\" ]*-([\d.]|inf)", value):  # a label cannot begin with a hyphen
        clean = f"-{clean}" if "." in group else f"minus-{clean}"
    if key == APPLY_KEY and ":" in value:
        return f"then-{as_name(clean.rpartition('-')[2])}"
    section, _, below = (package or group).partition(".")
    is_later = section == change_section and below not in ("", "step")
    if is_later and clean.startswith("kind-"):  # a section given as a mapping
        return f"then-{clean.removeprefix('kind-')}"
    name = clean if "." not in group else f"{as_name(group.rsplit('.', 1)[-1])}-{clean}"
    return f"then-{name}" if is_later else name
