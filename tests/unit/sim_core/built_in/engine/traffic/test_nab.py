"""Replay of the Numenta Anomaly Benchmark (NAB): published streams and windows, in order."""

from __future__ import annotations

import json
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.traffic import data_files, make_traffic
from quorumlab.sim_core.built_in.engine.traffic.datasets import STREAMS
from quorumlab.sim_core.errors import DataError
from tests.support.network.real_data import data_set

Make = Callable[..., Any]
PUBLISHED = {
    "ec2_network_in_257a54": (4_032, 1),
    "ec2_network_in_5abac7": (4_730, 2),
    "elb_request_count_8c0756": (4_032, 2),
    "iio_us-east-1_i-a2eb1cd9_NetworkIn": (1_243, 2),
    "ec2_request_latency_system_failure": (4_032, 3),
}
"""Rows and anomaly windows, from the description of the data."""
WINDOWS = "labels/combined_windows.json"
ALL = tuple(PUBLISHED)


@pytest.fixture(scope="module")
def folder() -> Path:
    return data_set("nab")


@pytest.fixture
def source(folder: Path, make_config: Callable[..., NetworkConfig]) -> Make:
    def make(*, nodes: int = 2, flows: int = 10, steps: int = 1, **settings: Any) -> Any:
        config = make_config(
            simulation={"nodes": nodes, "flows_per_node": flows, "steps": steps},
            traffic={"kind": "nab", "path": str(folder), **settings},
        )
        return make_traffic(config, Streams(1, 0))

    return make


def read(folder: Path, stream: str) -> tuple[pd.DataFrame, NDArray[Any]]:
    """Return a stream, and the number of the window that each row lies in, 0 in none."""
    table = pd.read_csv(folder / "data" / STREAMS[stream], parse_dates=["timestamp"])
    window = np.zeros(len(table), dtype=int)
    spans = json.loads((folder / WINDOWS).read_text())[STREAMS[stream]]
    for number, (start, end) in enumerate(spans, 1):
        window[table["timestamp"].between(start, end)] = number
    return table, window


@pytest.mark.parametrize("stream", PUBLISHED)
def test_flows_are_the_published_rows_after_the_probation(source: Make, folder: Path, stream: str):
    table, window = read(folder, stream)
    assert (len(table), window.max()) == PUBLISHED[stream]
    n_first = min(int(0.15 * len(table)), 750)
    n_steps = (len(table) - n_first) // 10
    traffic = source(files=[stream], steps=n_steps, lags=3)
    flows = [traffic.draw(t) for t in range(n_steps)]
    value = table["value"].to_numpy()
    z = (value - value[:n_first].mean()) / value[:n_first].std()
    shown = np.arange(n_first, n_first + 10 * n_steps)
    x = np.concatenate([f.x[1] for f in flows])
    for lag in range(3):
        np.testing.assert_allclose(x[:, lag], z[shown - lag], rtol=1e-4, atol=1e-5)
    y = np.concatenate([f.y[1] for f in flows])
    assert (y > 0).tolist() == (window[shown] > 0).tolist()
    np.testing.assert_allclose(traffic.warmup()[0, :, 0], z[2:n_first], rtol=1e-4, atol=1e-5)


def test_every_node_has_its_stream_and_its_pool(source: Make):
    traffic = source(files=ALL, nodes=12, flows=5)
    alone = [source(files=[stream], nodes=1, flows=5) for stream in ALL]
    flows, pools = traffic.draw(7), traffic.warmup()
    for node in range(12):
        own = alone[node % 5]
        assert flows.x[node].tobytes() == own.draw(7).x[0].tobytes()
        assert {*pools[node].ravel().tolist()} == {*own.warmup().ravel().tolist()}


def test_targets_are_the_windows(source: Make):
    traffic = source(files=ALL, nodes=5, flows=4)
    names = {f"{stream}_{k}" for stream, (_, n) in PUBLISHED.items() for k in range(n)}
    assert {target.name for target in traffic.targets} == names
    y = np.stack([traffic.draw(t).y for t in range(250)])
    for target in traffic.targets:
        node = ALL.index(target.name[: target.name.rindex("_")])
        steps = range(target.start, min(250, target.start + target.duration))
        assert (y[steps, node] > 0).any(axis=1).all()


def test_records_have_the_times_and_bytes_of_the_file(source: Make, folder: Path):
    stream = "ec2_network_in_5abac7"
    traffic = source(files=[stream])
    flows = traffic.draw(20)
    records = traffic.describe(20, flows, np.zeros(10, dtype=int), np.arange(10))
    rows = read(folder, stream)[0].iloc[int(0.15 * 4_730) + 200 :][:10]
    assert records.timestamp.tolist() == [t.timestamp() * 1_000 for t in rows["timestamp"]]
    assert records.bytes_transferred.tolist() == rows["value"].round().tolist()


# --- errors ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"files": ALL, "nodes": 5, "steps": 106}, r"iio.*\.csv, node 3: .*simulation\.steps"),
        ({"lags": 256, "files": [ALL[3]]}, r"iio.*\.csv: .*traffic.lags"),
    ],
)
def test_stream_that_is_too_short_is_named(source: Make, settings: dict[str, Any], message: str):
    with pytest.raises(DataError, match=message):
        source(**settings)


@pytest.fixture
def copy(folder: Path, tmp_path: Path) -> Path:
    """Return a copy of the streams and windows that may be changed."""
    for name in (*(f"data/{path}" for path in STREAMS.values()), WINDOWS):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(folder / name, tmp_path / name)
    return tmp_path


def test_files_in_the_run_key_are_the_streams_and_the_windows(
    copy: Path, make_config: Callable[..., NetworkConfig]
):
    found = data_files(make_config(traffic={"kind": "nab", "path": str(copy), "files": ALL[:2]}))
    assert found == (*(copy / "data" / STREAMS[s] for s in ALL[:2]), copy / WINDOWS)


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("251643.0", "n/a", r"row 2, column value"),
        ("2014-04-10 00:09:00", "10 April", r"row 3, column timestamp"),
        ("251643.0", "251644.0", r"SHA-256"),
    ],
)
def test_damaged_stream_is_named(source: Make, copy: Path, old: str, new: str, message: str):
    path = copy / "data" / STREAMS[ALL[0]]
    path.write_text(path.read_text().replace(old, new, 1))
    with pytest.raises(DataError, match=rf"257a54\.csv.*{message}"):
        source(path=str(copy))


def test_windows_of_the_whole_benchmark_are_accepted_and_changed_ones_refused(
    source: Make, copy: Path
):
    path = copy / WINDOWS
    whole = json.dumps({"realTweets/other.csv": [], **json.loads(path.read_text())}, indent=4)
    path.write_text(whole)
    assert source(path=str(copy)).draw(0).x.tobytes() == source().draw(0).x.tobytes()
    for content in (whole.replace("2014-04-14 23:59", "2014-04-14 23:54"), "{"):
        path.write_text(content)
        with pytest.raises(DataError, match=r"combined_windows\.json"):
            source(path=str(copy))
