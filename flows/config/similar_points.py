"""Compose the points of a large sweep quickly, by changing numbers in an already composed point.

Composing a point in full takes 2 ms: Hydra's values are copied, checked and completed by the model.
But the points of a sweep mostly differ in a few numbers. Overrides that are equal apart from their
numbers have the same *pattern*. `SimilarPoints` takes the last fully composed point of a pattern
and replaces only its numbers. A design creates its points in the same way.

A number can have side effects. For example, AgentPy's `parameters.steps` also sets the length of a
run. To detect such effects, the first `N_COMPARED` values of each key are composed in full, and
compared with the quick result. If the two ever differ, all points of that pattern are composed in
full.

In a grid of 100 x 100 numbers, 31 points are composed in full.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

from quorumlab.flows.config.derived_values import why_composed
from quorumlab.flows.config.given import Given
from quorumlab.flows.config.hydra_config import unresolved
from quorumlab.flows.config.values import load_values
from quorumlab.flows.config.variables import OF_THE_PROCESS, decides_the_process
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_registry import experiment_config
from quorumlab.sim_core.runs.derived import with_values
from quorumlab.sim_core.schema import ModelSettings

N_COMPARED = 16
NUMBER = re.compile(r"\+*([\w.]+)=(-?(?:0|[1-9][0-9]*)(\.[0-9]+)?(e[-+]?[0-9]+)?)", re.ASCII)
SECTIONS = {*OF_THE_PROCESS, *ExperimentConfig.model_fields.keys() - ModelSettings.model_fields}
"""The sections in which only Hydra can update a value that depends on a swept number."""
Numbers = dict[str, int | float]


@dataclass
class _Pattern:
    """What is known about points that differ only in their numbers."""

    values: dict[str, Any]
    """The last point that was composed in full, before validation."""
    config: ExperimentConfig
    """The last point that was composed in full, after validation."""
    is_settable: bool
    compared: defaultdict[str, set[int | float]] = field(default_factory=lambda: defaultdict(set))

    def is_proven(self, numbers: Numbers) -> bool:
        """Return whether the shortcut has been verified for these numbers.

        For each key, either this value or at least `N_COMPARED` other values must have been
        compared with a full composition.
        """
        return all(
            value in self.compared[key] or len(self.compared[key]) >= N_COMPARED
            for key, value in numbers.items()
        )

    def with_numbers(self, numbers: Numbers) -> ExperimentConfig | None:
        """Return the point with these numbers, or None if that point is invalid.

        The caller then composes the invalid point in full, which raises the error that explains the
        problem.
        """
        try:
            values = with_values(self.values, numbers)
            changed = {key: part for key, part in values.items() if part is not self.values[key]}
            return self.config.with_settings(changed)
        except ConfigurationError:
            return None


class SimilarPoints:
    """Composes the points of one experiment."""

    def __init__(self, config_name: str, common: Sequence[str]) -> None:
        """`common` contains the overrides that all points share."""
        self._config_name = config_name
        self._common = set(common)
        self._patterns: dict[tuple[str, ...], _Pattern] = {}

    def config_of(self, overrides: Sequence[str]) -> ExperimentConfig:
        """Return the configuration of a point.

        Raises:
            ConfigurationError: The point is invalid.
        """
        words, numbers = self._split(overrides)
        pattern = self._patterns.get(words)
        quick = None
        if pattern is not None and pattern.is_settable:
            quick = pattern.with_numbers(numbers)
            if quick is not None and pattern.is_proven(numbers):
                return quick
        values = load_values(self._config_name, overrides)[0]
        config = experiment_config(values)
        if pattern is None:
            written = unresolved(self._config_name, overrides).values
            needs_hydra = any(
                why_composed(values, key) or decides_the_process(key, written, SECTIONS)
                for key in numbers
            )
            pattern = _Pattern(values, config, is_settable=not needs_hydra)
            self._patterns[words] = pattern
        elif pattern.is_settable:
            # JSON distinguishes 1 from 1.0, as run keys do.
            is_same = quick is not None and quick.model_dump_json() == config.model_dump_json()
            pattern.is_settable = is_same
            pattern.values = values
            pattern.config = config
        for key, value in numbers.items():
            pattern.compared[key].add(value)
        return config

    def _split(self, overrides: Sequence[str]) -> tuple[tuple[str, ...], Numbers]:
        """Split a point's overrides into their pattern and their numbers."""
        words = []
        numbers: Numbers = {}
        for word in overrides:
            key_and_number = None if word in self._common else _number_in(word)
            if key_and_number is None:
                words.append(word)
            else:
                words.append(key_and_number[0])
                numbers[key_and_number[0]] = key_and_number[1]
        return tuple(words), numbers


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
