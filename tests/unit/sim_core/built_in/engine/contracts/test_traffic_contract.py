"""What every traffic source does."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.plugins import built_in
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.built_in.engine.traffic import make_traffic
from quorumlab.sim_core.built_in.engine.traffic.base import (
    REFERENCE_FLOWS,
    STEP_MILLISECONDS,
    Flows,
    Traffic,
)
from quorumlab.sim_core.built_in.engine.traffic.datasets import DATASETS
from tests.support.network.cases import SMALL, small_config
from tests.support.network.real_data import data_set

N_NODES, N_FLOWS = 8, 10
WITH_ATTACKS: dict[str, dict[str, Any]] = {
    "synthetic": SMALL["traffic"],
    "smtp": {"attack_share": 0.1},
    "nab": {"files": ["iio_us-east-1_i-a2eb1cd9_NetworkIn"]},
    "gaussian": {"campaigns": [{"family": "ddos", "start": 2, "duration": 6}]},
}
"""Settings of sources that would have no attack in the few steps of these tests."""


@pytest.fixture(params=sorted(built_in("traffic")), scope="module")
def config(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> NetworkConfig:
    """Return a small network with a source of each kind, and the data that it reads."""
    kind = request.param
    settings: dict[str, Any] = {"kind": kind}
    if kind == "table":
        path = tmp_path_factory.mktemp("table") / "flows.csv"
        path.write_text(table_of_flows(), encoding="utf-8")
        columns = {"label": "label", "bytes_transferred": "bytes", "protocol": "protocol"}
        settings |= {"path": str(path), "columns": columns}
    if kind in DATASETS:
        settings["path"] = str(data_set(kind))
    return small_config(traffic=settings | WITH_ATTACKS.get(kind, {}))


def table_of_flows() -> str:
    """Return a table of flows, a fifth of them attacks."""
    lines = ["bytes,duration,protocol,label"]
    for row in range(1_000):
        label = "scan" if row % 5 == 2 else "normal"
        lines.append(
            f"{40 + row * 37 % 1_460},{row * 61 % 97 / 40},{('tcp', 'udp')[row % 2]},{label}"
        )
    return "\n".join(lines)


def source_of(
    config: NetworkConfig, *, nodes: int = N_NODES, seed: int = 1, replicate: int = 0
) -> Traffic:
    simulation = config.simulation.model_copy(update={"nodes": nodes})
    changed = config.model_copy(update={"simulation": simulation})
    return make_traffic(changed, Streams(seed, replicate))


def is_drawn(config: NetworkConfig) -> bool:
    """Return whether a source draws anything: streams of telemetry are played as they are."""
    return config.traffic.kind != "nab"


def test_shapes_and_types(config: NetworkConfig):
    """Arrays have the shapes and types of the protocol."""
    traffic = source_of(config)
    n_features = len(traffic.feature_names)
    assert len(set(traffic.feature_names)) == n_features > 0
    flows = traffic.draw(3)
    assert flows.x.shape == (N_NODES, N_FLOWS, n_features)
    assert flows.x.dtype == np.float32
    assert flows.y.shape == (N_NODES, N_FLOWS)
    assert flows.y.dtype == np.int16
    assert flows.origin.shape == (N_NODES, N_FLOWS)
    assert flows.origin.dtype == np.int32
    warmup = traffic.warmup()
    assert warmup.dtype == np.float32
    assert warmup.shape[0] in (1, N_NODES)
    assert warmup.shape[1] >= 8
    assert warmup.shape[2] == n_features
    references = traffic.references()
    assert references.dtype == np.float32
    assert references.shape == (len(traffic.targets), REFERENCE_FLOWS, n_features)


def test_all_features_are_finite_and_benign_ones_of_order_one(config: NetworkConfig):
    """Features are in standard deviations of benign traffic."""
    traffic = source_of(config)
    for x in (traffic.warmup(), traffic.references(), *(traffic.draw(t).x for t in range(12))):
        assert np.isfinite(x).all()
    together = traffic.warmup().reshape(-1, len(traffic.feature_names))
    assert np.abs(together.mean(axis=0)).max() < 1
    assert 0.1 < together.std(axis=0).mean() < 2


def test_labels_name_families_and_every_target_has_one(config: NetworkConfig):
    """There are attacks, and what should be noticed names them."""
    traffic = source_of(config)
    labels = {int(k) for t in range(12) for k in np.unique(traffic.draw(t).y)}
    assert labels > {0}
    assert max(labels) <= len(traffic.families)
    assert {target.family for target in traffic.targets} >= labels - {0}
    assert len({target.name for target in traffic.targets}) == len(traffic.targets)
    for target in traffic.targets:
        assert 1 <= target.family <= len(traffic.families)
        assert target.start >= 0
        assert target.duration is None or target.duration >= 1


def test_flows_of_a_step_depend_on_nothing_but_the_step(config: NetworkConfig):
    """In whatever order steps are asked for: runs are resumed anywhere."""
    first, second = source_of(config), source_of(config)
    forwards = [first.draw(t) for t in range(4)]
    backwards = [second.draw(t) for t in (3, 2, 1, 0)][::-1]
    for a, b in zip(forwards, backwards, strict=True):
        assert a.x.tobytes() == b.x.tobytes()
        assert a.y.tobytes() == b.y.tobytes()
        assert a.origin.tobytes() == b.origin.tobytes()
    assert len({flows.x.tobytes() for flows in forwards}) == 4
    assert first.warmup().tobytes() == second.warmup().tobytes()
    assert first.references().tobytes() == second.references().tobytes()


def test_adding_nodes_leaves_the_flows_of_the_others_alone(config: NetworkConfig):
    """A node sees the same in a larger network."""
    few, many = source_of(config), source_of(config, nodes=70)
    for step in range(6):
        a, b = few.draw(step), many.draw(step)
        assert a.x.tobytes() == b.x[:N_NODES].tobytes()
        assert a.y.tobytes() == b.y[:N_NODES].tobytes()
    assert few.references().tobytes() == many.references().tobytes()
    assert few.targets == many.targets


def test_seed_and_replicate_change_the_flows_and_zero_is_a_seed(config: NetworkConfig):
    """Each seed and replicate has flows of its own, where anything is drawn."""
    found = {
        source_of(config, seed=seed, replicate=replicate).draw(0).x.tobytes()
        for seed in (0, 1)
        for replicate in (0, 1)
    }
    assert len(found) == (4 if is_drawn(config) else 1)


def test_some_nodes_alone_see_what_they_see_among_all(config: NetworkConfig):
    """`draw(step, first, last, into=...)` gives views of the arrays that it was given."""
    nodes, step = 70, 4
    whole = source_of(config, nodes=nodes).draw(step)
    traffic = source_of(config, nodes=nodes)
    room = Flows.empty(64, N_FLOWS, len(traffic.feature_names))
    for first, last in ((64, 70), (0, 64), (3, 5)):
        part = traffic.draw(step, first, last, into=room)
        assert part.first == first
        assert np.shares_memory(part.x, room.x)
        for name in ("x", "y", "origin"):
            expected = getattr(whole, name)[first:last]
            assert getattr(part, name).tobytes() == expected.tobytes()
        some = np.arange(last - first)
        records = traffic.describe(step, part, some, some % N_FLOWS)
        among_all = traffic.describe(step, whole, some + first, some % N_FLOWS)
        for name, values in vars(records).items():
            assert values.tolist() == getattr(among_all, name).tolist()


def test_nodes_see_different_flows(config: NetworkConfig):
    """No two nodes see the same, where anything is drawn."""
    traffic = source_of(config, nodes=70)
    assert len({row.tobytes() for row in traffic.draw(0).x}) == (70 if is_drawn(config) else 1)


def test_records_are_in_range_and_a_flow_has_its_own(config: NetworkConfig):
    """Records have times of the step, one address per node, known protocols."""
    traffic, step = source_of(config), 5
    flows = traffic.draw(step)
    node, flow = (index.ravel() for index in np.indices((N_NODES, N_FLOWS)))
    records = traffic.describe(step, flows, node, flow)
    for values in vars(records).values():
        assert values.shape == node.shape
    assert records.timestamp.dtype == np.int64
    if config.traffic.kind != "nab":
        assert (records.timestamp >= step * STEP_MILLISECONDS).all()
        assert (records.timestamp < (step + 1) * STEP_MILLISECONDS).all()
    else:  # the file's own times, since 1970
        assert (np.diff(records.timestamp.reshape(N_NODES, N_FLOWS)) > 0).all()
    assert records.source_ip.dtype == records.destination_ip.dtype == np.uint32
    assert [len(set(records.destination_ip[node == i].tolist())) for i in range(N_NODES)] == (
        [1] * N_NODES
    )
    assert len(set(records.destination_ip.tolist())) == N_NODES
    assert records.bytes_transferred.dtype == np.int64
    assert (records.bytes_transferred >= 0).all()
    assert records.protocol.dtype == np.uint8
    assert set(records.protocol.tolist()) <= {1, 6, 17}
    some = np.array([17, 3, 42])
    part = traffic.describe(step, flows, node[some], flow[some])
    for name, values in vars(records).items():
        assert getattr(part, name).tolist() == values[some].tolist()


def test_no_flows_have_no_records(config: NetworkConfig):
    """Asked for nothing, `describe` gives arrays without an entry."""
    traffic = source_of(config)
    nobody = np.zeros(0, dtype=np.int64)
    records = traffic.describe(0, traffic.draw(0), nobody, nobody)
    assert all(values.shape == (0,) for values in vars(records).values())


def test_the_model_sees_the_flows_of_its_source(config: NetworkConfig):
    """Positives of a step's metrics are the source's attack flows."""
    network = SimulatedNetwork(config, seed=1)
    expected = source_of(config)
    for step in range(3):
        assert network.traffic.draw(step).x.tobytes() == expected.draw(step).x.tobytes()
        network.step()
        entry = network.entries["metrics"][0]
        assert entry["tp"] + entry["fn"] == (expected.draw(step).y > 0).sum()
