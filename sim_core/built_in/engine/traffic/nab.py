"""Replay of telemetry of the Numenta Anomaly Benchmark (Ahmad et al., Neurocomputing 2017).

Each node replays one stream in time order, one flow per row. The features are the value and the
`lags - 1` previous values, standardised on the probationary period. That period fits the detector
and is not replayed (numenta/NAB scoring: the first 15 % of the rows, at most 750).
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np

from quorumlab.sim_core.built_in.engine.arrays import Doubles, Ints
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import NabTraffic
from quorumlab.sim_core.built_in.engine.traffic.base import TCP, Target
from quorumlab.sim_core.built_in.engine.traffic.datasets import (
    LABELS,
    NAB,
    STREAMS,
    find_files,
    known_labels,
    require_published,
)
from quorumlab.sim_core.built_in.engine.traffic.replay import Reference, Replay
from quorumlab.sim_core.built_in.engine.traffic.scaling import MIN_POOL, Recording
from quorumlab.sim_core.built_in.engine.traffic.split import InOrder, RowGroups
from quorumlab.sim_core.built_in.engine.traffic.tables import open_table
from quorumlab.sim_core.errors import DataError

MAX_PROBATION = 750
FIRST_ROW = 2
"""Line of the first row of a stream, below the header."""
BYTES = ("ec2_network_in_257a54", "ec2_network_in_5abac7", "iio_us-east-1_i-a2eb1cd9_NetworkIn")
"""Streams whose values are bytes."""
FAMILY = "anomaly"


@dataclass(frozen=True)
class Stream:
    """One NAB time series."""

    path: Path
    timestamp: Ints
    """Milliseconds since 1970 `[n_rows]`."""
    value: Doubles
    window: Ints
    """Index of each row's anomaly window, or -1 `[n_rows]`."""


def replay_nab(config: NetworkConfig, streams: Streams) -> Replay:
    """Return a replay of the streams, assigned to nodes round-robin.

    Raises:
        DataError: a file is missing or damaged, or a stream is too short for the steps.
    """
    settings, size = config.traffic, config.simulation
    assert isinstance(settings, NabTraffic)
    *paths, windows = nab_files(settings)
    played = [read_stream(path, windows) for path in paths[: size.nodes]]
    parts = [record_stream(stream, settings) for stream in played]
    ends = np.cumsum([len(part.label) for part in parts])
    groups = RowGroups.of(np.split(np.arange(ends[-1]), ends[:-1]))
    plan = InOrder(groups, size, paths)
    references = [
        reference
        for stream, part, start in zip(played, parts, groups.start, strict=True)
        for reference in _windows(stream, part, int(start), size.flows_per_node)
    ]
    recording = _joined(parts)
    return Replay(config, streams, recording, plan, references=references)


def nab_files(settings: NabTraffic) -> tuple[Path, ...]:
    """Return the paths of the streams, followed by the label file.

    Raises:
        DataError: no folder is set, or a file is missing.
    """
    names = [f"data/{STREAMS[name]}" for name in settings.files]
    return find_files(NAB, settings.path, [*names, LABELS])


def probation_rows(n_rows: int, share: float) -> int:
    """Return the length of the probationary period.

    >>> probation_rows(4_032, 0.15), probation_rows(10_000, 0.15)
    (604, 750)
    """
    return min(int(share * n_rows), MAX_PROBATION)


def read_stream(path: Path, windows: Path) -> Stream:
    """Return a stream with its windows.

    Raises:
        DataError: the file is invalid. The message gives the row and column.
    """
    with open_table(path, {}) as table:
        moment, is_date = table.times("timestamp")
        value = table.numbers("value")
    for name, column in {"timestamp": moment, "value": value}.items():
        if not is_date or np.isnan(column).any():
            row = int(np.isnan(column).argmax()) + FIRST_ROW
            raise DataError(
                f"{path}, row {row}, column {name}: expected a date and a number. The file may be damaged"
            )
    timestamp = moment.astype(np.int64)
    key = "/".join(path.parts[-2:])
    require_published(path, NAB.files[f"data/{key}"])
    window = np.full(len(value), -1, dtype=np.int64)
    for number, (start, end) in enumerate(_read_windows(windows, key)):
        window[(timestamp >= start) & (timestamp <= end)] = number
    return Stream(path, timestamp, value, window)


def record_stream(stream: Stream, settings: NabTraffic) -> Recording:
    """Return a stream ready for replay.

    Raises:
        DataError: its probationary period is too short for the lags, or constant.
    """
    n_rows, lags = len(stream.value), settings.lags
    n_first = probation_rows(n_rows, settings.warmup_share)
    location, scale = stream.value[:n_first].mean(), stream.value[:n_first].std()
    number = np.arange(lags - 1, n_rows)
    pool = number[(number < n_first) & (stream.window[number] < 0)]
    if pool.size < MIN_POOL or scale == 0:
        raise DataError(
            f"{stream.path}: the first {n_first} rows are the warm-up, and "
            f"traffic.lags={lags} leaves {pool.size} of them. At least {MIN_POOL} are needed, not "
            "all equal. Lower traffic.lags or raise traffic.warmup_share"
        )
    rest = np.arange(n_first, n_rows)
    standard = ((stream.value - location) / scale).astype(np.float32)
    n_bytes = stream.value if stream.path.stem in BYTES else np.zeros(n_rows)
    return Recording(
        path=stream.path,
        feature_names=("value", *(f"value_{k}_before" for k in range(1, lags))),
        families=(FAMILY,),
        values=standard[rest[:, None] - np.arange(lags)],
        label=(stream.window[rest] >= 0).astype(np.int16),
        owner=None,
        timestamp=stream.timestamp[rest],
        bytes_transferred=np.rint(n_bytes[rest]).astype(np.int64),
        protocol=np.full(rest.size, TCP, dtype=np.uint8),
        number=rest + FIRST_ROW,
        pool=standard[pool[:, None] - np.arange(lags)][None],
        pool_number=pool + FIRST_ROW,
        left_out={},
    )


def _joined(parts: Sequence[Recording]) -> Recording:
    """Concatenate streams. Shorter warm-up pools are padded by repeating rows evenly."""
    n_pool = max(part.pool.shape[1] for part in parts)
    pools = [p.pool[:, np.arange(n_pool) * p.pool.shape[1] // n_pool] for p in parts]
    joined: dict[str, Any] = {
        name: np.concatenate([getattr(part, name) for part in parts])
        for name, value in vars(parts[0]).items()
        if isinstance(value, np.ndarray) and name != "pool"
    }
    return replace(parts[0], pool=np.concatenate(pools), **joined)


def _windows(stream: Stream, part: Recording, start: int, n_flows: int) -> list[Reference]:
    """Return the windows that are replayed as targets, with their rows (counted from `start`)."""
    window = stream.window[part.number - FIRST_ROW]
    references = []
    for k in np.unique(window[window >= 0]).tolist():
        rows = np.flatnonzero(window == k)
        first, last = int(rows[0]) // n_flows, int(rows[-1]) // n_flows
        target = Target(f"{stream.path.stem}_{k}", 1, first, last - first + 1)
        references.append((target, rows + start))
    return references


def _read_windows(path: Path, key: str) -> list[tuple[int, int]]:
    """Return start and end of each window of a stream, milliseconds since 1970.

    The file may also contain unsupported streams, as the original does.
    """
    import pandas as pd  # slow to import, and only NAB needs it

    try:
        content = known_labels(path.read_bytes())
        windows = json.loads(content)[key]
        dates = pd.to_datetime(np.ravel(windows), format="ISO8601", utc=True)
    except OSError as error:
        raise DataError(f"data file {path} cannot be read: {error.strerror}") from error
    except (ValueError, KeyError, TypeError) as error:
        raise DataError(
            f"{path} has no anomaly windows for {key} and may be damaged ({error})"
        ) from error
    require_published(path, NAB.files[LABELS], content)
    times = dates.as_unit("ms").astype("int64").to_numpy().reshape(-1, 2).tolist()
    return [(start, end) for start, end in times]
