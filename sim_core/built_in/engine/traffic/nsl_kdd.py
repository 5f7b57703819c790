"""Replay of NSL-KDD (Tavallaee, Bagheri, Lu and Ghorbani, IEEE CISDA 2009).

The files have neither times nor addresses, and their rows are shuffled: order `time` is that of the file.
"""

from __future__ import annotations

from pathlib import Path

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import NslKddTraffic, TableColumns
from quorumlab.sim_core.built_in.engine.traffic.catalogue import known_names, read_catalogue
from quorumlab.sim_core.built_in.engine.traffic.datasets import (
    NSL_KDD,
    find_files,
    require_published,
)
from quorumlab.sim_core.built_in.engine.traffic.reading import read_rows
from quorumlab.sim_core.built_in.engine.traffic.replay import Replay, replay_rows
from quorumlab.sim_core.built_in.engine.traffic.rows import Rows

SYMBOLIC = ("protocol_type", "service", "flag")
COLUMNS = tuple(known_names(read_catalogue())[43])
NUMERIC = tuple(c for c in COLUMNS[:-2] if c not in SYMBOLIC)
ATTACKS = {
    "dos": "apache2 back land mailbomb neptune pod processtable smurf teardrop udpstorm worm",
    "probe": "ipsweep mscan nmap portsweep saint satan",
    "r2l": "ftp_write guess_passwd httptunnel imap multihop named phf sendmail snmpgetattack "
    "snmpguess spy warezclient warezmaster xlock xsnoop",
    "u2r": "buffer_overflow loadmodule perl ps rootkit sqlattack xterm",
}
FAMILY_OF = {attack: family for family, names in ATTACKS.items() for attack in names.split()}


def replay_nsl_kdd(config: NetworkConfig, streams: Streams) -> Replay:
    """Return a replay of one file, warmed up on benign rows of the same or the other file.

    Raises:
        DataError: a file is missing, damaged or has the wrong columns.
    """
    settings = config.traffic
    assert isinstance(settings, NslKddTraffic)
    path, warmup_path = nsl_kdd_files(settings)
    rows = read_nsl_kdd(path, settings.split_column)
    warmup = None if warmup_path == path else read_nsl_kdd(warmup_path, settings.split_column)
    return replay_rows(config, settings, streams, rows, warmup)


def nsl_kdd_files(settings: NslKddTraffic) -> tuple[Path, Path]:
    """Return the paths of the replayed file and of the warm-up file.

    Raises:
        DataError: no folder is set, or a file is missing.
    """
    names = settings.file, settings.warmup_file
    path, warmup_path = find_files(NSL_KDD, settings.path, names)
    return path, warmup_path


def read_nsl_kdd(path: Path, split_column: str = "service") -> Rows:
    """Return a file's rows. `split_column` assigns them to nodes with `split=column`.

    Raises:
        DataError: the file is invalid. The message gives the row and column.
    """
    columns = TableColumns(
        label="label",
        benign=("normal",),
        numeric=NUMERIC,
        symbolic=SYMBOLIC,
        ignore=("difficulty",),
        node=split_column,
        bytes_transferred="src_bytes",
        protocol="protocol_type",
    )
    rows = read_rows(path, columns, families=FAMILY_OF, missing="refuse")
    require_published(path, NSL_KDD.files[path.name])
    return rows
