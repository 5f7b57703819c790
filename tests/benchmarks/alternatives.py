"""Reading a recording beside DuckDB alone: `python -m tests.benchmarks.alternatives`."""

from __future__ import annotations

import tempfile
from functools import cache, partial
from pathlib import Path
from typing import Any

import duckdb
from rich.console import Console

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.environment import workspace_folder
from quorumlab.flows.speed.benchmarks.measuring import Case
from quorumlab.flows.speed.benchmarks.running import benchmark
from quorumlab.flows.speed.benchmarks.samples import measure_here, seconds_of
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.traffic import make_traffic
from quorumlab.sim_core.built_in.engine.traffic.reading import read_again

FLOWS = (700_000, 78)
"""Rows and features of the recording that `recording` reads: a day of CIC-IDS2017."""


@cache
def _recording() -> tuple[Any, Path]:
    """Return a text with labelled flows, and its folder, which ends with this process."""
    folder = tempfile.TemporaryDirectory(prefix="quorumlab-")
    path, (rows, features) = Path(folder.name, "flows.csv"), FLOWS
    columns = ", ".join(f"round(random() * 1e{k % 7}, {k % 3}) AS f{k}" for k in range(features))
    label = "if(random() < 0.2, 'DoS', 'BENIGN') AS Label"
    duckdb.execute(f"COPY (SELECT {columns}, {label} FROM range({rows})) TO '{path}' (HEADER)")
    return folder, path


def prepare_recording() -> float:
    """Return the seconds until a recording is ready for replay."""
    config, _ = compose_experiment(["traffic=table", f"traffic.path={_recording()[1]}"])
    read_again()
    return seconds_of(make_traffic, config.model_part(), Streams(1, 0))


def read_recording() -> float:
    """Return the seconds that DuckDB alone takes to read the same file."""
    _, path = _recording()
    with duckdb.connect() as connection:
        query = f"CREATE TABLE flows AS SELECT * FROM read_csv('{path}')"
        return seconds_of(connection.execute, query)


CASES = (
    Case(
        "recording",
        "s",
        partial(measure_here, prepare_recording),
        Case("duckdb", "s", partial(measure_here, read_recording)),
    ),
)

if __name__ == "__main__":
    benchmark(CASES, workspace_folder(), Console())
