"""A name that both a parameter and the intervention have is refused in a formula."""

import json
import sqlite3
from contextlib import closing

import pytest

import quorumlab
from quorumlab.sim_core.errors import ConfigurationError
from tests.support.commands.projects import attempt, ran, write

MARKET = """
class Market:
    def __init__(self, tax=0.1):
        self.tax, self.income = tax, 0
        self.p = self

    def step(self):
        self.income = 100 * (1 - self.tax)

    def metrics(self):
        return {"income": self.income}
"""
STUDY = ("--model", "market.py:Market", "simulation.steps=6", "intervention.step=3")
STUDY += ("experiment.replicates=1", "check_seed=false")
SWEEP = ("-m", *STUDY, "intervention.tax=0.2,0.3")
REVENUE = "outcomes.revenue=tax * income"
AFTER = pytest.approx([16, 21])


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"market.py": MARKET, "measures.py": "def tax(model): return model.tax"})


@pytest.mark.parametrize(
    ("words", "other"),
    [
        ((*SWEEP, REVENUE), "intervention.tax"),
        ((*SWEEP, "figures.revenue.y=tax * income"), "intervention.tax"),
        ((*STUDY, "design=grid", "design.factors={intervention.tax: [0.2, 0.3]}", REVENUE), "intervention.tax"),
        ((*STUDY, "intervention.p.tax=0.2", REVENUE), "intervention.p.tax"),
    ],
)  # fmt: skip
def test_plain_name_is_refused(words, other):
    done = attempt(*words)
    assert done.code == 2
    assert f"Write parameters.tax for the value before the intervention, or {other} for" in done.err


def test_both_full_names_work():
    formulas = ("outcomes.new=intervention.tax * income", "outcomes.old=parameters.tax * income")
    done = ran(*SWEEP, *formulas)
    assert (done.values("new"), done.values("old")) == (AFTER, pytest.approx([8, 7]))


def test_metric_of_that_name_is_not_ambiguous():
    assert (
        ran(*SWEEP, REVENUE, "collect.reporters=measures.py", name="e").values("revenue") == AFTER
    )
    assert quorumlab.load("e").plot(y="tax * income").data["mean"].tolist() == AFTER


def test_intervention_that_never_acts_leaves_the_name_to_the_parameter():
    words = [word.replace("step=3", "step=null") for word in STUDY]
    assert ran(*words, "intervention.tax=0.2", REVENUE).values("revenue") == pytest.approx([9])


def test_stored_experiment_opens_with_a_warning_and_without_the_number():
    ran(*SWEEP, name="e")
    with closing(sqlite3.connect("workspace/ledger.db")) as ledger, ledger:
        ledger.execute(
            "UPDATE experiment SET config = json_set(config, '$.outcomes', json(?))",
            [json.dumps({"revenue": "tax * income"})],
        )
    results = quorumlab.load("e")
    assert results.runs["income"].tolist() == pytest.approx([80, 70])
    assert results.runs["revenue"].isna().all()
    assert any("revenue is missing" in w and "intervention.tax" in w for w in results.warnings)
    for figure in (
        {"y": "tax * income"},
        {"x": "step", "y": "tax * income"},
        {"y": ["income", "9 * tax"]},
    ):
        with pytest.raises(ConfigurationError, match="tax is both a parameter"):
            results.plot(**figure)
