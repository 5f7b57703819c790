"""Make a point from its overrides and values. Sweeps, parts, designs and tables all do it here.

Composing a point in full takes 2 ms: Hydra's values are copied, checked and completed by the model.
But the points of an experiment mostly differ in a few numbers, or in the plain values of parameters.
Points that are equal apart from such values have the same *pattern*. `SimilarPoints` takes the last
fully composed point of a pattern, and replaces only those values (`with_given`).

A value can have effects that this shortcut does not know. For example, a model may complete its
settings differently above some size. To detect such effects, the first `N_COMPARED` values of each
key are composed in full, and compared with the quick result. If the two ever differ, all points of
that pattern are composed in full.

In a grid of 100 x 100 numbers, 31 points are composed in full.
"""

from __future__ import annotations

import itertools
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

from quorumlab.flows.assembly.values import load_values
from quorumlab.flows.config.compose.derived_values import why_composed
from quorumlab.flows.config.compose.merge import unresolved
from quorumlab.flows.config.compose.variables import OF_THE_PROCESS, decides_the_process
from quorumlab.flows.config.parse.given import Given
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.registry import experiment_config
from quorumlab.sim_core.runs.planning.point_maker import with_given
from quorumlab.sim_core.schema import ModelSettings
from quorumlab.sim_core.settings import ExperimentConfig

N_COMPARED = 16
NUMBER = re.compile(r"\+*([\w.]+)=(-?(?:0|[1-9][0-9]*)(\.[0-9]+)?(e[-+]?[0-9]+)?)", re.ASCII)
SECTIONS = {*OF_THE_PROCESS, *ExperimentConfig.model_fields.keys() - ModelSettings.model_fields}
"""The sections in which only Hydra can update a value that depends on a swept number."""
Values = dict[str, Any]
Words = tuple[str, ...]


@dataclass
class _Pattern:
    """The last point of a pattern that was composed in full."""

    values: Values
    """Its values before validation."""
    config: ExperimentConfig
    is_settable: bool

    def with_values(self, given: Values) -> ExperimentConfig | None:
        """Return the point with these values, or None if that point is invalid.

        The caller then composes the invalid point in full, which raises the error that explains the
        problem.
        """
        try:
            values = with_given(self.values, given)
            changed = {key: part for key, part in values.items() if part is not self.values[key]}
            return self.config.with_settings(changed)
        except ConfigurationError:
            return None


@dataclass
class _Evidence:
    """The comparisons of the shortcut with a full composition, for points with the same other overrides.

    The rows of a table with empty cells have many patterns, which share their evidence.
    """

    has_differed: bool = False
    compared: defaultdict[tuple[str, type], set[str]] = field(
        default_factory=lambda: defaultdict(set)
    )

    def covers(self, given: Values) -> bool:
        """Return whether each value, or `N_COMPARED` others of its key and type, has been compared."""
        for key, value in given.items():
            compared = self._compared_with(key, value)
            if len(compared) < N_COMPARED and repr(value) not in compared:
                return False
        return True

    def add(self, given: Values) -> None:
        """Record the values of a point that was composed in full."""
        for key, value in given.items():
            self._compared_with(key, value).add(repr(value))

    def _compared_with(self, key: str, value: Any) -> set[str]:
        return self.compared[key, float if type(value) is int else type(value)]


class SimilarPoints:
    """Composes the points of one experiment."""

    def __init__(self, config_name: str, common: Sequence[str]) -> None:
        """`common` contains the overrides that all points share."""
        self.config_name = config_name
        self._common = set(common)
        self._patterns: dict[tuple[Words, Words], _Pattern] = {}
        self._evidence: defaultdict[Words, _Evidence] = defaultdict(_Evidence)

    def config_of(
        self, overrides: Sequence[str], row: Mapping[str, Any] | None = None
    ) -> ExperimentConfig:
        """Return the configuration of a point.

        Args:
            overrides: The point's overrides.
            row: Values by dotted key, such as those of a design's row. They act as further overrides.

        Raises:
            ConfigurationError: The point is invalid.
        """
        row = row or {}
        words, given = self._split(overrides, row)
        pattern = self._patterns.get((words, tuple(given)))
        evidence = self._evidence[words]
        is_settable = pattern is not None and pattern.is_settable and not evidence.has_differed
        quick = pattern.with_values(given) if pattern and is_settable else None
        if quick is not None and evidence.covers(given):
            return quick
        overrides = [*overrides, *itertools.starmap(Given, row.items())]
        values = load_values(self.config_name, overrides)[0]
        config = experiment_config(values)
        if pattern is None:
            written = unresolved(self.config_name, overrides).values
            is_settable = not any(
                why_composed(values, key) or decides_the_process(key, written, SECTIONS)
                for key in given
            )
        elif is_settable:
            # JSON distinguishes 1 from 1.0, as run keys do.
            is_same = quick is not None and quick.model_dump_json() == config.model_dump_json()
            evidence.has_differed = not is_same
        self._patterns[words, tuple(given)] = _Pattern(values, config, is_settable)
        if is_settable:
            evidence.add(given)
        return config

    def _split(self, overrides: Sequence[str], row: Mapping[str, Any]) -> tuple[Words, Values]:
        """Return the overrides that the shortcut cannot set, and the values that it can."""
        words = []
        given: Values = {}
        for word in overrides:
            key_and_number = None if word in self._common else _number_in(word)
            if key_and_number is None:
                words.append(word)
            else:
                given[key_and_number[0]] = key_and_number[1]
        for key, value in row.items():
            if _is_plain(key, value):
                given[key] = value
            else:
                words.append(Given(key, value))
        return tuple(words), given


def _is_plain(key: str, value: Any) -> bool:
    """Return whether a value is a number, or a parameter that the model gets as it is.

    Other strings name files or options, and a dictionary is merged with its default.
    """
    if type(value) in (int, float):
        return True
    return key.startswith("parameters.") and type(value) in (str, bool, list)


@lru_cache(maxsize=4096, typed=True)
def _number_in(override: str) -> tuple[str, int | float] | None:
    """Return the key and the value of an override that sets a number.

    >>> _number_in("parameters.rate=1e-3"), _number_in("+n=2"), _number_in("rule=first")
    (('parameters.rate', 0.001), ('n', 2), None)
    """
    if isinstance(override, Given):
        return (override.key, override.value) if type(override.value) in (int, float) else None
    if not (match := NUMBER.fullmatch(override)):
        return None
    key, digits, fraction, exponent = match.groups()
    return key, float(digits) if fraction or exponent else int(digits)
