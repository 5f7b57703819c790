"""After a sweep of policies, `init` gives a form in which they can be chosen."""

import pytest

import quorumlab
from quorumlab.flows.deployed.model_form import model_form
from quorumlab.flows.deployed.study_form import study_form
from quorumlab.sim_core.errors import ConfigurationError
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, write

MODEL = """
import enum

class Rule(enum.Enum):
    a = 1
    b = 2

class A:
    value = 1

class B:
    value = 2

def one(): return 1
def two(): return 2

def by_word(policy="c"): return {"x": {"a": 1, "b": 2}[policy]}
def by_keyword(**given): return {"x": {"a": 1, "b": 2}[given["policy"]]}
def by_enum(policy=Rule.a): return {"x": policy.value}
def by_class(policy=None): return {"x": policy.value if policy else 0}
def by_needed_class(policy): return {"x": policy.value}
def by_function(policy=one): return {"x": policy()}

class Town:
    def __init__(self): self.x = 0
    def step(self): pass
    def metrics(self): return {"x": self.x}

def low(town): town.x = 1
def high(town): town.x = 2
"""
QUICK = "executor=inline tracking=off validation=off output.plots=false experiment.replicates=1"
LATE = "simulation.steps=120 intervention.step=110"


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("QUORUMLAB_WORKSPACE", raising=False)
    monkeypatch.setenv("QUORUMLAB_OVERRIDES", QUICK)
    write({"m.py": MODEL})


@pytest.mark.nightly_except(
    "by_word-parameters.policy=a,b-policy-b", "by_class-classes.policy=A,B-policy-B"
)
@pytest.mark.usefixtures("prefect_here")
@pytest.mark.parametrize(
    ("model", "sweep", "field", "second"),
    [
        ("by_word", "parameters.policy=a,b", "policy", "b"),
        ("by_keyword", "parameters.policy=a,b", "policy", "b"),
        ("by_enum", "parameters.policy=a,b", "policy", "b"),
        ("by_class", "classes.policy=A,B", "policy", "B"),
        ("by_needed_class", "classes.policy=A,B", "policy", "B"),
        (
            "by_function",
            "classes.policy=pkgutil:resolve_name parameters.policy=m:one,m:two",
            "policy",
            "m:two",
        ),
        (
            "Town",
            f"{LATE} intervention.apply=m.py:low,m.py:high",
            "intervention_apply",
            "m.py:high",
        ),
        ("Town", f"{LATE} intervention.x=1,2", "intervention_x", 2),
    ],
)
def test_form_runs_the_chosen_policy(model, sweep, field, second):
    done = attempt("-m", "--model", f"m.py:{model}", *sweep.split(), "check_seed=false")
    assert done.code == 0, done.out + done.err
    assert call("init", "--model", f"m.py:{model}").code == 0
    form = model_form(model.lower())
    form(**{field: second}, name="chosen")
    assert quorumlab.load("chosen").runs["x"].tolist() == [2]
    lists = [each["default"] for each in study_form("example").parameters.properties.values()]
    assert lists[0][1] == second
    if isinstance(second, str):
        assert second in form.parameters.properties[field]["anyOf"][0]["enum"]
        with pytest.raises(ConfigurationError, match="a form cannot choose"):
            form.fn(**{field: "other"})


def test_policy_is_offered_even_if_the_sweep_cannot_become_the_study():
    attempt("-m", "--model", "m.py:by_enum", "parameters.policy=a,b", "design=none")
    call("init", "--model", "m.py:by_enum")
    assert model_form("by_enum").parameters.properties["policy"]["anyOf"][0]["enum"] == ["a", "b"]
