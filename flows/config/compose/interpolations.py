"""Measure the resolved size of interpolations before OmegaConf resolves them.

A few lines that each refer several times to the previous line can resolve to gigabytes. OmegaConf
has no size limit, so the size is computed from the references alone, without building any value.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.text.messages import shortened
from quorumlab.sim_core.text.yaml_limits import MAX_DEPTH, Extent

REFERENCE = re.compile(r"\$\{\s*(?:oc\.[\w.]+\s*:\s*['\"]?)?(\.*)([\w.\[\]-]+)\s*['\"]?\s*[,}]")
"""Matches `${a.b}`, `${..b}`, or the key that is passed to a resolver such as `oc.select`."""
Key = tuple[str, ...]


def refuse_large_interpolations(values: Mapping[str, Any]) -> None:
    """Check that a configuration stays within the YAML limits once interpolations are resolved.

    Raises:
        ConfigurationError: the configuration would exceed a limit.
    """
    measure = _Measure(values)
    total = Extent()
    for key in values:
        try:
            total.add(measure.extent((str(key),)))
        except ValueError as error:
            place = ".".join(measure.pending[-1]) if measure.pending else str(key)
            raise ConfigurationError(f"{error}", key=shortened(place)) from None


class _Measure:
    """Computes resolved sizes. Each key is visited once, however many references it has."""

    def __init__(self, values: Mapping[str, Any]) -> None:
        self.pending: list[Key] = []
        self._parts: dict[Key, list[Key]] = {}
        self._extents: dict[Key, Extent] = {}
        self._record((), values)

    def _record(self, key: Key, value: Any) -> None:
        self._extents[key] = Extent(characters=len(value) if isinstance(value, str) else 0)
        if isinstance(value, str):
            self._parts[key] = [_target(key, *reference) for reference in REFERENCE.findall(value)]
        elif isinstance(value, Mapping | list):
            children = list(value.items() if isinstance(value, Mapping) else enumerate(value))
            self._parts[key] = [(*key, str(name)) for name, _ in children]
            for name, part in children:
                self._record((*key, str(name)), part)

    def extent(self, key: Key) -> Extent:
        if key not in self._extents or key in self.pending:  # OmegaConf reports both mistakes
            return Extent()
        self.pending.append(key)
        if len(self.pending) > 2 * MAX_DEPTH:
            raise ValueError("too long a chain of interpolations. Refer to the value directly")
        for part in self._parts.pop(key, ()):
            self._extents[key].add(self.extent(part))
        self.pending.pop()
        return self._extents[key]


def _target(key: Key, dots: str, path: str) -> Key:
    """Given a reference that occurs in the value of `key`, return the key that it refers to.

    >>> _target(("a", "b", "c"), "..", "d[0]"), _target(("a", "b"), "", "d.e")
    (('a', 'd', '0'), ('d', 'e'))
    """
    return (*(key[: -len(dots)] if dots else ()), *re.findall(r"[\w-]+", path))
