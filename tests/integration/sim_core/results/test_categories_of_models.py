"""The strings and enums of a model reach the answer and the tables as shares and counts."""

import json
import runpy
from collections import Counter
from pathlib import Path

import pytest

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import ran, shared_project

PLAIN = """
import enum, os, random

End = enum.IntEnum("End", "LOST DRAWN WON")

def debate(tolerance=0.1, rule="mean", seed=0):
    state = "fragments" if tolerance < 0.2 else "=two camps" if tolerance < 0.4 else "consensus"
    end = End.WON if tolerance > 0.2 else End.LOST
    others = {"log": f"run-{tolerance}-{seed}.txt", "version": "v1", "rule used": rule}
    return {"state": state, "end": end, "rounds": seed % 7, **others}

def verdict(n=0):
    return ["open", "guilty", os.urandom(8).hex()][n]

def allele(fitness=0.5, seed=0):
    return {"fate": "fixed" if random.Random(seed).random() < fitness else "lost"}

class Person:
    health = "well"

class Crowd:
    day = 0

    def __init__(self, n_parties=2, seed=0):
        self.people = [Person() for _ in range(60)]
        for number, person in enumerate(self.people):
            person.party = f"party{number % n_parties}"

    def step(self):
        self.day += 1

class Ward:
    def __init__(self, risk=0.0, seed=0):
        self.risk, self.rng, self.day = risk, random.Random(seed), 0
        self.people = [Person() for _ in range(10)]

    def step(self):
        self.day += 1
        for person in self.people:
            if self.day > 6 and self.rng.random() < self.risk:
                person.health = "ill"
"""
VILLAGE = """
import enum, mesa

Role = enum.IntEnum("Role", "UNAWARE TELLING BORED")

class Village(mesa.Model):
    def __init__(self, rng=None):
        super().__init__(rng=rng)
        mesa.Agent.create_agents(self, 30).set("role", Role.UNAWARE)
        self.datacollector = mesa.DataCollector(agent_reporters={"role": "role"})

    def step(self):
        for agent in self.agents:
            if agent.role < Role.BORED and self.random.random() < 0.2:
                agent.role = Role(agent.role + 1)
        self.datacollector.collect(self)
"""
WARD = ("--model", "m.py:Ward", "collect.attributes=[day,people.health]", "simulation.steps=12")


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": PLAIN, "village.py": VILLAGE}):
        yield


def answer_of(name):
    return call("compare", name, columns=200).out


def outcomes_of(name):
    call("compare", name, "--json", f"../{name}.json")
    return json.loads(Path(f"../{name}.json").read_text())["outcomes"]


def test_categories_are_columns_and_their_shares_are_outcomes():
    sweep = ("parameters.tolerance=0.1,0.3,0.5", "parameters.rule=mean,median")
    done = ran("-m", "--model", "m.py:debate", *sweep, "experiment.replicates=3", name="debate")
    assert done.warnings == []
    assert (
        "that end with state=consensus rises with tolerance (from 0 at tolerance 0.1 "
        in answer_of("debate")
    )
    shares = {"state=fragments", "state==two camps", "state=consensus", "end=LOST"}
    assert set(outcomes_of("debate")) == {"rounds", *shares}
    runs = quorumlab.load("debate").runs
    assert list(runs)[-6:] == ["error", "metrics.state", "end.name", "log", "version", "rule used"]
    assert set(zip(runs["end"], runs["end.name"], strict=True)) == {(1, "LOST"), (3, "WON")}
    named = quorumlab.load("debate", metrics=["state=consensus", "end==3", "state=chaos"])
    assert named.runs["state=consensus"].tolist() == (runs["parameters.tolerance"] > 0.4).tolist()
    assert named.runs["end==3"].tolist() == (runs["parameters.tolerance"] > 0.2).tolist()
    assert any("No run has ended with state=chaos" in each for each in named.warnings)


def test_a_model_may_report_nothing_but_a_category():
    done = ran("-m", "--model", "m.py:verdict", "parameters.n=0,1,2", name="verdict")
    assert "result=open" in answer_of("verdict")
    assert call("replay", done.keys[0]).code == 0
    assert "the replay is different" in call("replay", done.keys[-1]).out


def test_a_sweep_of_a_category_alone_gets_a_direction_and_no_warning():
    sweep = ("parameters.fitness=0,0.5,1", "experiment.replicates=6", "output.tables=true")
    done = ran("-m", "--model", "m.py:allele", *sweep, name="allele")
    assert done.warnings == []
    assert "fate=lost falls with fitness" in " ".join(done.said.split())


def test_a_category_that_the_seed_does_not_decide_gets_a_warning():
    done = ran("--model", "m.py:verdict", "parameters.n=2", name="chance")
    assert any("Two runs with the same seed differ in result" in each for each in done.warnings)


def test_a_state_counts_zero_before_it_appears_and_in_runs_without_it():
    done = ran("-m", *WARD, "parameters.risk=0,0.5", "checkpoint.every=5", name="ward")
    assert done.warnings == []
    results = quorumlab.load("ward", metrics=["sum(people.health.ill)", "min(people.health.ill)"])
    ward = runpy.run_path("m.py")["Ward"]
    for run in results.runs.to_dict("records"):
        model = ward(run["parameters.risk"], run["model_seed"])
        by_hand = []
        for _ in range(12):
            model.step()
            by_hand.append(Counter(person.health for person in model.people)["ill"])
        steps = results.steps[results.steps["run_id"] == run["run_id"]]
        assert steps["people.health.ill"].tolist() == by_hand
        assert run["people.health.ill"] == by_hand[-1]
        assert (run["sum(people.health.ill)"], run["min(people.health.ill)"]) == (sum(by_hand), 0)
    assert results.runs["people.health.ill"].max() > 0


def test_states_of_an_enum_are_outcomes_in_place_of_their_codes():
    ran("--model", "village.py:Village", "simulation.steps=30", name="village")
    answer = answer_of("village")
    assert "the peak of role.TELLING" in answer
    assert "role.mean" not in answer


CROWD = ("--model", "m.py:Crowd", "simulation.steps=2", "collect.attributes=[day,people.party]")


def test_states_are_counted_whichever_point_is_tried_first():
    ran("-m", *CROWD, "parameters.n_parties=20,2", name="parties")
    means = quorumlab.load("parties").means.set_index("n_parties")
    assert means["people.party.party1"].to_dict() == {20: 3, 2: 30}


def test_no_run_has_counts_if_one_has_too_many_states():
    ran("-m", *CROWD, "parameters.n_parties=2,30", "+outcomes.size=people.party.count", name="many")
    results = quorumlab.load("many")
    assert not [name for name in (*results.runs, *results.steps) if "party1" in name]
    with pytest.raises(quorumlab.UserError, match="too many different values") as refusal:
        quorumlab.load("many", metrics=["max(people.party.party1)"])
    advised = "people.party.count[party=VALUE]"
    assert advised in str(refusal.value)
    name = advised.replace("VALUE", "party1")
    means = quorumlab.load("many", metrics=[name]).means.set_index("n_parties")
    assert means[name].to_dict() == {2: 30, 30: 2}
