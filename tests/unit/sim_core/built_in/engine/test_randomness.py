"""Random numbers depend on seed, replicate, purpose, node and step, and on nothing else."""

from __future__ import annotations

from collections.abc import Callable
from itertools import product
from typing import Any, get_args

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from scipy import stats

from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel
from quorumlab.sim_core.built_in.engine.adversaries import ADVERSARIES
from quorumlab.sim_core.built_in.engine.random_streams import BLOCK_NODES, Purpose, Streams


def test_every_seed_replicate_purpose_and_block_has_its_own_numbers():
    found = [
        Streams(root, replicate).generator(purpose, block=block).bytes(32)
        for root, replicate, purpose, block in product(
            (0, 1, 2, 11), (0, 1, 2, 11), get_args(Purpose), (0, 1, 2)
        )
    ]
    assert len(set(found)) == len(found)


def test_streams_of_two_blocks_do_not_overlap():
    streams = Streams(0, 0)
    words = [
        streams.generator("traffic", block=step).bit_generator.random_raw(2_000)
        for step in range(4)
    ]
    assert np.unique(words).size == 4 * 2_000


@given(
    n_nodes=st.integers(1, 3 * BLOCK_NODES),
    more=st.integers(1, 2 * BLOCK_NODES),
    step=st.integers(0, 10**6),
)
def test_adding_nodes_keeps_the_numbers_of_the_others(n_nodes: int, more: int, step: int):
    streams = Streams(5, 2)
    few, many = (streams.uniforms("churn", n, 3, step=step) for n in (n_nodes, n_nodes + more))
    assert few.tobytes() == many[:n_nodes].tobytes()


def test_uniforms_are_uniform():
    u = Streams(3, 1).uniforms("churn", 5_000, 20)
    assert 0 <= u.min() < 1e-3
    assert 1 - 1e-3 < u.max() < 1
    assert stats.kstest(u.ravel(), "uniform").pvalue > 0.001


@pytest.mark.parametrize("kind", [kind for kind in ADVERSARIES if kind != "none"])
def test_liars_change_no_bit_of_the_traffic(make_model: Callable[..., NetworkModel], kind: str):
    runs, traffic = set(), set()
    for share in (0.0, 0.25, 1.0):
        model = make_model(adversary={"kind": kind, "share": share})
        draw, seen = model.traffic.draw, []

        def watched(*args: Any, draw: Any = draw, seen: list[bytes] = seen, **named: Any) -> Any:
            flows = draw(*args, **named)
            seen.append(flows.x.tobytes() + flows.y.tobytes())
            return flows

        model.traffic.draw = watched
        digests = []
        for _ in range(12):
            model.step()
            digests += model.digests
        runs.add(tuple(digests))
        traffic.add(tuple(seen))
    assert (len(runs), len(traffic)) == (3, 1)
