"""Which nodes lie, so that runs with other shares, nodes and replicates can be compared."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel
from quorumlab.sim_core.built_in.engine.adversaries import choose_malicious
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig


def malicious(n_nodes: int, replicate: int = 0, **settings: float) -> set[int]:
    """Return the nodes that lie."""
    adversary = {"kind": "flipper", **settings}
    config = NetworkConfig.model_validate(
        {"simulation": {"nodes": n_nodes}, "adversary": adversary}
    )
    return set(np.flatnonzero(choose_malicious(config, Streams(7, replicate))).tolist())


@given(n_nodes=st.integers(1, 150), shares=st.tuples(st.floats(0, 1), st.floats(0, 1)))
def test_larger_share_of_liars_contains_the_smaller_one(n_nodes: int, shares: tuple[float, float]):
    fewer, more = (malicious(n_nodes, share=share) for share in sorted(shares))
    assert fewer <= more
    assert len(more) == round(max(shares) * n_nodes)


def test_another_node_replaces_one_liar_at_most():
    for n_nodes in range(20, 90):
        ten_of_more = malicious(n_nodes + 1, share=10 / (n_nodes + 1))
        gone = malicious(n_nodes, share=10 / n_nodes) - ten_of_more
        assert len(gone) == (n_nodes in ten_of_more)


def test_replicates_have_different_liars():
    assert len({frozenset(malicious(40, replicate, share=0.25)) for replicate in range(5)}) == 5


def test_run_with_sleepers_is_the_honest_one_until_one_turns(
    make_model: Callable[..., NetworkModel],
):
    groups = {
        "signature": {"cooldown_steps": 1},
        "voting": {"mode": "competence", "competence": 0.95},
    }
    sleeper = {"kind": "sleeper", "share": 0.4, "wake_reputation": 0.7}
    honest, sleeping = make_model(**groups), make_model(**groups, adversary=sleeper)
    differed = False
    for _ in range(12):
        had_turned = bool(sleeping.state.awake.any())
        honest.step()
        sleeping.step()
        same = all(
            honest.entries[kind].tobytes() == sleeping.entries[kind].tobytes()
            for kind in ("alert", "proposal", "support", "vote", "decision")
        )
        assert same or had_turned
        differed |= not same
    assert differed, "a sleeper should have turned in this run"
