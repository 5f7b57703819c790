"""Checks of the model's arguments. Each returns the value, or says what is allowed."""

from __future__ import annotations

import math
from numbers import Real
from typing import Any

from .agents import AnomalyAgent


def _is_number(value: object) -> bool:
    return isinstance(value, Real) and not isinstance(value, bool) and math.isfinite(value)


def whole(name: str, value: Any, least: int = 1) -> int:
    """Return a whole number. A slider or a sweep may give it as 5.0."""
    if not _is_number(value) or value != int(value) or value < least:
        raise ValueError(f"{name} must be a whole number of at least {least}, not {value!r}")
    return int(value)


def share(name: str, value: Any) -> float:
    """Return a number from 0 to 1."""
    if not _is_number(value) or not 0 <= value <= 1:
        raise ValueError(f"{name} must be a share from 0 to 1, not {value!r}")
    return float(value)


def positive(name: str, value: Any) -> float:
    """Return a number above 0."""
    if not _is_number(value) or value <= 0:
        raise ValueError(f"{name} must be a number above 0, not {value!r}")
    return float(value)


def one_of(name: str, value: str, *choices: str) -> str:
    """Return one of some words."""
    if value not in choices:
        raise ValueError(f"{name} must be {' or '.join(map(repr, choices))}, not {value!r}")
    return value


def node_class(name: str, value: object) -> type[AnomalyAgent]:
    """Return `AnomalyAgent` or a subclass."""
    if not (isinstance(value, type) and issubclass(value, AnomalyAgent)):
        raise TypeError(
            f"{name} must be a subclass of AnomalyAgent, not {value!r}. Pass the class itself"
        )
    return value
