"""Select a table's feature columns, excluding row numbers, times and identifiers."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.arrays import Doubles
from quorumlab.sim_core.built_in.engine.settings.traffic import TableColumns
from quorumlab.sim_core.built_in.engine.traffic.tables import Table
from quorumlab.sim_core.errors import DataError

REASONS = {
    "row number or identifier": r"(unnamed\d+)?|index(level\d+)?|(flow|conn|session|row|record|pkseq)?id|uid",
    "another label": r"labels?|(is)?attack|attackcat(egory)?|(sub)?category|class|target|detailedlabel|difficulty",
    "time": r"ts|time(stamp)?|date(time)?",
    "address or port": (
        r"port|(ipv[46]|l4)?(src|dst|source|dest|destination)(ip|ipaddr|ipaddress|addr|address|mac|port|pt)"
        r"|(s|d|ds)(addr|mac|port)|id(orig|resp)[hp]"
    ),
}
"""Name patterns of excluded columns, by reason. Names are lowercased and stripped of punctuation."""
NOT_NUMERIC = "not numeric"
TIME_HINT = re.compile("time|date|start|end|seen")
EPOCH = 6.3e8, 4.1e9
"""Plausible range of Unix times: the years 1990 to 2099."""
MIN_ROWS, SAMPLE_ROWS = 10, 10_000
MIN_EXPECTED_REPEATS = 30
"""Distinct whole numbers are identifiers if random ones would repeat at least this often."""


def choose_features(
    table: Table, columns: TableColumns
) -> tuple[dict[str, Doubles], dict[str, str]]:
    """Return the feature columns, and the reason for excluding each other column without a role.

    Raises:
        DataError: a requested column has no numbers.
    """
    if columns.numeric is not None:
        requested = {name: table.numbers(name) for name in columns.numeric}
        for name, values in requested.items():
            if np.isnan(values).all():
                raise DataError(f"{table.path}, column {name}: it has no numbers")
        return requested, {}
    roles = {columns.label, columns.node, columns.time, *columns.symbolic}
    features, left_out = dict[str, Doubles](), dict[str, str]()
    for name in table.names:
        if name in roles:
            continue
        reason = _named_reason(table, columns, name)
        if reason is None:
            values = table.numbers(name)
            reason = None if name == columns.bytes_transferred else _reason(name, values)
            if reason is None:
                features[name] = values
                continue
        left_out[name] = reason
    return features, left_out


def describe_left_out(left_out: Mapping[str, str]) -> list[str]:
    """Return each reason with its columns.

    >>> describe_left_out({"ts": "time", "": "row number", "date": "time"})
    ['time: ts, date', 'row number: (no name)']
    """
    names: dict[str, list[str]] = {}
    for name, reason in left_out.items():
        names.setdefault(reason, []).append(name or "(no name)")
    return [f"{reason}: {', '.join(group)}" for reason, group in names.items()]


def _key(name: str) -> str:
    return re.sub(r"[\W_]", "", name.lower()) or name


def _named_reason(table: Table, columns: TableColumns, name: str) -> str | None:
    """Return the reason to exclude a column based on its name and type, or None."""
    if name in columns.ignore:
        return "traffic.columns.ignore"
    if name == columns.bytes_transferred:
        return None
    for reason, pattern in REASONS.items():
        if re.fullmatch(pattern, _key(name)):
            return reason
    return None if table.is_numeric(name) else NOT_NUMERIC


def _reason(name: str, values: Doubles) -> str | None:
    """Return the reason to exclude a column based on its values, or None."""
    key = _key(name)
    if np.isnan(values.sum()):
        is_present = ~np.isnan(values)
        if 2 * is_present.sum() < values.size:
            return "mostly empty"
        values = values[is_present]
    if values.size < MIN_ROWS:
        return None
    if _is_time(values, has_hint=TIME_HINT.search(key) is not None):
        return "time"
    return "row number or identifier" if _is_identifier(values) else None


def _is_time(values: NDArray[np.float64], *, has_hint: bool) -> bool:
    """Return whether values look like Unix times. Without a hint in the name, they must be sorted.

    >>> times = np.array([1.5e9, 1.6e9, 1.4e9])
    >>> _is_time(times, has_hint=False), _is_time(np.sort(times) * 1000, has_hint=False)
    (False, True)
    """
    low, high = values.min(), values.max()
    units = (1, 1e3, 1e6, 1e9)
    if low == high or not any(EPOCH[0] * u <= low and high <= EPOCH[1] * u for u in units):
        return False
    steps = np.diff(values)
    return has_hint or bool((steps >= 0).all() or (steps <= 0).all())


def _is_identifier(values: NDArray[np.float64]) -> bool:
    """Return whether integers are evenly spaced, or unique although random ones would repeat.

    >>> count = np.arange(1000)
    >>> _is_identifier(count * 5.0), _is_identifier(count * 7 % 1000.0), _is_identifier(count**2.0)
    (True, True, False)
    """
    n_rows, span = values.size, values.max() - values.min() + 1
    if (
        span < n_rows
        or np.any(values % 1)
        or np.unique(values[:SAMPLE_ROWS]).size < min(n_rows, SAMPLE_ROWS)
    ):
        return False
    steps: NDArray[Any] = np.diff(values)
    if (steps == steps[0]).all():
        return True
    expected_repeats = float(n_rows * (n_rows - 1) / 2 / span)
    return expected_repeats > MIN_EXPECTED_REPEATS and np.unique(values).size == n_rows
