"""`AnomalyModel` in the hands of a Mesa user."""

import inspect
import pickle  # noqa: TID251
import re
from collections import Counter
from pathlib import Path

import mesa
import numpy as np
import pytest

from quorumlab.mesa import AnomalyAgent, AnomalyModel

LIVELY = {"nodes": 9, "attack_start": 0, "intensity": 3, "node_share": 1, "rng": 1}


def stepped(model, steps=4):
    for _ in range(steps):
        model.step()
    return model


def run(**arguments):
    return stepped(AnomalyModel(**LIVELY | arguments))


def records(model):
    collector = model.datacollector
    frames = collector.get_model_vars_dataframe(), collector.get_agent_vars_dataframe()
    return [frame.to_csv() for frame in frames], collector.tables


def voting(answer):
    return type("Fixed", (AnomalyAgent,), {"vote": lambda *_: answer})


def test_each_method_of_a_subclass_is_called_in_the_order_of_the_phases():
    calls, phases = [], ["step", "observe", "detect", "learn", "propose", "vote", "respond", "move"]

    def watched(name):
        return lambda *arguments: calls.append(name) or getattr(AnomalyAgent, name)(*arguments)

    kind = type("Watched", (AnomalyAgent,), {name: watched(name) for name in phases})
    AnomalyModel(**LIVELY | {"nodes": 1, "flow_share": 1}, agent_class=kind).step()
    assert calls == phases


@pytest.mark.parametrize(
    ("answer", "outcome"),
    [(True, "confirmed"), (np.True_, "confirmed"), (False, "rejected"), (None, "expired")],
)
def test_votes_of_a_subclass_decide(answer, outcome):
    model = run(agent_class=voting(answer))
    assert set(model.datacollector.tables["decisions"]["outcome"]) == {outcome}
    assert {bool(agent.blacklist) for agent in model.agents} == {outcome == "confirmed"}


@pytest.mark.parametrize("answer", ["reject", 0.3, np.array([True, False])])
def test_any_other_vote_is_refused(answer):
    with pytest.raises(TypeError, match=r"Fixed voted .* None to abstain"):
        run(agent_class=voting(answer))


def test_second_vote_is_recorded_and_counted():
    class Twice(AnomalyAgent):
        def vote(self, proposal):
            self.cast(proposal, True)
            return True

    tables = run(agent_class=Twice).datacollector.tables
    votes = Counter(zip(tables["votes"]["proposal"], tables["votes"]["node"], strict=True))
    assert set(votes.values()) == {2}
    assert set(tables["decisions"]["accept"]) == {18}


@pytest.mark.parametrize(
    ("method", "returned"),
    [("observe", [[1.0]]), ("detect", [True]), ("detect", None), ("propose", "draft")],
)
def test_method_whose_work_would_be_ignored_is_refused(method, returned):
    with pytest.raises(TypeError, match=f"Odd.{method}.. must return nothing"):
        run(agent_class=type("Odd", (AnomalyAgent,), {method: lambda _: returned}))


def test_natural_overrides_mean_what_they_say():
    class Frozen(AnomalyAgent):
        def learn(self):
            pass

        def detect(self):
            super().detect()
            self.flagged = self.flagged.astype(int)

    without_rate = type("Slow", (AnomalyAgent,), {"learning_rate": 0})
    assert records(run(agent_class=Frozen)) == records(run(agent_class=without_rate))
    assert run(agent_class=type("Calm", (AnomalyAgent,), {"threshold": 1e9})).totals["tp"] == 0


def test_liars_may_be_a_class_of_the_user():
    liar = voting(False)
    model = run(nodes=10, liars=0.3, adversary=liar)
    kinds = Counter((type(agent), agent.is_honest) for agent in model.agents)
    assert kinds == {(liar, False): 3, (AnomalyAgent, True): 7}


def test_points_with_the_same_seed_see_the_same_traffic():
    other = run(liars=0.4, committee=3, walk_rate=0.5, activation="random")
    assert np.array_equal(run().agents.get("flows"), other.agents.get("flows"))
    assert not np.array_equal(run().agents.get("flows"), run(rng=2).agents.get("flows"))


@pytest.mark.parametrize("nodes", [9, 300])
def test_pickled_model_goes_on_like_the_original(nodes):
    arguments = {"dissemination": "flood", "walk_rate": 0.5, "activation": "random", "committee": 3}
    model = run(nodes=nodes, liars=0.3, **arguments)
    copy = pickle.loads(pickle.dumps(model))
    assert records(stepped(copy)) == records(stepped(model))


def test_batch_run_gives_what_a_run_by_hand_gives():
    class Seeded(AnomalyModel):  # the versions of batch_run pass seeds in different ways
        def __init__(self, liars, **_):
            super().__init__(liars=liars, **LIVELY)

    rows = mesa.batch_run(Seeded, {"liars": [0, 0.5]}, max_steps=4, display_progress=False)
    for liars in (0, 0.5):
        model, own = run(liars=liars), [row for row in rows if row["liars"] == liars]
        assert [row["reputation"] for row in own] == model.agents.get("reputation")
        assert own[0]["tp"] == sum((a.flagged & a.is_attack).sum() for a in model.agents)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        *[("nodes", value) for value in (0, 2.5, "9", None, True, np.inf)],
        *[("liars", value) for value in (10, -0.1, np.nan)],
        *[("agent_class", value) for value in ("Sceptic", mesa.Agent)],
        *[(name, "other") for name in ("adversary", "dissemination", "activation")],
        *[(name, 0) for name in ("committee", "features", "flows_per_node", "intensity")],
        *[(name, -1) for name in ("attack_start", "walk_rate", "node_share", "flow_share")],
    ],
)
def test_bad_argument_is_named_with_its_value(name, value):
    with pytest.raises((ValueError, TypeError), match=f"^{name} must be ") as raised:
        AnomalyModel(**{name: value})
    assert f"not {value!r}" in str(raised.value)


def test_numbers_may_come_from_numpy_or_a_slider():
    assert records(run(nodes=np.int64(9), committee=3.0)) == records(run(committee=3))


def test_agents_import_nothing_else_of_quorumlab():
    """So they are independent of the engine, and their folder is all that a version must cover."""
    for file in Path(inspect.getfile(AnomalyModel)).parent.glob("*.py"):
        assert not re.search(r"(from|import) (quorumlab|\.\.)", file.read_text()), file
