"""Traffic sources and their registry."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

from quorumlab.sim_core.built_in.engine.plugins import load
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.traffic.base import Traffic
from quorumlab.sim_core.built_in.engine.traffic.nab import nab_files, replay_nab
from quorumlab.sim_core.built_in.engine.traffic.nsl_kdd import nsl_kdd_files, replay_nsl_kdd
from quorumlab.sim_core.built_in.engine.traffic.side_by_side import SideBySide
from quorumlab.sim_core.built_in.engine.traffic.smtp import replay_smtp, smtp_files
from quorumlab.sim_core.built_in.engine.traffic.synthetic import Synthetic
from quorumlab.sim_core.built_in.engine.traffic.user_table import replay_table, table_files

TRAFFIC: dict[str, Callable[..., Traffic]] = {
    "synthetic": Synthetic,
    "gaussian": Synthetic,
    "nsl_kdd": replay_nsl_kdd,
    "smtp": replay_smtp,
    "nab": replay_nab,
    "table": replay_table,
}
DATA_FILES: dict[str, Callable[[Any], tuple[Path, ...]]] = {
    "nsl_kdd": nsl_kdd_files,
    "smtp": smtp_files,
    "nab": nab_files,
    "table": table_files,
}


def make_traffic(config: NetworkConfig, *streams: Streams) -> Traffic:
    """Return the configured traffic source for the replicates with these random streams.

    Raises:
        DataError: a data file is missing or damaged.
    """
    kind = config.traffic.kind
    make = TRAFFIC.get(kind) or load("traffic", kind).make
    if make is Synthetic or len(streams) == 1:
        return make(config, *streams)
    return SideBySide([make(config, own) for own in streams], config.simulation.nodes)


def data_files(config: NetworkConfig) -> tuple[Path, ...]:
    """Return the data files that a configuration reads (none for synthetic traffic).

    Raises:
        DataError: a file is missing, or no path is set.
    """
    kind = config.traffic.kind
    find = DATA_FILES.get(kind) if kind in TRAFFIC else load("traffic", kind).data_files
    return find(config.traffic) if find else ()
