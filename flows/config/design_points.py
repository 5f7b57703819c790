"""Turn the rows of a design into validated points, without composing each one."""

from __future__ import annotations

import copy
import itertools
import math
import re
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from typing import Any

from pydantic import ValidationError

from quorumlab.flows.config.overrides import choices_of
from quorumlab.flows.config.search_path import groups
from quorumlab.sim_core.analysis.designs import listed_rows, make_design
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import Factor, NoDesign, SampledDesign
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.plan import Point, check_run_limit
from quorumlab.sim_core.schema import ModelSettings
from quorumlab.sim_core.text.messages import describe_validation, did_you_mean, shown, similar_names

MAX_LABEL = 40
Compose = Callable[[list[str]], dict[str, Any]]
"""From choices `GROUP=NAME` to a composed configuration as plain values."""


def design_points(config: ExperimentConfig, compose: Compose) -> list[Point]:
    """Return the points of a configuration's design, each validated like any other point.

    Raises:
        ConfigurationError: naming the factor, and what is wrong with it or one of its values.
    """
    assert not isinstance(config.design, NoDesign)
    if isinstance(config.design, SampledDesign):
        rows, labels = list(make_design(config.design, config.experiment.seed).rows), []
    else:
        rows = listed_rows(config.design)
        labels = ["_".join(map(_label, config.design.factors, row)) for row in rows]
    if len(set(labels)) < len(rows) or max(map(len, labels)) > MAX_LABEL:
        labels = [f"p{number}" for number in range(1, len(rows) + 1)]
    check_run_limit(len(rows), config)
    maker = PointMaker(config, config.design.factors, compose, place="design.factors")
    maker.check(rows)
    return list(map(maker.point, labels, rows))


def _label(key: str, value: Any) -> str:
    clean = re.sub(r"[^A-Za-z0-9_.-]+", "-", str(value)).rstrip("-")
    return clean if is_group(key) else f"{key.rpartition('.')[2].lstrip('_')}-{clean}"


class PointMaker:
    """Makes points from rows: a value of each factor.

    A factor that is a group of choices is composed once per combination of choices; all other
    values are set on what is composed.
    """

    def __init__(
        self, config: ExperimentConfig, factors: Mapping[str, Factor], compose: Compose, place: str
    ) -> None:
        """Compose lazily. `place` is the key of the factors, for messages."""
        self.base = config.model_dump(mode="json")
        self._factors, self._place = factors, place
        self._compose = cache(lambda choices: compose(list(choices)))

    def _choices(self, row: Sequence[Any]) -> tuple[str, ...]:
        pairs = zip(self._factors, row, strict=True)
        return tuple(f"{key}={value}" for key, value in pairs if is_group(key))

    def composed(self, row: Sequence[Any]) -> dict[str, Any]:
        """Return the configuration with a row's choices; not to be changed."""
        return self._compose(self._choices(row))

    def check(self, rows: Sequence[Sequence[Any]]) -> None:
        """Check the ends of each factor alone, so that a message can name it and the bound.

        Raises:
            ConfigurationError: a factor does not exist or never changes a result, or one of its
                values is not allowed.
        """
        refuse_unfit(self._factors, self._place)
        ends = [(k, end) for k, f in self._factors.items() if not is_group(k) for end in _ends(f)]
        combinations = dict.fromkeys(map(self._choices, rows))
        for choices, (key, value) in itertools.product(combinations, ends):
            changed = copy.deepcopy(self._compose(choices))
            _set(changed, key, value, self._place)
            try:
                load_model(changed["model"]).experiment.model_validate(changed)
            except ValidationError as error:
                found = error.errors()
                if any(each["loc"] for each in found):  # else bounds do not fit together
                    whole = any(each["type"] == "int_from_float" for each in found)
                    advice = ". Add integer: true to its range" if whole else ""
                    reason = describe_validation(error)
                    raise ConfigurationError(f"{self._place}: {reason}{advice}") from error

    def point(self, label: str, row: Sequence[Any]) -> Point:
        """Return the point of a row.

        Raises:
            ConfigurationError: its values do not go together.
        """
        base = self.composed(row)
        values = dict(base)
        for key, value in zip(self._factors, row, strict=True):
            if is_group(key):
                continue
            top = key.split(".")[0]
            if values[top] is base[top]:
                values[top] = copy.deepcopy(base[top])
            _set(values, key, value, self._place)
        try:
            config = load_model(values["model"]).experiment.model_validate(values)
        except ValidationError as error:
            pairs = zip(self._factors, row, strict=True)
            settings = ", ".join(f"{key}={value}" for key, value in pairs)
            raise ConfigurationError(
                f"point {label} ({settings}): {describe_validation(error)}"
            ) from error
        return Point(label=label, settings=changed_settings(self.base, config))


def is_group(key: str) -> bool:
    """Return whether a key is that of a group of choices, such as `adversary`."""
    return key.isidentifier() and key in groups()


def refuse_unfit(factors: Mapping[str, Factor], place: str) -> None:
    """Run the checks of factors that need no configuration.

    Raises:
        ConfigurationError: a factor never changes a result, or a value of a group is not one of its choices.
    """
    for key, factor in factors.items():
        if key == "simulation.steps":
            raise ConfigurationError(
                f"{place}: simulation.steps cannot be a factor: a short run is the beginning "
                "of a long one, and each step's figures are in steps.parquet"
            )
        top = key.split(".")[0]
        if top in ExperimentConfig.model_fields and top not in ModelSettings.model_fields:
            raise ConfigurationError(
                f"{place}: {key} never changes a result, or is the same for the whole experiment"
            )
        names = choices_of(key) if is_group(key) else []
        others = [f for f in factor if f not in names] if isinstance(factor, list) else [factor]
        if names and others:
            raise ConfigurationError(
                f"{place}: {key} is a group and takes a list of its choices, not {shown(others[0])}. "
                f"Choose from {', '.join(names)}"
            )


def _ends(factor: Factor) -> list[Any]:
    if isinstance(factor, list):
        return factor
    if factor.integer:
        return [int(factor.low), int(factor.high)]
    # An integer key may accept both ends, so also try a value between them.
    return [factor.low, factor.high, factor.low + (factor.high - factor.low) / math.pi]


def _set(values: dict[str, Any], key: str, value: Any, source: str) -> None:
    """Set a value by its key with dots."""
    above, _, last = key.rpartition(".")
    place = value_at(values, above) if above else values
    if not isinstance(place, dict) or last not in place or isinstance(place[last], dict):
        near = similar_names(last, place if isinstance(place, dict) else (), most=3)
        hint = did_you_mean([f"{above}.{name}".lstrip(".") for name in near], "; ") or "."
        raise ConfigurationError(
            f"{source}: no key {shown(key)} in this configuration{hint} All keys: quorumlab run --cfg job"
        )
    place[last] = value


def value_at(values: Mapping[str, Any], key: str) -> Any:
    """Return the value at a dotted key, or None. Numbers index into lists.

    >>> value_at({"a": {"b": [{"c": 1}, {"c": 2}]}}, "a.b.1.c"), value_at({"a": [1]}, "a.7")
    (2, None)
    """
    place: Any = values
    for part in key.split("."):
        if isinstance(place, Mapping):
            place = place.get(part)
        else:
            is_there = isinstance(place, list) and part.isdecimal() and int(part) < len(place)
            place = place[int(part)] if is_there else None
    return place


def changed_settings(base: Mapping[str, Any], other: ExperimentConfig) -> dict[str, Any]:
    """Return the fields of a point that differ from the base, whole.

    Raises:
        ConfigurationError: one of them is not a setting of points.
    """
    theirs = other.model_dump(mode="json")
    changed = {key: value for key, value in theirs.items() if value != base[key]}
    if beyond := changed.keys() - other.settings.model_fields.keys():
        raise ConfigurationError(
            f"points may not differ in {', '.join(sorted(beyond))}: that never changes a result, or is "
            "the same for the whole experiment"
        )
    return changed
