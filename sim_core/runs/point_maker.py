"""Turn rows of values into validated points, without composing each one."""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cache
from typing import Any

from pydantic import ValidationError

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.factors import Factor, bounded
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.warm_ups import INTERVENTION
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.derived import (
    ABSENT,
    INTERPOLATIONS,
    only_following,
    part_at,
    with_values,
)
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.text.messages import describe_validation, did_you_mean, shown, similar_names

KEEP = object()
"""Stands for an empty cell, which leaves the configuration's value."""
MAX_ENDS = 50
"""Values of a factor that are checked alone. The others are checked with their points."""
Compose = Callable[[list[str]], dict[str, Any]]
"""From choices `GROUP=NAME` to a composed configuration as plain values."""


class PointMaker:
    """Makes points from rows: a value of each factor.

    A factor that is a group of choices is composed once per combination of choices; all other
    values are set on what is composed.
    """

    def __init__(
        self,
        config: ExperimentConfig,
        factors: Mapping[str, Factor],
        groups: Collection[str],
        compose: Compose,
        place: str,
        override: Callable[[str, Any], str] = "{}={}".format,
    ) -> None:
        """Compose lazily. `groups` are keys of `factors`. `place` is the key of those, for messages.

        `override` spells the value of one of `groups` for `compose`.
        """
        self._override = override
        self.base = config.model_dump(mode="json")
        self._factors = factors
        self._groups = groups
        self._place = place
        self._compose = cache(lambda choices: compose(list(choices)))

    def _choices(self, row: Sequence[Any]) -> tuple[str, ...]:
        pairs = zip(self._factors, row, strict=True)
        return tuple(
            self._override(key, value)
            for key, value in pairs
            if key in self._groups and value is not KEEP
        )

    def composed(self, row: Sequence[Any]) -> dict[str, Any]:
        """Return the configuration with a row's choices; not to be changed."""
        return self._compose(self._choices(row))

    def check(self, rows: Sequence[Sequence[Any]]) -> None:
        """Check the ends of each factor alone, so that a message can name it and the bound.

        Raises:
            ConfigurationError: a factor does not exist, or one of its values is not allowed.
        """
        keys = (key for key in self._factors if key not in self._groups)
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
            _expect_key(self._compose(choices), key, self._place)
            # The values that are derived from this one are checked later, with each point.
            alone = self._compose(choices) | {INTERPOLATIONS: {}}
            changed = with_values(alone, {key: value})
            try:
                load_model(changed["model"]).experiment.model_validate(changed)
            except ValidationError as error:
                found = error.errors()
                if any(each["loc"] for each in found):  # else bounds do not fit together
                    whole = any(each["type"] == "int_from_float" for each in found)
                    advice = ". Add integer: true to its range" if whole else ""
                    reason = describe_validation(error)
                    raise ConfigurationError(f"{reason}{advice}", key=self._place) from error

    def point(self, label: str, row: Sequence[Any], drawn: Collection[str] | None = None) -> Point:
        """Return the point of a row. If the `drawn` keys are known, it keeps only their interpolations.

        Raises:
            ConfigurationError: its values do not go together.
        """
        base = self.composed(row)
        cells = zip(self._factors, row, strict=True)
        given = {key: v for key, v in cells if key not in self._groups and v is not KEEP}
        for key in given:
            _expect_key(base, key, self._place)
        values = with_values(base, given)
        if drawn is not None:
            values[INTERPOLATIONS] = only_following(values.get(INTERPOLATIONS, {}), drawn)
        try:
            config = load_model(values["model"]).experiment.model_validate(values)
        except ValidationError as error:
            pairs = zip(self._factors, row, strict=True)
            settings = ", ".join(f"{key}={value}" for key, value in pairs if value is not KEEP)
            raise ConfigurationError(
                f"point {label} ({settings}): {describe_validation(error)}"
            ) from error
        return Point(label=label, settings=changed_settings(self.base, config))


def _ends(given: Factor) -> list[Any]:
    if isinstance(factor := bounded(given), list):
        return factor
    if factor.integer:
        return [int(factor.low), int(factor.high)]
    # An integer key may accept both ends, so also try a value between them.
    return [factor.low, factor.high, factor.low + (factor.high - factor.low) / math.pi]


def _expect_key(values: dict[str, Any], key: str, source: str) -> None:
    above, _, last = key.rpartition(".")
    place = value_at(values, above) if above else values
    if not isinstance(place, dict) or last not in place or isinstance(place[last], dict):
        near = similar_names(last, place if isinstance(place, dict) else (), most=3)
        hint = did_you_mean([f"{above}.{name}".lstrip(".") for name in near], "; ") or "."
        raise ConfigurationError(
            f"no key {shown(key)} in this configuration{hint} All keys: quorumlab run --cfg job",
            key=source,
        )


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
    none: dict[str, Any] = {INTERPOLATIONS: {}, INTERVENTION: {}}  # empty ones are left out
    base = {**none, **base}
    theirs = none | other.model_dump(mode="json")
    changed = {key: value for key, value in theirs.items() if value != base[key]}
    if beyond := changed.keys() - other.settings.model_fields.keys():
        raise ConfigurationError(
            f"points may not differ in {', '.join(sorted(beyond))}. Such a setting either has no "
            "effect on results, or is the same for the whole experiment"
        )
    return changed
