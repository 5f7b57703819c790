"""Replay of the smtp set of ADBench (Han et al., NeurIPS 2022), from KDD Cup 1999."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import SmtpTraffic, TableColumns
from quorumlab.sim_core.built_in.engine.traffic.datasets import SMTP, find_files, require_published
from quorumlab.sim_core.built_in.engine.traffic.reading import read_rows
from quorumlab.sim_core.built_in.engine.traffic.replay import Replay, replay_rows
from quorumlab.sim_core.built_in.engine.traffic.rows import Rows

FEATURES = ("log_duration", "log_src_bytes", "log_dst_bytes")
"""Natural logarithms of duration (s), bytes sent and bytes received, each + 0.1."""
LOG_OFFSET = 0.1
SENT, RECEIVED = 1, 2


def replay_smtp(config: NetworkConfig, streams: Streams) -> Replay:
    """Return a replay of the data set, warmed up on a share of its benign rows.

    Raises:
        DataError: the file is missing, damaged or not the published one.
    """
    settings = config.traffic
    assert isinstance(settings, SmtpTraffic)
    (path,) = smtp_files(settings)
    return replay_rows(config, settings, streams, read_smtp(path))


def smtp_files(settings: SmtpTraffic) -> tuple[Path, ...]:
    """Return the path of the file.

    Raises:
        DataError: no folder is set, or the file is missing.
    """
    return find_files(SMTP, settings.path, [*SMTP.files])


def read_smtp(path: Path) -> Rows:
    """Return the labelled rows, with the bytes of a flow (both directions) from its features.

    Raises:
        DataError: the file is invalid. The message gives the row and column.
    """
    rows = read_rows(path, TableColumns(label="y", benign=("0",)), missing="refuse")
    require_published(path, next(iter(SMTP.files.values())))
    n_bytes = sum(np.exp(rows.values[k]) - LOG_OFFSET for k in (SENT, RECEIVED))
    return replace(
        rows,
        numeric=FEATURES,
        families=("attack",),
        bytes_transferred=np.rint(n_bytes).astype(np.int64),
    )
