"""What a model reports, in the form in which every database returns it unchanged, and its digests."""

from __future__ import annotations

import hashlib
import math
from collections.abc import Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.messages import shown
from quorumlab.sim_core.run_row import INFINITE
from quorumlab.sim_core.simulation import STEP_METRIC, Metrics, Model, Progress

Series = dict[str, NDArray[np.float64]]
"""The values `[n_steps]` of each metric of a run, with NaN where it has none."""
MAX_NAME_BYTES = 2_000
"""PostgreSQL cannot index longer names."""


def storable_name(name: str) -> str:
    """Return a name with the characters spelled out that are not text to a database.

    Raises:
        ModelFailed: it is too long.
    """
    encoded = name.replace("\0", r"\x00").encode(errors="backslashreplace")
    if len(encoded) > MAX_NAME_BYTES:
        raise ModelFailed(
            f"metric {shown(name)}: the name is longer than {MAX_NAME_BYTES:,} bytes. Shorten it"
        )
    return encoded.decode()


def storable_results(progress: Progress) -> tuple[Metrics, Mapping[str, Any]]:
    """Return results and details as JSON can hold them. `RunRow.metrics` restores infinities.

    >>> storable_results(Progress({"wait": math.inf, "share": math.nan}))
    ({'wait': None, 'share': None}, {'infinite': {'wait': 1}})
    """
    results: Metrics = {}
    infinite = {}
    for given, value in progress.results.items():
        name = storable_name(given)
        results[name] = value if value is not None and math.isfinite(value) else None
        if value is not None and math.isinf(value):
            infinite[name] = 1 if value > 0 else -1
    return results, {**progress.details, INFINITE: infinite} if infinite else progress.details


def storable_series(progress: Progress, n_steps: int | None) -> Series:
    """Return the series by sorted names, with one zero and one NaN: SQLite keeps no other.

    Raises:
        ModelFailed: a series does not have `n_steps` values. None allows any number.
    """
    series: Series = {}
    for name, given in progress.metrics.items():
        values = np.asarray(given, dtype=np.float64).reshape(-1)
        if n_steps is not None:
            if len(values) not in (1, n_steps):
                raise ModelFailed(
                    f"metric {shown(name)} has {len(values):,} values for {n_steps:,} steps. "
                    "Return one value for each step"
                )
            values = np.broadcast_to(values, n_steps)
        series[storable_name(name)] = np.where(np.isnan(values), np.nan, values) + 0.0
    return dict(sorted(series.items()))


def hashed_name(name: str) -> bytes:
    """Return a name as its records are hashed: a name of over 64 bytes by its SHA-256."""
    encoded = name.encode()
    fits = len(encoded) <= STEP_METRIC.record["name"].itemsize
    return encoded if fits else hashlib.sha256(encoded).hexdigest().encode()


def series_digests(model: Model, series: Series, first: int, last: int) -> list[bytes]:
    """Return the digests of steps `first` to `last - 1`. That of a single step covers all values."""
    lengths = np.array([len(values) for values in series.values()], dtype=int)
    n_rows = max(last - first, lengths.max(initial=0))
    entries = np.zeros((n_rows, len(series)), dtype=STEP_METRIC.record)
    entries["step"] = first + np.arange(n_rows)[:, None]
    entries["name"] = [hashed_name(name) for name in series]
    for column, values in enumerate(series.values()):
        entries["value"][: len(values), column] = values
    steps = [entries[np.arange(n_rows)[:, None] < lengths]] if last - first == 1 else list(entries)
    return [model.digest(STEP_METRIC.name, len(step), step.tobytes()) for step in steps]
