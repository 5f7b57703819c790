"""Tables and verdicts have what the model had when it collected."""

import pandas as pd
import pytest

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, shared_project, write

FARM = """
import dataclasses
import mesa
import numpy as np

@dataclasses.dataclass
class Barn:
    bales: list

class Farm(mesa.Model):
    def __init__(self, by_day=(1,) * 7, period=1, resets=False, peak=0, sold=0, seed=None):
        super().__init__(seed=seed)
        self.by_day, self.period, self.resets, self.peak, self.sales = by_day, period, resets, peak, 0
        self.sold = sold
        for age in ("young", "old"):
            cow = mesa.Agent(self)
            cow.age, cow.heat, cow.place, cow.stock = age, 50.0, np.zeros(2), {"corn": [0]}
            cow.pair, cow.barn, cow.seen = ([0], [0]), Barn([0]), {0}
        names = ("age", "heat", "place", "stock", "pair", "barn", "seen")
        self.datacollector = mesa.DataCollector({"sales": "sales"}, {name: name for name in names})
        self.datacollector.collect(self)

    def day(self, day):
        self.sales += self.by_day[(day - 1) % 7] * self.random.uniform(0.9999, 1.0001)
        for cow in self.agents:
            cow.heat = 37.0 + self.peak * (day == 3 and cow.age == "old")
            cow.place += 1
            cow.stock["corn"][0] = cow.pair[0][0] = cow.barn.bales[0] = day
            cow.seen.add(day)
        if day == self.sold:
            self.agents.do("remove")
        if day % self.period == 0:
            self.datacollector.collect(self)
            self.sales *= not self.resets

    def step(self):
        self.day(self.steps)

    def without_clock(self):
        for day in range(1, 6):
            self.day(day)
        return {"sales": self.sales}
"""
VILLAGE = """
import numpy as np

class Village:
    def __init__(self, aid=0, seed=0):
        self.aid, self.rng = aid, np.random.default_rng(seed)
        self.cash, self.plots = np.zeros(4), np.array([1, 1, 2, 2])

    def step(self):
        self.cash += self.rng.random(4) + self.aid * (self.plots == 1)

class Hamlet:
    def __init__(self, homes=1, seed=0):
        self.cash, self.prices = np.arange(float(homes)), np.array([1.0, 2.0, 6.0])

    def step(self):
        self.cash += 1
"""
DIARY = """
import datetime, zoneinfo

def f(zone=None):
    zone = zone and zoneinfo.ZoneInfo(zone)
    days = [datetime.datetime(2024, month, 1, tzinfo=zone) for month in (1, 4, 7)]
    return {"n": 3, "diary": [{"day": day, "guests": n} for day, n in zip(days, (0, None, 2))]}
"""
STEPPED = ("--model", "farm.py:Farm", "check_seed=false")
DATED = ("--model", "d.py:f", "check_seed=false")
WEEKS = (
    *("simulation.steps=15", "parameters.period=7", "metrics.sales=higher", "output.tables=true"),
    "+points.daily=['parameters.by_day=[10,10,10,10,10,10,10]']",
    "+points.closed=['parameters.by_day=[0,20,20,20,20,20,20]']",
    "experiment.replicates=3",
)


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"farm.py": FARM, "village.py": VILLAGE, "d.py": DIARY}):
        yield


@pytest.mark.parametrize(
    ("name", "settings", "days"),
    [
        ("all", ["collect.every=1"], [0, 1, 2, 3, 4, 5]),
        ("some", ["collect.every=2"], [0, 2, 4, 5]),
        ("last", ["parameters.period=2"], [4]),
        ("still", ["collect.every=2"], [0, 2, 4, 5]),
    ],
)
def test_values_that_change_in_place(name, settings, days):
    model = ("--model", "farm.py:Farm.without_clock", "check_seed=false")
    ran(*(model if name == "still" else (*STEPPED, "simulation.steps=5")), *settings, name=name)
    rows = quorumlab.load(name).agents.query("replicate == 0 and age == 'old'")
    assert [
        (r.step, r.place[0], r.stock["corn"][0], r.pair[0][0], r.barn["bales"][0], max(r.seen))
        for r in rows.itertuples()
    ] == [(day,) * 6 for day in days]


def test_copies_survive_a_checkpoint():
    saved = (*STEPPED, "collect.every=1", "checkpoint.every=2", "experiment.seed=5")
    ran(*saved, "simulation.steps=6", name="longer")
    assert ran(*saved, "simulation.steps=8", name="longer").runs[0]["resumed_from_step"]
    rows = quorumlab.load("longer").agents
    assert [place[0] for place in rows["place"]] == rows["step"].tolist()


def test_verdict_on_a_counter_has_both_readings_and_its_advice_works():
    ran(*STEPPED, *WEEKS, "parameters.resets=true", name="counter")
    (verdict,) = quorumlab.load("counter").report(metrics=["sales"]).comparisons
    assert "0 vs 10" in verdict.sentence
    assert "the model last collected 120 vs 70" in verdict.sentence
    advice = verdict.sentence.split()[-1]
    found = ran(*STEPPED[:2], *WEEKS, "parameters.resets=true", advice)
    assert found.values("sales") == pytest.approx([70] * 3 + [120] * 3, rel=1e-3)
    assert found.warnings == []


def test_stock_is_read_at_the_end_without_a_caution():
    found = ran(*STEPPED, *WEEKS, name="stock")
    assert found.values("sales") == pytest.approx([150] * 3 + [240] * 3, rel=1e-3)
    (verdict,) = quorumlab.load("stock").report(metrics=["sales"]).comparisons
    assert "collected" not in verdict.sentence


def test_peak_of_agents_is_over_the_steps():
    fever = (*STEPPED, "parameters.peak=4", "simulation.steps=5")
    ran(*fever, name="end")
    with pytest.raises(quorumlab.UserError, match=r"heat\.max for .* max\(heat\.max\)"):
        quorumlab.load("end", metrics=["max(heat)"])
    with pytest.raises(quorumlab.UserError, match=r"collect\.every=1"):
        quorumlab.load("end", metrics=["max(heat.max)[age=old]"])
    ran(*fever, "collect.every=1", name="fever")
    expected = {
        "max(heat.max)": 50,  # the initial state
        "max(heat.max[1:])": 41,
        "heat.max": 37,
        "max(heat.max[1:])[age=young]": 37,
        "max(heat.mean[1:])": 39,
        "max(heat.mean[1:])[age=old]": 41,
        "mean(heat.mean[1:])[age=old]": 37.8,
        "heat.mean[3][age=old]": 41,
        "mean(heat.mean)[age=old]": (50 + 41 + 4 * 37) / 6,
    }
    runs = quorumlab.load("fever", metrics=list(expected)).runs
    assert runs.loc[0, list(expected)].to_dict() == pytest.approx(expected)


def test_window_of_a_group_counts_steps_and_not_collections():
    fever = (*STEPPED, "parameters.peak=4", "simulation.steps=7", "parameters.period=3")
    ran(*fever, "collect.every=1", name="sparse")
    expected = {"max(heat.mean[2:4])[age=old]": 41, "max(heat.mean[4:])[age=old]": 37}
    runs = quorumlab.load("sparse", metrics=list(expected)).runs
    assert runs.loc[0, list(expected)].to_dict() == expected


def test_unclear_extreme_is_refused():
    fever = (*STEPPED, "parameters.peak=4", "simulation.steps=5", "experiment.seed=8")
    refused = attempt(*fever, "comparison.metrics=[max(heat)]", "experiment.name=unclear")
    assert "could be over the agents or over the steps" in refused.err


def test_steps_after_the_last_agent_count():
    ran(*STEPPED, "parameters.sold=3", "simulation.steps=8", "collect.every=1", name="sold")
    runs = quorumlab.load("sold", metrics=["min(heat.count)", "mean(heat.count)"]).runs
    assert (runs["min(heat.count)"][0], runs["mean(heat.count)"][0]) == (0, 2 * 3 / 9)


def test_arrays_of_one_length_are_agents():
    sweep = ("-m", "--model", "village.py:Village", "parameters.aid=0,10", "simulation.steps=5")
    found = ran(*sweep, "collect.attributes=[cash,plots]", "collect.every=1", name="village")
    assert found.warnings == []
    assert found.values("cash.mean")[2] == pytest.approx(found.values("cash.mean")[0] + 25)
    results = quorumlab.load("village")
    assert len(results.agents) == 4 * 6 * 4  # runs, states, agents
    assert len(results.table("attributes")) == 4  # as in 0.4.0
    by_group = results.compare(metrics=["cash.mean"], group="plots")
    assert by_group["difference"].tolist() == pytest.approx([50, 0])


def test_arrays_give_the_same_metrics_at_any_length():
    sweep = ("-m", "--model", "village.py:Hamlet", "parameters.homes=1,3,5", "simulation.steps=2")
    ran(*sweep, "collect.attributes=[cash,prices]", "experiment.replicates=1", name="hamlet")
    results = quorumlab.load("hamlet")
    assert results.runs[["cash.max", "prices.mean"]].to_numpy().tolist() == [[2, 3], [4, 3], [6, 3]]
    assert [list(each) for each in results.table("attributes")["prices"]] == [[1, 2, 6]] * 3
    totals = quorumlab.load("hamlet", metrics=["cash.sum"]).runs["cash.sum"]
    assert totals.fillna(-1).tolist() == [-1, 9, 20]  # with one home, the prices are the agents


def test_places_have_no_value_if_the_axis_is_unclear():
    source = "lambda n=3: {'day': list(range(0, 10 * n, 10)), 'ill': [1, 9, 5]}"
    write({"short.py": f"f = {source}\n"})
    sweep = ("-m", "--model", "short.py:f", "parameters.n=3,4", "check_seed=false")
    ran(*sweep, "experiment.replicates=1", name="short")
    results = quorumlab.load("short", metrics=["argmax(ill)", "max(ill)"])
    assert results.runs[["argmax(ill)", "max(ill)"]].fillna(-1).to_numpy().tolist() == [[-1, 9]] * 2
    assert "argmax(ill) could count rows or day" in str(results.warnings)


def test_series_has_its_index_at_any_length():
    source = "lambda n=1: pandas.Series(range(n), pandas.RangeIndex(30, 30 + 2 * n, 2, name='day'))"
    write({"days.py": f"import pandas\nf = {source}\n"})
    sweep = ("-m", "--model", "days.py:f", "parameters.n=5,1000001", "check_seed=false")
    ran(*sweep, "experiment.replicates=1", name="days")
    names = ["argmax(result)", "sum(result[:34])", "result"]
    runs = quorumlab.load("days", metrics=names).runs
    assert runs[names].to_numpy().tolist() == [[38, 1, 4], [2_000_030, 1, 1_000_000]]


def test_times_keep_their_zone():
    ran(*DATED, "parameters.zone=Europe/Berlin", name="berlin")
    days = quorumlab.load("berlin").table("diary")["day"]
    assert days[0] == pd.Timestamp("2024-01-01", tz="Europe/Berlin")
    assert set(days.dt.hour) == {0}
    assert call("verify", "berlin").code == 0


@pytest.mark.nightly
def test_points_may_differ_in_their_zone():
    ran("-m", *DATED, "parameters.zone=Europe/Berlin,Asia/Tokyo", name="zones")
    days = pd.to_datetime(quorumlab.load("zones").table("diary")["day"], utc=True)
    assert days[6] == pd.Timestamp("2024-01-01", tz="Asia/Tokyo")


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("rule", "kwargs", "said"),
    [
        ("be_of_type", "column: guests, type_: int", None),
        ("be_between", "column: guests, max_value: 2", None),
        ("be_between", "column: day, min_value: '2024-01-01'", "like 2024-01-31T00:00:00"),
        ("be_between", "column: day, min_value: '2024-01-01T00:00:00'", None),
    ],
)
def test_sound_runs_are_not_quarantined_for_the_types_of_a_table(rule, kwargs, said):
    write(
        {
            "c.yaml": f"- {{type: expect_column_values_to_{rule}, table: diary, kwargs: {{{kwargs}}}}}"
        }
    )
    checked = (
        "validation.expectations=c.yaml",
        "validation.mode=strict",
        "experiment.name=checked",
    )
    done = attempt(*DATED, *checked)
    assert said in done.err if said else done.code == 0, done
    assert set(quorumlab.load("checked").runs["state"]) == {"finished"}
