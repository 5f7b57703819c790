"""The charts and tables of a study with uncertain inputs have the numbers worked out by hand."""

import json
from pathlib import Path

import pandas as pd
import pytest
from scipy import stats

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, shared_project

MODELS = """
def treat(dose=0, need=1.0, town="x"):
    return {"cost": 10.0 * dose, "gain": dose * need, "net": dose * (need - 2)}

class Tank:
    def __init__(self, dose=0, need=1.0, town="x", seed=0):
        self.rate, self.level = 20 + dose + need + seed % 7, 0
    def step(self):
        self.level += self.rate
    def metrics(self):
        return {"level": self.level}
"""
NEEDS = [0.5, 1.5, 3.0, 6.0]
DRAWS = "need,town\n" + "0.5,x\n1.5,y\n3.0,x\n6.0,y\n" * 5
STUDY = ("-m", "parameters.dose=0,1", "uncertainty.table=draws.csv", "check_seed=false")  # fmt: skip
TREAT = ("--model", "models.py:treat", *STUDY, "experiment.replicates=20")


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"models.py": MODELS, "draws.csv": DRAWS}):
        yield


@pytest.fixture(scope="module")
def treated(_project):
    tradeoff = "comparison.tradeoff={cost: cost, effect: gain, prices: [1, 2, 4, 10, 30]}"
    ran(*TREAT, tradeoff, "metrics.net=higher", "output.tables=true", name="treated")
    return quorumlab.load("treated")


def rows_of(chart):
    (rows,) = chart.to_dict()["datasets"].values()
    return pd.DataFrame(rows)


def test_chance_of_being_best_is_the_share_of_draws_that_are_worth_the_price(treated):
    lines = treated.figure("chance_by_price").axes[0].lines
    none, dosed = (pd.Series(line.get_ydata(), line.get_xdata()) for line in lines)
    assert dosed.to_dict() == {1: 0, 2: 0.25, 4: 0.5, 10: 0.75, 30: 1}
    assert (none + dosed).tolist() == [1] * 5


def test_value_of_information_is_the_gain_from_choosing_in_each_draw(treated):
    gains = [need - 2 for need in NEEDS]
    informed = sum(max(gain, 0) for gain in gains) / 4
    found = treated._conclude().comparison.uncertainty.information
    (perfect,) = (each.perfect for each in found if each.metric == "net")
    assert perfect == pytest.approx(informed - sum(gains) / 4)


@pytest.mark.usefixtures("treated")
def test_exported_runs_keep_their_draws():
    table = "workspace/experiments/treated/runs.parquet"
    done = call("compare", table, "--metric=net:higher", "--json=table.json")
    assert done.code == 0, done.err
    (row,) = json.loads(Path("table.json").read_text())["comparisons"]
    assert (row["test"], row["n"], row["chance_higher"]) == ("range over draws", 20, 0.5)
    assert [row["range_low"], row["difference"], row["range_high"]] == pytest.approx(
        [-1.5, 0.75, 4]
    )


def test_dry_run_describes_the_columns_of_the_draws():
    said = attempt(*TREAT, "--dry-run").out
    assert "need: 95 % from 0.5 to 6 in the 20 rows of draws.csv" in said
    assert "town: one of x, y in the 20 rows of draws.csv" in said


def test_time_course_counts_the_seeds_of_a_draw_as_one_run():
    sizes = ("experiment.replicates=3", "uncertainty.seeds=2", "simulation.steps=3")
    ran("--model", "models.py:Tank", *STUDY, *sizes, name="tank")
    results = quorumlab.load("tank")
    rows = rows_of(results.plot(x="step", color="dose", estimator="mean", errorbar="ci"))
    assert (len(rows), set(rows["entry"]), set(rows["n"])) == (6, {"level"}, {3})
    for row in rows.itertuples():
        runs = results.runs[results.runs["label"] == row.label]
        rates = 20 + runs["parameters.dose"] + runs["parameters.need"] + runs["model_seed"] % 7
        levels = rates.groupby(runs["draw"]).mean() * row.step
        low, high = stats.t.interval(0.95, 2, levels.mean(), levels.sem())
        assert [row.low, row.mean, row.high] == pytest.approx([low, levels.mean(), high])
