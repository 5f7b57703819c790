"""The model in Mesa's tools: agents are views on arrays, made only when asked for."""

from __future__ import annotations

import gc
import weakref
from collections.abc import Callable
from typing import Any

import mesa
import numpy as np
import pytest

from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel, NodeAgent
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.runs.simulate import simulate

MakeModel = Callable[..., NetworkModel]
LIVELY: dict[str, Any] = {
    "adversary": {"kind": "poisoner", "share": 0.25},
    "churn": {"crash_rate": 0.2},
    "response": {"blacklist_capacity": 3},
}


def test_steps_make_no_agents(make_model: MakeModel, monkeypatch: pytest.MonkeyPatch):
    def fail(*args: Any, **named: Any) -> None:
        raise AssertionError("an agent was made")

    monkeypatch.setattr(NodeAgent, "__init__", fail)
    model = make_model(**LIVELY)
    for _ in range(12):
        model.step()
    assert model.steps == 12


def test_each_model_has_one_agent_per_node_numbered_from_1(make_model: MakeModel):
    for model in (make_model(), make_model()):
        assert [agent.unique_id for agent in model.agents] == list(range(1, 9))
        assert [agent.node for agent in model.agents] == list(range(8))
        assert list(model.agents_by_type) == [NodeAgent]


def test_agents_show_the_state_of_their_node_after_each_step(make_model: MakeModel):
    model = make_model(**LIVELY)
    agents = list(model.agents)
    some_down = some_blocked = False
    for _ in range(12):
        model.step()
        state = model.state
        for node, agent in enumerate(agents):
            assert agent.is_honest is (not model.malicious[node])
            assert agent.is_up is bool(state.up[node])
            assert agent.reputation == state.reputation[node, 0] / state.reputation[node].sum()
            assert agent.threshold == state.nodes.threshold[node]
            assert agent.blacklist == tuple(n for n in state.blacklist[node] if n >= 0)
            some_down |= not agent.is_up
            some_blocked |= bool(agent.blacklist)
    assert some_down
    assert some_blocked


def test_agents_change_no_bit_of_the_run(make_model: MakeModel):
    model = make_model(**LIVELY)
    plain = SimulatedNetwork(model.config, seed=1)
    for _ in range(12):
        plain.step()
        model.agents.shuffle().get("reputation")
        model.random.random()
        model.rng.random()
        model.step()
        assert model.digests == plain.digests


def test_agent_sets_select_sort_aggregate_and_group(make_model: MakeModel):
    model = make_model(**LIVELY)
    for _ in range(8):
        model.step()
    malicious = model.agents.select(lambda agent: not agent.is_honest)
    assert {agent.node for agent in malicious} == set(np.flatnonzero(model.malicious).tolist())
    ranked = model.agents.sort("reputation", ascending=True).get("reputation")
    assert ranked == sorted(ranked)
    assert model.agents.agg("reputation", np.mean) == pytest.approx(np.mean(ranked))
    assert set(model.agents.groupby("is_up").groups) <= {True, False}


def test_data_collector_collects_from_agents_and_model(make_model: MakeModel):
    model = make_model(**LIVELY)
    collector = mesa.DataCollector(
        model_reporters={"pending": lambda m: int(m.entries["metrics"][0]["pending"])},
        agent_reporters={"reputation": "reputation", "held": lambda a: len(a.blacklist)},
    )
    for _ in range(5):
        model.step()
        collector.collect(model)
    last = collector.get_agent_vars_dataframe().xs(5, level="Step")
    assert last["reputation"].tolist() == [agent.reputation for agent in model.agents]
    assert last["held"].tolist() == [len(agent.blacklist) for agent in model.agents]
    assert len(collector.get_model_vars_dataframe()) == 5


@pytest.mark.parametrize("with_agents", [False, True])
def test_finished_model_is_freed(make_config: Callable[..., Any], with_agents: bool):
    model = NetworkModel(make_config())
    model.step()
    if with_agents:
        assert len(model.agents) == 8
    gone = weakref.ref(model), weakref.ref(model.state.nodes.recent)
    del model
    gc.collect()
    assert [reference() for reference in gone] == [None, None]


def test_simulated_runs_leave_no_network_in_memory(
    make_spec: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
):
    networks, steps = weakref.WeakSet(), []
    step = SimulatedNetwork.step

    def watched(self: SimulatedNetwork) -> None:
        networks.add(self)
        steps.append(self.state.step)
        step(self)

    monkeypatch.setattr(SimulatedNetwork, "step", watched)
    list(simulate(make_spec()))
    next(iter(simulate(make_spec())))  # left before its end
    gc.collect()
    assert len(steps) == 12 + 4
    assert not networks


def test_agents_have_neighbours_and_a_position(make_model: MakeModel):
    complete = list(make_model().agents)
    assert complete[3].neighbours == (0, 1, 2, 4, 5, 6, 7)
    assert complete[3].position is None
    ring = list(make_model(topology={"kind": "ring"}).agents)
    assert ring[0].neighbours == (1, 7)
    cells = list(make_model(topology={"kind": "lattice"}).agents)
    assert [agent.position for agent in cells[:4]] == [(0, 0), (0, 1), (0, 2), (1, 0)]


@pytest.mark.parametrize("kind", ["ledger", "push", "flood"])
def test_inbox_has_what_reached_the_node_in_the_last_step(make_model: MakeModel, kind: str):
    """A node votes on a proposal in the step in which it arrives."""
    model = make_model(dissemination={"kind": kind}, topology={"kind": "ring"}, **LIVELY)
    agents = list(model.agents)
    assert agents[0].inbox == ()
    arrived: set[tuple[int, int]] = set()
    kinds = set()
    for _ in range(12):
        model.step()
        inboxes = [(agent.node, message) for agent in agents for message in agent.inbox]
        new = {(node, m.proposal) for node, m in inboxes if m.kind == "proposal"}
        assert not new & arrived, "a proposal arrives once"
        arrived |= new
        kinds |= {message.kind for _, message in inboxes}
        votes = {(int(v["node"]), int(v["proposal"])) for v in model.entries["vote"]}
        assert votes & arrived <= new
    assert kinds == {"proposal", "decision"}


def test_agents_know_the_alarms_of_their_neighbours(make_model: MakeModel):
    model = make_model(topology={"kind": "ring"})
    agents = list(model.agents)
    assert agents[0].neighbour_alerts == {}
    total = 0
    for _ in range(12):
        model.step()
        flagged = np.bincount(model.entries["alert"]["node"], minlength=8)
        for agent in agents:
            assert agent.alarms == flagged[agent.node]
            expected = {n: int(flagged[n]) for n in agent.neighbours if flagged[n]}
            assert agent.neighbour_alerts == expected
        total += int(flagged.sum())
    assert total


def test_own_collector_has_the_start_and_each_step(make_model: MakeModel):
    model = make_model(**LIVELY)
    plain, alerts = SimulatedNetwork(model.config, seed=1), [0]
    for _ in range(8):
        model.step()
        plain.step()
        alerts.append(len(plain.entries["alert"]))
    assert model.datacollector.get_model_vars_dataframe()["alerts"].tolist() == alerts


@pytest.mark.parametrize(("replicates", "nodes_up"), [([0], 8), ([0, 1], [8, 8])])
def test_batch_run_works(make_config: Callable[..., Any], replicates: list[int], nodes_up: Any):
    parameters = {"config": [make_config()], "seed": [None], "replicates": [replicates]}
    (row,) = mesa.batch_run(NetworkModel, parameters, max_steps=5, display_progress=False)
    assert (row["Step"], row["nodes_up"]) == (5, nodes_up)


def test_collector_of_the_user_gets_no_further_rows(make_model: MakeModel):
    model = make_model()
    model.datacollector = mesa.DataCollector({"steps": "steps"})
    model.step()
    model.datacollector.collect(model)
    assert model.datacollector.model_vars == {"steps": [1]}


@pytest.mark.parametrize("method", ["step", "vote"])
def test_subclass_with_behaviour_is_told_of_the_real_agents(method: str):
    type("Quiet", (NodeAgent,), {"colour": lambda _: "red"})
    with pytest.warns(UserWarning, match=rf"never calls Mine\.{method}.*only a view.*AnomalyAgent"):
        type("Mine", (NodeAgent,), {method: lambda _: None})
