"""A key that a Counter lacks counts as 0: in each step, at the end, and in the runs that never had it."""

import numpy as np
import pytest

import quorumlab
from tests.support.commands.projects import ran, write

STEPS = 4
WARD = """
from collections import Counter, defaultdict

def deaths(onset, day):
    return ["flu"] * (day == onset) + ["age"] * (onset < day)

def tally(causes, factory):
    counts = defaultdict(factory)
    for cause in causes:
        counts[cause] += 1
    return counts

class Ward:
    def __init__(self, onset=2):
        self.onset, self.day = onset, 0

    def step(self):
        self.day += 1

class Nested(Ward):
    def metrics(self):
        return {"day": self.day, "dead": tally(deaths(self.onset, self.day), int)}

class Whole(Ward):
    def metrics(self):
        return Counter(deaths(self.onset, self.day))

class Regions(Ward):
    def metrics(self):
        counts = defaultdict(Counter)
        for cause in deaths(self.onset, self.day):
            counts["north"][cause] += 1
        return {"dead": counts}

class Plain(Ward):
    def metrics(self):
        return {"day": self.day, "dead": dict(Counter(deaths(self.onset, self.day)))}

def history(onset=2):
    return {"dead": [tally(deaths(onset, day), lambda: 0) for day in range(1, 5)]}

def means(onset=2, kind="int"):
    waits = tally(deaths(onset, 4), {"int": int, "float": float}[kind])
    for cause in waits:
        waits[cause] /= 1
    return {"onset": onset, "wait": waits}

def daily_means(onset=2):
    return {"onset": onset, "wait": [means(onset + day)["wait"] for day in (2, 1, 9)]}

class Averaged(Ward):
    def metrics(self):
        waits = tally(deaths(self.onset, self.day), int)
        if "age" in waits:
            waits["age"] /= 2
        return {"day": self.day, "wait": waits}

def last(onset=2):
    return Counter(deaths(onset, 4))
"""
MESA = """
from collections import Counter
import mesa
from ward import deaths

class Ward(mesa.Model):
    def __init__(self, onset=2, period=1, seed=None):
        super().__init__(seed=seed)
        self.onset, self.period, self.day = onset, period, 0
        self.datacollector = mesa.DataCollector({"dead": lambda m: Counter(deaths(m.onset, m.day))})

    def step(self):
        self.day += 1
        if self.day % self.period == 0:
            self.datacollector.collect(self)
"""
MEASURES = """
from collections import Counter
import ward

def dead(model):
    return Counter(ward.deaths(model.onset, model.day))
"""
SWEEP = ("-m", "parameters.onset=2,4,9", "experiment.replicates=1")
FLU = [[0, 1, 0, 0], [0, 0, 0, 1], [0, 0, 0, 0]]
AGE = [[0, 0, 1, 1], [0, 0, 0, 0], [0, 0, 0, 0]]
LENGTH = f"simulation.steps={STEPS}"


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"ward.py": WARD, "of_mesa.py": MESA, "measures.py": MEASURES})


def series(name):
    results = quorumlab.load("e")
    steps = results.steps
    return [steps.loc[steps["run_id"] == run, name].tolist() for run in results.runs["run_id"]]


@pytest.mark.parametrize(
    ("words", "prefix"),
    [
        (("ward.py:Ward", LENGTH, "collect.reporters=measures.py", "checkpoint.every=2"), "dead."),
        (("ward.py:Nested", LENGTH), "dead."),
        (("ward.py:Whole", LENGTH), ""),
        (("ward.py:Regions", LENGTH), "dead.north."),
        (("ward.py:history",), "dead."),
        pytest.param(("of_mesa.py:Ward", LENGTH), "dead.", marks=pytest.mark.nightly),
    ],
)
def test_missing_keys_are_zeros(words, prefix):
    done = ran("--model", *words, *SWEEP, f"outcomes.total=sum({prefix}flu)", name="e")
    final = "last({})" if words == ("ward.py:history",) else "{}"  # a list without a clock
    assert done.values(final.format(f"{prefix}flu")) == [0, 1, 0]
    assert done.values(final.format(f"{prefix}age")) == [1, 0, 0]
    assert done.values("total") == [1, 1, 0]
    assert (series(f"{prefix}flu"), series(f"{prefix}age")) == (FLU, AGE)
    assert "same seed differ" not in done.said


def test_result_of_a_function_may_be_an_empty_counter():
    done = ran("--model", "ward.py:last", *SWEEP)
    assert (done.values("flu"), done.values("age")) == ([0, 1, 0], [1, 0, 0])


def test_key_that_no_run_has_had_counts_as_0_in_an_outcome():
    words = ("--model", "ward.py:Nested", LENGTH, "outcomes.lost=dead.accident + dead.age")
    assert ran(*words, *SWEEP).values("lost") == [1, 0, 0]


def test_extended_run_has_the_zeros_of_its_first_part():
    words = ("--model", "ward.py:Nested", *SWEEP, "checkpoint.every=1")
    ran(*words, "simulation.steps=1", name="e")
    ran(*words, LENGTH, name="e")
    assert series("dead.age") == AGE


@pytest.mark.nightly
def test_steps_between_collections_stay_without_a_value():
    ran("--model", "of_mesa.py:Ward", "simulation.steps=5", "parameters.period=2", *SWEEP, name="e")
    np.testing.assert_array_equal(series("dead.flu")[2][:4], [np.nan, 0, np.nan, 0])
    assert not np.isfinite(series("dead.flu")[2][4:]).any()


@pytest.mark.parametrize("kind", ["int", "float"])
def test_means_get_no_zeros_although_one_run_has_none(kind):
    done = ran("--model", "ward.py:means", f"parameters.kind={kind}", *SWEEP, name="e")
    assert [run["metrics"].get("wait.age") for run in done.runs] == [1, None, None]
    assert quorumlab.load("e").runs["wait.flu"].isna().tolist() == [True, False, True]


def test_list_of_means_gets_no_zeros_where_one_is_empty():
    ran("--model", "ward.py:daily_means", "experiment.replicates=1", name="e")
    assert 0 not in series("wait.flu")[0]


def test_means_in_one_run_rule_out_the_zeros_of_all_steps_and_runs():
    ran("--model", "ward.py:Averaged", LENGTH, *SWEEP, name="e")
    steps = quorumlab.load("e").steps
    assert steps["wait.flu"].dropna().tolist() == [1, 1]
    assert steps["wait.age"].dropna().tolist() == [0.5, 0.5]


def test_plain_dictionary_gets_no_zeros():
    done = ran("--model", "ward.py:Plain", LENGTH, *SWEEP)
    assert [run["metrics"].get("dead.age") for run in done.runs] == [1, None, None]
