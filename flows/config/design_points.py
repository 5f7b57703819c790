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
from quorumlab.flows.config.tables import KEEP, scenarios_of
from quorumlab.sim_core.analysis.designs import ends_of, listed_rows, make_design
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import NoDesign, OneAtATimeDesign, SampledDesign, TableDesign
from quorumlab.sim_core.config.factors import Factor, bounded
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.draws import ABSENT, part_at
from quorumlab.sim_core.runs.plan import Point, check_run_limit
from quorumlab.sim_core.schema import ModelSettings
from quorumlab.sim_core.text.messages import describe_validation, did_you_mean, shown, similar_names

MAX_LABEL = 40
MAX_ENDS = 50
"""Values of a factor that are checked alone. The others are checked with their points."""
Compose = Callable[[list[str]], dict[str, Any]]
"""From choices `GROUP=NAME` to a composed configuration as plain values."""


def design_points(
    config: ExperimentConfig, compose: Compose, base: ExperimentConfig | None = None
) -> list[Point]:
    """Return the points of a configuration's design, each validated like any other point.

    Their settings are those that differ from `base`, by default the configuration itself.

    Raises:
        ConfigurationError: naming the factor, and what is wrong with it or one of its values.
    """
    design, place, labels = config.design, "design.factors", list[str]()
    assert not isinstance(design, NoDesign)
    factors: Mapping[str, Factor]
    if isinstance(design, TableDesign):
        keys, rows, labels = scenarios_of(design, config)
        columns = zip(keys, zip(*rows, strict=True), strict=True)
        factors = {key: [v for v in column if v is not KEEP] for key, column in columns}
        place = f"design.path={design.path}"
    elif isinstance(design, SampledDesign):
        factors, rows = design.factors, list(make_design(design, config.experiment.seed).rows)
        labels = [f"p{number}" for number in range(1, len(rows) + 1)]
    elif isinstance(design, OneAtATimeDesign):
        factors, rows = design.factors, _one_at_a_time(design, config.model_dump(mode="json"))
    else:
        factors, rows = design.factors, listed_rows(design)
    labels = labels or _labels(list(factors), rows)
    check_run_limit(len(rows), config)
    maker = PointMaker(base or config, factors, compose, place)
    maker.check(rows)
    return list(map(maker.point, labels, rows))


def _one_at_a_time(design: OneAtATimeDesign, base: Mapping[str, Any]) -> list[tuple[Any, ...]]:
    """Return the configuration itself, and a row for each value of a factor that it does not have."""
    rows = [(KEEP,) * len(design.factors)]
    for key, factor in design.factors.items():
        own = value_at(base, f"{key}.kind" if is_group(key) else key)
        others = (value for value in ends_of(factor) if value != own)
        rows += [tuple(v if k == key else KEEP for k in design.factors) for v in others]
    return rows


def _labels(keys: Sequence[str], rows: Sequence[Sequence[Any]]) -> list[str]:
    """Return labels that name the values of each row, or numbers if those are too long."""
    labels = [
        "_".join(_label(k, v) for k, v in zip(keys, row, strict=True) if v is not KEEP) or "base"
        for row in rows
    ]
    if len(set(labels)) < len(rows) or max(map(len, labels)) > MAX_LABEL:
        return [f"p{number}" for number in range(1, len(rows) + 1)]
    return labels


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
        return tuple(
            f"{key}={value}" for key, value in pairs if is_group(key) and value is not KEEP
        )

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
        keys = (key for key in self._factors if not is_group(key))
        ends = [(key, end) for key in keys for end in _ends(self._factors[key])[:MAX_ENDS]]
        used = {
            (self._choices(row), key)
            for row in rows
            for key, value in zip(self._factors, row, strict=True)
            if value is not KEEP
        }
        combinations = dict.fromkeys(map(self._choices, rows))
        for choices, (key, value) in itertools.product(combinations, ends):
            if (choices, key) not in used:
                continue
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
            if is_group(key) or value is KEEP:
                continue
            top = key.split(".")[0]
            if values[top] is base[top]:
                values[top] = copy.deepcopy(base[top])
            _set(values, key, value, self._place)
        try:
            config = load_model(values["model"]).experiment.model_validate(values)
        except ValidationError as error:
            pairs = zip(self._factors, row, strict=True)
            settings = ", ".join(f"{key}={value}" for key, value in pairs if value is not KEEP)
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


def _ends(given: Factor) -> list[Any]:
    if isinstance(factor := bounded(given), list):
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
    found = part_at(values, key)
    return None if found is ABSENT else found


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
