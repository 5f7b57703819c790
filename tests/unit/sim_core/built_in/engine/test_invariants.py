"""What holds in every run, whatever rule, adversary, dissemination and topology it has."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.consensus import Outcome
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from tests.support.network.choices import all_choices, spec_of

PROTOCOL = ("consensus", "adversary", "dissemination", "topology")


@pytest.mark.parametrize("choice", [c for c in all_choices() if c.startswith(PROTOCOL)])
def test_invariants_hold_for_every_choice_of_the_protocol(choice: str, tmp_path: Path):
    config = spec_of(choice, tmp_path).config
    network = SimulatedNetwork(config, seed=3)
    steps: list[dict[str, Any]] = []
    confirmed = {-1}  # an empty place of a blacklist
    for _ in range(config.simulation.steps):
        up = network.state.up.copy()
        network.step()
        steps.append(dict(network.entries))
        decisions = network.entries["decision"]
        confirmed |= set(decisions["proposal"][decisions["outcome"] == Outcome.CONFIRMED].tolist())
        assert set(network.state.blacklist.ravel().tolist()) <= confirmed
        assert up[network.entries["vote"]["node"]].all()
        (row,) = network.entries["metrics"]
        n_flows = config.simulation.flows_per_node * up.sum()
        assert row["tp"] + row["fp"] + row["tn"] + row["fn"] == n_flows
    rows = {kind: np.concatenate([entries[kind] for entries in steps]) for kind in steps[0]}
    check_decisions(rows, config.consensus.vote_deadline, config.simulation.steps)
    sent, delivered, lost = (
        rows["metrics"][f"messages_{name}"].cumsum() for name in ("sent", "delivered", "lost")
    )
    assert (sent == delivered + lost + rows["metrics"]["messages_in_flight"]).all()


def check_decisions(rows: dict[str, Any], deadline: int, n_steps: int) -> None:
    """One vote per node and proposal; one decision by the deadline, which counts the votes."""
    proposals, votes, decisions = rows["proposal"], rows["vote"], rows["decision"]
    assert len(set(votes[["proposal", "node"]].tolist())) == len(votes)
    assert len(set(decisions["proposal"].tolist())) == len(decisions)
    overdue = proposals["proposal"][proposals["step"] + deadline < n_steps]
    assert set(overdue.tolist()) <= set(decisions["proposal"].tolist())
    for decision in decisions:
        (published,) = proposals["step"][proposals["proposal"] == decision["proposal"]]
        assert published <= decision["step"] <= published + deadline
        ballots = votes["ballot"][votes["proposal"] == decision["proposal"]]
        counted = [int(decision[name]) for name in ("accept", "reject", "abstain")]
        assert np.bincount(ballots, minlength=4).tolist() == [0, *counted]
        assert len(ballots) <= decision["registered"]
