"""The replay of recorded flows: warm-up pool, splits over nodes, orders and attack shares."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from numpy.typing import NDArray
from scipy import stats

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.traffic import make_traffic
from quorumlab.sim_core.built_in.engine.traffic.base import Flows
from quorumlab.sim_core.errors import DataError
from tests.support.network.real_data import data_file

MakeConfig = Callable[..., NetworkConfig]
Make = Callable[..., Any]
HEADER = "time,size,speed,service,host,label"
N_ROWS = 600
SERVICES = ("http", "dns", "smtp", "ssh")


def lines() -> list[str]:
    """Return rows whose `size` is their number; every third is an attack, of two families.

    They are written backwards: the first one in time comes last.
    """
    found = []
    for row in range(N_ROWS):
        label = "normal" if row % 3 else ("flood", "scan")[row // 3 % 2]
        speed = (row * 37 % 101) / 10
        found.append(f"{row},{row},{speed},{SERVICES[row % 4]},h{row * 7 % 10},{label}")
    return found[::-1]


@pytest.fixture
def table(tmp_path: Path) -> Path:
    path = tmp_path / "flows.csv"
    path.write_text("\n".join([HEADER, *lines()]) + "\n", encoding="utf-8")
    return path


@pytest.fixture
def source(table: Path, make_config: MakeConfig) -> Make:
    """Return a function from settings to a source that replays the small table."""

    def make(
        *, nodes: int = 6, flows: int = 10, steps: int = 1, seed: int = 1, **settings: Any
    ) -> Any:
        columns = {
            "label": "label",
            "numeric": ["size", "speed"],
            "symbolic": ["service"],
            "node": "host",
            "time": "time",
        }
        config = make_config(
            simulation={"nodes": nodes, "flows_per_node": flows, "steps": steps},
            traffic={"kind": "table", "path": str(table), "columns": columns, **settings},
        )
        return make_traffic(config, Streams(seed, 0))

    return make


def sizes(traffic: Any, flows: Flows) -> NDArray[Any]:
    """Return the `size` of each flow, which is the number of its row in time."""
    return N_ROWS + 1 - traffic.recording.number[flows.origin]


def played(traffic: Any, steps: int) -> NDArray[Any]:
    """Return the numbers of the rows that each node sees `[n_nodes, n]`."""
    return np.concatenate([sizes(traffic, traffic.draw(t)) for t in range(steps)], axis=1)


def rows_by_node(traffic: Any) -> list[NDArray[Any]]:
    """Return the rows that each node plays in order of time, all of them."""
    groups = traffic._plan.groups
    return np.split(groups.rows, groups.start[1:])


def label_counts(traffic: Any, steps: int) -> NDArray[Any]:
    """Return how many flows of each label each node sees `[n_nodes, n_labels]`."""
    y = np.concatenate([traffic.draw(t).y for t in range(steps)], axis=1)
    return np.stack([(y == k).sum(axis=1) for k in range(len(traffic.families) + 1)], axis=1)


# --- the warm-up pool and features -----------------------------------------------------------


@pytest.mark.parametrize("order", ["random", "time"])
@pytest.mark.parametrize("split", ["iid", "dirichlet", "column", "time"])
def test_pool_rows_are_benign_and_never_replayed(source: Make, split: str, order: str):
    traffic = source(split=split, order=order, flows=4, steps=1, split_alpha=5.0)
    pool = set((N_ROWS + 1 - traffic.recording.pool_number).tolist())
    assert len(pool) == N_ROWS * 2 // 3 // 2
    assert all(row % 3 for row in pool), "attacks in the pool"
    seen = set(played(traffic, 400 if order == "random" else 1).ravel().tolist())
    assert not seen & pool
    if order == "time":
        assert max(pool) == 299, "the first benign rows in time"
    elif split != "dirichlet":
        assert seen | pool == set(range(N_ROWS)), "rows that no node ever sees"


@pytest.mark.parametrize("transform", ["none", "log1p"])
def test_features_are_scaled_by_the_pool(source: Make, transform: str):
    traffic = source(transform=transform, symbolic="one_hot")
    services = [f"service={name}" for name in sorted(SERVICES)]
    assert list(traffic.feature_names) == ["size", "speed", *services]
    flows = traffic.draw(0)
    rows, pool = sizes(traffic, flows), N_ROWS + 1 - traffic.recording.pool_number
    number = np.arange(N_ROWS)
    size = np.log1p(number) if transform == "log1p" else number
    for column, values in ((0, size), (5, number % 4 == 3)):
        expected = (values[rows] - values[pool].mean()) / values[pool].std()
        np.testing.assert_allclose(flows.x[..., column], expected, rtol=1e-4, atol=1e-5)
    assert traffic.families == ("flood", "scan")
    assert flows.y.tolist() == np.where(rows % 3, 0, rows // 3 % 2 + 1).tolist()


def test_symbols_that_the_pool_lacks_are_zero_in_all_columns(tmp_path: Path, source: Make):
    warmup = tmp_path / "benign.csv"
    benign = [line for line in lines() if line.endswith("normal") and "ssh" not in line]
    warmup.write_text("\n".join([HEADER, *benign]), encoding="utf-8")
    traffic = source(symbolic="one_hot", warmup_path=str(warmup))
    assert traffic.warmup().shape == (1, len(benign), 5)
    flows = traffic.draw(0)
    is_ssh = sizes(traffic, flows) % 4 == 3
    lowest = traffic.warmup().reshape(-1, 5).min(axis=0)[2:]
    assert is_ssh.any()
    assert (flows.x[is_ssh][:, 2:] == lowest).all()


# --- splits over nodes -----------------------------------------------------------------------


def test_nodes_see_equal_shares_of_labels_when_iid(source: Make):
    counts = label_counts(source(nodes=40, flows=500), 4)
    assert stats.chi2_contingency(counts).pvalue > 1e-4


def test_mixtures_have_the_moments_of_the_dirichlet_distribution(source: Make):
    alpha, nodes = 0.5, 2_000
    traffic = source(nodes=nodes, flows=200, split="dirichlet", split_alpha=alpha)
    share = label_counts(traffic, 1) / 200
    # Variance of a share of Dirichlet(alpha x 3), plus that of 200 draws from it.
    expected = (1 / 3) * (2 / 3) / (3 * alpha + 1)
    expected += (1 / 3 * 2 / 3 - expected) / 200
    assert share.mean(axis=0) == pytest.approx(np.full(3, 1 / 3), abs=4 * math.sqrt(0.09 / nodes))
    assert share.var(axis=0) == pytest.approx(np.full(3, expected), rel=0.1)


@pytest.mark.parametrize("nodes", [4, 10, 23])
def test_rows_of_one_id_belong_to_one_node(source: Make, nodes: int):
    traffic = source(split="column", nodes=nodes)
    for node, rows in enumerate(played(traffic, 60)):
        hosts = {row * 7 % 10 for row in rows.tolist()}
        expected = {h for h in range(10) if h % nodes == node} if nodes < 10 else {node % 10}
        assert hosts == expected


@pytest.mark.parametrize("nodes", [1, 7])
def test_split_by_time_gives_nodes_consecutive_pieces(source: Make, nodes: int):
    rows = played(source(split="time", nodes=nodes), 300)
    assert all(a.max() < b.min() for a, b in pairwise(rows))
    counts = [len(set(r.tolist())) for r in rows]
    assert sum(counts) == 400
    assert max(counts) - min(counts) <= 1


@pytest.mark.parametrize("share", [0.0, 0.05, 1.0])
@pytest.mark.parametrize("split", ["iid", "dirichlet", "time"])
def test_every_node_has_the_attack_share(source: Make, split: str, share: float):
    traffic = source(split=split, attack_share=share, flows=1_000, split_alpha=0.2)
    counts = label_counts(traffic, 2)
    sd = math.sqrt(share * (1 - share) / 2_000)
    assert 1 - counts[:, 0] / 2_000 == pytest.approx(np.full(6, share), abs=4.5 * sd + 1e-12)
    assert [t.name for t in traffic.targets] == (["flood", "scan"] if share else [])


@pytest.mark.parametrize("order", ["random", "time"])
@pytest.mark.parametrize("split", ["iid", "dirichlet", "column", "time"])
def test_some_nodes_drawn_alone_see_the_same_flows(source: Make, split: str, order: str):
    settings: dict[str, Any] = {"split": split, "order": order, "nodes": 8, "flows": 2}
    whole, part = source(**settings).draw(1), source(**settings)
    for first, last in ((6, 8), (0, 3), (3, 6)):
        flows = part.draw(1, first, last)
        assert flows.x.tobytes() == whole.x[first:last].tobytes()
        assert flows.origin.tobytes() == whole.origin[first:last].tobytes()


def test_random_rows_are_drawn_evenly_and_independently(source: Make):
    traffic = source(attack_share=0.5, flows=500)
    counts = Counter(played(traffic, 100).ravel().tolist())
    for is_attack in (True, False):
        drawn = [n for row, n in counts.items() if (row % 3 == 0) == is_attack]
        assert len(drawn) == 200
        assert stats.chisquare(drawn).pvalue > 1e-4
    x = traffic.draw(0).origin.astype(float)
    assert abs(np.corrcoef(x[:, :-1].ravel(), x[:, 1:].ravel())[0, 1]) < 4 / math.sqrt(x.size)
    assert abs(np.corrcoef(x[0], x[1])[0, 1]) < 4 / math.sqrt(500)


# --- order of time ---------------------------------------------------------------------------


@pytest.mark.parametrize("split", ["iid", "dirichlet", "column", "time"])
def test_order_of_time_plays_each_row_once(source: Make, split: str):
    traffic = source(order="time", split=split, nodes=4, flows=1, split_alpha=2.0)
    groups = rows_by_node(traffic)
    assert len(groups) == (1 if split == "iid" else 4)
    assert sorted(np.concatenate(groups).tolist()) == list(range(400))
    assert all((np.diff(rows) > 0).all() for rows in groups)
    for step in range(3):
        expected = [groups[node % len(groups)][step] for node in range(4)]
        assert traffic.draw(step).origin[:, 0].tolist() == expected


@pytest.mark.parametrize(("share", "n_benign", "n_attacks"), [(0.1, 200, 22), (0.8, 50, 200)])
def test_surplus_of_a_class_is_left_out(source: Make, share: float, n_benign: int, n_attacks: int):
    traffic = source(order="time", attack_share=share, flows=22, steps=10)
    (rows,) = rows_by_node(traffic)
    label = traffic.recording.label[rows]
    assert ((label == 0).sum(), (label > 0).sum()) == (n_benign, n_attacks)
    assert (np.diff(rows) > 0).all()


def test_targets_last_from_their_first_to_their_last_row(source: Make):
    traffic = source(order="time", split="time", nodes=2, flows=10, steps=20)
    y = np.stack([traffic.draw(t).y for t in range(20)])
    recording = traffic.recording
    for target, references in zip(traffic.targets, traffic.references(), strict=True):
        steps = np.flatnonzero((y == target.family).any(axis=(1, 2)))
        assert (target.start, target.start + target.duration - 1) == (steps[0], steps[-1])
        own = recording.values[recording.label == target.family].tolist()
        assert all(row in own for row in references.tolist())


# --- errors ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"order": "time", "steps": 41}, r"node 0: .*simulation\.steps=41"),
        ({"split": "time", "nodes": 500}, r"node 0: .*traffic\.split"),
        ({"split": "time", "nodes": 200, "attack_share": 0.1}, r"node \d+: none of"),
        ({"warmup_share": 1.0, "attack_share": 0.5}, r"traffic\.warmup_share"),
    ],
)
def test_too_few_rows_are_an_error(source: Make, settings: dict[str, Any], message: str):
    with pytest.raises(DataError, match=rf"flows\.csv.*{message}"):
        source(**settings)


def test_value_that_cannot_be_scaled_is_an_error(source: Make, table: Path):
    text = table.read_text("utf-8").replace("\n597,597,", "\n597,1e300,")
    table.write_text(text, "utf-8")
    with pytest.raises(DataError, match=r"flows\.csv, row 4, column size"):
        source(order="time", transform="none")


def test_logarithms_keep_the_sign(source: Make, table: Path):
    text = table.read_text("utf-8").replace("\n597,597,", "\n597,-597,")
    table.write_text(text, "utf-8")
    values = source(order="time", transform="log1p").recording.values[:, 0]
    others = source(order="time", transform="none").recording.values[:, 0]
    assert values.argmin() == others.argmin()


def test_smtp_has_the_published_rows(make_config: MakeConfig):
    path = data_file("adbench/34_smtp.npz")
    traffic: Any = make_traffic(
        make_config(traffic={"kind": "smtp", "path": str(path.parent)}), Streams(1, 0)
    )
    with np.load(path, allow_pickle=False) as file:
        x, y = file["X"], file["y"]
    recording = traffic.recording
    rows, pool = recording.number - 1, recording.pool_number - 1
    assert sorted([*rows, *pool]) == list(range(95_156))
    assert (recording.label > 0).sum() == y.sum() == 30
    assert recording.label.tolist() == (y[rows] > 0).tolist()
    expected = (x[rows] - x[pool].mean(axis=0)) / x[pool].std(axis=0)
    np.testing.assert_allclose(recording.values, expected, rtol=1e-4, atol=1e-4)
    n_bytes = np.exp(x[rows, 1]) + np.exp(x[rows, 2]) - 0.2
    np.testing.assert_allclose(recording.bytes_transferred, n_bytes, atol=0.51)
