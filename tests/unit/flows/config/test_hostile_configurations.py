"""Configurations that are wrong or hostile end with an error that names the key."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Any

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.built_in.adapter.model import NetworkExperiment
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.planning.plan import Point, plan_runs
from tests.support.faults.refusals import refused

CODE = [
    "+detector._target_=os.system",
    "detector={kind: zscore, _target_: os.system}",
    "++traffic.campaigns=[{_target_: builtins.exec}]",
    "+points.a=[detector._target_=os.system]",
    "+_target_=subprocess.run",
    "+hydra.sweeper._target_=os.system",
    "hydra.launcher._target_=os.system",
]
INTERPOLATIONS = [
    "workspace=${oc.env:HOME}",
    "workspace='$\\{oc.env:HOME\\}'",
    "workspace=\\$\\{oc.env:HOME\\}",
    "workspace=${oc.create:{a: 1}}",
    "experiment.name=${hydra:runtime.cwd}",
    "+points.a=['${oc.env:HOME}']",
]
PATHS = [
    "experiment.name=../x",
    "experiment.name=/etc/passwd",
    "experiment.name=a\0b",
    "experiment.name=" + "x" * 100_000,
    "experiment.name=x'; DROP TABLE run; --",
    "detector=../../etc/passwd",
    "detector=zscore/../../../x",
    "+study=/etc/passwd",
    "+study=[../x]",
    "+points.a=['workspace=/tmp/x']",
    "hydra.run.dir=/tmp/x",
    "hydra.searchpath=[file:///tmp]",
    "--config-dir=/etc",
]
SYNTAX = [
    "simulation.nodes",
    "simulation.nodes=",
    "=5",
    "simulation..nodes=5",
    "simulation.nodes=[",
    "simulation=5",
    "simulation=null",
    "~simulation=5",
    "+simulation.nodes.deep=5",
    "traffic.campaigns=[5]",
    "+a.b.c=1",
    "+points=5",
    "+points.a=[null]",
    "+points.a=['no such key=5']",
    "hydra/launcher=joblib",
    "detector@simulation=zscore",
    "simulation.nodes='5'x",
    "simulation.nodes=1,2",
    "simulation.nodes=glob(*)",
    "simulation.nodes=int(1e400)",
    "simulation.nodes=" + "{a:" * 20_000,
    "simulation.nodes=" + "[" * 20_000 + "]" * 20_000,
    "a." * 20_000 + "b=1",
    "\0=\0",
]
SWEEPS = [
    ["simulation.nodes=range(1,1000000000)"],
    ["simulation.nodes=range(1,100000000)", "experiment.seed=range(1,100000000)"],
    ["simulation.nodes=range(1,2,1e-12)"],
    ["simulation.nodes=range(1,5,0)"],
    ["simulation.nodes=range(1,inf)"],
    ["simulation.nodes=choice()"],
    ["detector=glob(../*)"],
    ["ledger=sqlite,postgresql"],
    ["experiment.name=$\\{oc.env:HOME\\},b"],
    ["+detector._target_=a,b"],
]


def shortened(value: Any) -> str:
    return repr(value)[:60]


def leaves(schema: dict[str, Any], prefix: str = "") -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each key of the default configuration with its part of the schema."""
    for name, part in schema["properties"].items():
        reference = part.get("$ref", "")
        if "discriminator" in part:
            kind = NetworkExperiment.model_fields[name].default.kind
            reference = part["discriminator"]["mapping"][kind]
        if reference:
            yield from leaves(SCHEMA["$defs"][reference.rpartition("/")[2]], f"{prefix}{name}.")
        else:
            yield prefix + name, part


SCHEMA = NetworkExperiment.model_json_schema()
KEYS = dict(leaves(SCHEMA))


def wrong_values(part: dict[str, Any]) -> Iterator[Any]:
    """Yield values that the schema of a key does not allow."""
    options = part.get("anyOf", [part])
    types = {option.get("type") for option in options}
    yield {"a": {"b": [1, None]}}
    if "array" not in types:
        yield [1, 2]
    if types & {"integer", "number"}:
        yield from (math.nan, math.inf, -math.inf, "5 nodes")
    if types <= {"integer", "null"}:
        yield 0.5
    if "boolean" in types:
        yield "perhaps"
    for option in options:
        if "enum" in option or "const" in option:
            yield "no_such_choice"
        if "minimum" in option:
            yield option["minimum"] - 1
        if "maximum" in option:
            yield option["maximum"] + 1


def settings_with(key: str, value: Any) -> dict[str, Any]:
    """Return the default settings of a group with another value of one key."""
    group, *path, name = key.split(".") if "." in key else ("", key)
    settings = NetworkExperiment().model_dump(mode="json", include={group or name})
    place = settings[group] if group else settings
    for part in path:
        place = place[part]
    place[name] = value
    return settings


@pytest.mark.parametrize("override", CODE + INTERPOLATIONS + PATHS + SYNTAX, ids=shortened)
def test_hostile_overrides_are_refused(override: str) -> None:
    with refused(ConfigurationError):
        plan_runs(*compose_experiment([override]))


@pytest.mark.parametrize("overrides", SWEEPS, ids=shortened)
def test_hostile_sweeps_are_refused_before_they_are_made(overrides: list[str]) -> None:
    with refused(ConfigurationError):
        plan_runs(*compose_experiment(overrides, multirun=True))


@pytest.mark.parametrize("name", ["../x", "/etc/passwd", "config.yaml", "", "a\0b", "file://x"])
def test_files_outside_of_the_configuration_are_refused(name: str) -> None:
    with refused(ConfigurationError):
        compose_experiment([], config_name=name)


@pytest.mark.parametrize("key", KEYS)
def test_wrong_values_are_refused_by_the_name_of_their_key(
    key: str, subtests: pytest.Subtests
) -> None:
    for value in wrong_values(KEYS[key]):
        if key in ("uncertainty.factors", "calibrate.factors") and isinstance(value, dict):
            continue  # it is a factor
        if key == "comparison.where" and isinstance(value, dict):
            continue  # it is a slice
        point = Point(label="wrong", settings=settings_with(key, value))
        with refused(ConfigurationError, key.removesuffix(".kind"), value):
            plan_runs(NetworkExperiment(), [point])


def test_correct_values_are_accepted() -> None:
    assert plan_runs(*compose_experiment(["simulation.nodes=5"])).runs
    point = Point(label="correct", settings=settings_with("simulation.nodes", 5))
    assert plan_runs(NetworkExperiment(), [point]).runs
