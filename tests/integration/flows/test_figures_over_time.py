"""Time courses of real runs: runs that stop, series of two lengths, clocks, and shared points."""

import numpy as np
import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from quorumlab.tasks.mlflow.contents.curves import step_curves
from tests.support.commands.projects import shared_project

MODELS = """
    class Fire:
        def __init__(self, crews=1):
            self.crews, self.burnt, self.running = crews, 0, True

        def step(self):
            self.burnt += 1
            self.running = self.burnt < 20 / self.crews

        def metrics(self):
            return {"burnt": self.burnt}


    def ward(seed=0):
        beds = [50 if day == 1234 else 10 + seed for day in range(6_000)]
        return {"beds": beds, "census": [1, 5 + seed, 2]}


    def shop(seed=0):
        times = [[0, 1, 1, 4], [2, 3]][seed]
        log = [{"time": time, "queue": 10 * k + seed} for k, time in enumerate(times)]
        return {"log": log, "stays": [3, 1, 2], "wait_time": [2, 1], "size": [5, 6 + seed]}


    def spike(until=3_000):
        return {"log": [{"time": k / 7, "queue": 50 if k == 1234 else 1} for k in range(until)]}


    class Births:
        def __init__(self, seed=0):
            self.pause, self.time, self.size = 1 + seed, 0, 0

        def step(self):
            self.time += self.pause
            self.size += 1

        def metrics(self):
            return {"time": self.time, "size": self.size}


    class Sparse:
        def __init__(self, end=8, seed=0):
            self.end, self.done, self.running = end + 6 * seed, 0, True

        def step(self):
            self.done += 1
            self.running = self.done < self.end

        def metrics(self):
            return {"done": self.done if self.done % 5 == 0 or not self.running else None, "on": 1}


    def sales(early=10, seed=0):
        return {"sold": [4] * [early, 100][seed]}


    def logs(seed=0):
        import pandas as pd

        log = {"day": [0, 1.5 + seed % 2, 7], "ill": [1, 5, 2]}
        return {"log": pd.DataFrame(log), "sizes": pd.Series([3, 4 + seed], index=[10, 30])}


    def fragile(a=0, b=0):
        return {"size": [a, a + b, 1 / (a + b)]}


    def training(rate=1, seed=0):
        import random

        noise = random.Random(seed).random
        return {"log": [{"step": k, "loss": 5 * 0.3**k + rate * noise()} for k in range(40)]}


    def graph(n=100, p=0.1):
        return {"degree": n * p}
"""
RARE = """
    import mesa


    class Rare(mesa.Model):
        def __init__(self, seed=0):
            super().__init__()
            self.end, self.done = 3 + 4 * seed, 0
            self.datacollector = mesa.DataCollector({"done": "done"})

        def step(self):
            self.done += 1
            self.running = self.done < self.end
            if self.done % 5 == 0:
                self.datacollector.collect(self)
"""
QUICK = (
    "tracking=off",
    "validation=off",
    "output.plots=false",
    "executor=inline",
    "check_seed=false",
)


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": MODELS, "rare.py": RARE}):
        yield


def run(model, **arguments):
    return quorumlab.run(*QUICK, model=f"m.py:{model}", quiet=True, **arguments)


def test_final_values_are_carried_before_ratios_and_formulas():
    done = run("Fire", parameters={"crews": [1, 4]}, steps=20, replicates=1, after_end="last")
    ratios = done.plot(x="step", y="burnt", color="crews", relative_to={"crews": 1}).data
    assert ratios.query("f0 == 4")["mean"].tolist() == [min(5, k) / k for k in range(1, 21)]
    both = done.plot(x="step", y=["burnt / step", "2 * step"], color="crews").data
    rates = both.query("f0 == 4 and not is_theory")["mean"].tolist()
    assert rates == [min(5, k) / k for k in range(1, 21)]
    assert both.query("is_theory")["mean"].tolist() == list(range(2, 41, 2))


def test_mean_of_points_that_end_apart_says_that_it_is_cut():
    chart = run("Fire", parameters={"crews": [1, 4]}, steps=20, replicates=1).plot(
        x="step", y="burnt"
    )
    assert chart.data["mean"].tolist() == [1, 2, 3, 4, 5]
    assert "a curve has values only where all its runs have one" in chart.title["subtitle"]


def test_each_series_has_its_own_length_and_keeps_its_peak():
    done = run("ward", parameters={"seed": [0, 1]})
    assert done.plot(x="step", y="census").data["mean"].tolist() == [1, 5.5, 2]
    beds = done.plot(x="step", y="beds").data
    assert len(beds) < 500
    assert beds.set_index("step")["mean"].to_dict() == {
        step: 50 if step == 1234 else 10.5 for step in (*beds["step"], 1234)
    }


@pytest.mark.parametrize(
    ("after_end", "later"),
    [("unknown", []), ("last", [[4, 20.5]]), ({"log.queue": "zero"}, [[4, 15]])],
)
def test_each_value_lasts_until_the_next_event(after_end, later):
    done = run("shop", parameters={"seed": [0, 1]}, after_end=after_end)
    data = done.plot(x="log.time", y="log.queue").data
    # The second run lasts from 2 to 3. At the times 2, 3 and 4, the runs have 20, 20, 30 and 1, 11.
    assert data[["step", "mean"]].to_numpy().tolist() == [[2, 10.5], [3, 15.5], *later]
    with pytest.raises(UserError, match=r"stays has another length than log\.time"):
        done.plot(x="log.time", y="stays")
    # A series that falls is no clock, whatever its name.
    with pytest.raises(UserError, match="wait_time is a list in each run, and has no clock"):
        done.plot(x="wait_time", y="size")


def test_study_is_asked_what_holds_after_the_end():
    def study(*overrides):
        asked = "thresholds.low={x: step, y: sold, level: 1}", "experiment.seeds=[0,1]"
        return quorumlab.run(*QUICK, *asked, *overrides, model="m.py:sales", name="s", quiet=True)

    done = study()
    with pytest.raises(UserError, match=r"between step 9 and 99.*after_end=last.*after_end=zero"):
        done.plot(x="step", y="sold")
    assert done.thresholds.empty
    assert any("after_end=zero" in warning for warning in done.warnings)
    assert done._default("by_position", "").figure.kind == "runs"
    assert done.bands("sold")["step"].tolist() == list(range(10))

    assert "while all runs have a value (step 0 to 9)" in study("after_end=unknown").answer
    assert study("after_end.sold=zero").bands("sold")["p50"].tolist() == [4] * 10 + [2] * 90
    with pytest.raises(UserError, match="after_end: no series 'sould': did you mean sold"):
        study("after_end.sould=zero")


def test_default_figure_bands_and_mlflow_use_the_axis_of_a_series():
    outcomes = {"peak": "max(log.ill)", "top": "max(sizes)"}
    done = quorumlab.run(
        *QUICK, "experiment.seeds=[0,1]", model="m.py:logs", outcomes=outcomes, quiet=True
    )
    assert done._default("over_time", "").figure.x == "sizes.index"
    only_log = run("logs", outcomes={"peak": "max(log.ill)"}, replicates=1)
    assert only_log._default("over_time", "").figure.x == "log.day"
    bands = done.bands("log.ill")[["log.day", "p50"]]
    assert bands.to_numpy().tolist() == [[0, 1], [1.5, 3], [2.5, 5], [7, 2]]
    curves = step_curves(lambda _: [done.steps], done._results.all_runs, 100, of_points=True)
    logged = {
        each.keys[0]: dict(zip(each.steps, each.table[0], strict=True)) for each in curves["base"]
    }
    assert logged == {"steps/log.ill": {0: 1, 2: 3, 3: 5, 7: 2}, "steps/sizes": {10: 3, 30: 4.5}}


def test_curve_that_loses_little_ends_without_a_question():
    data = run("sales", parameters={"early": 96, "seed": [0, 1]}).plot(x="step", y="sold").data
    assert data["step"].tolist() == list(range(96))


def test_clock_keeps_a_single_event_and_ends_with_the_log_of_its_point():
    done = run("spike", parameters={"until": [2_000, 3_000]}, replicates=1)
    curves = done.plot(x="log.time", y="log.queue", color="until").data.groupby("f0")
    assert curves["mean"].max().tolist() == [50, 50]
    assert curves["step"].max().tolist() == [1_999 / 7, 2_999 / 7]


def test_clock_ends_when_the_first_run_has_used_up_its_steps():
    data = run("Births", parameters={"seed": [0, 1]}, steps=6).plot(x="time", y="size").data
    assert data["step"].tolist() == [2, 3, 4, 5, 6]
    assert data["mean"].tolist() == [(time + time // 2) / 2 for time in range(2, 7)]


def test_final_collection_between_the_regular_ones_is_no_dip():
    done = run("Sparse", parameters={"end": [8, 21], "seed": [0, 1]}, steps=30, after_end="last")
    data = done.plot(x="step", y="done", color="end").data
    expected = (np.minimum(data["step"], data["f0"]) + np.minimum(data["step"], data["f0"] + 6)) / 2
    assert data["mean"].tolist() == expected.tolist()
    assert data.query("f0 == 21")["step"].tolist() == [5, 10, 15, 20, 25, 27]


def test_run_that_stops_between_collections_keeps_its_result():
    done = quorumlab.run(
        *QUICK,
        "experiment.seeds=[0,1,3]",
        model="rare.py:Rare",
        steps=20,
        after_end="last",
        quiet=True,
    )
    data = done.plot(x="step", y="done").data
    expected = [np.minimum(n_steps, [3, 7, 15]).mean() for n_steps in (5, 10, 15)]
    assert data["mean"].tolist()[:3] == pytest.approx(expected)


def test_point_without_a_result_is_named():
    done = run("fragile", parameters={"a": [0, 1], "b": [0, 1]}, replicates=1)
    subtitle = done.plot(x="step", y="size", color="a").title["subtitle"]
    assert "points without a result: 1 (their curves are missing)" in subtitle
    with pytest.raises(
        UserError, match="each needs a point or a control without a result: a-0_b-0"
    ):
        done.plot(x="step", y="size")


@pytest.mark.parametrize("order", [1, -1])
def test_point_that_two_parts_share_is_on_both_curves(order):
    sizes = "parameters.n=100,200,400"
    parts = {
        "sparse": [sizes, "parameters.p=${calc:10 / ${parameters.n}}"],
        "dense": [sizes, "parameters.p=0.1"],
    }
    done = run("graph", points=dict([*parts.items()][::order]), replicates=1)
    for color in ("part", "p"):
        data = done.plot(x="n", y="degree", color=color).data
        curves = sorted(own.tolist() for _, own in data.groupby("curve")["mean"])
        assert curves == [[10, 10, 10], [10, 20, 40]]
    ratios = done.plot(x="n", y="degree", where={"part": "dense"}, relative_to={"part": "sparse"})
    assert ratios.data["mean"].tolist() == [1, 2, 4]


def test_default_window_of_whole_steps_starts_at_a_whole_step():
    results = run("training", parameters={"rate": [1, 2]}, replicates=3)
    assert "the times from 20 on" in " ".join(results.answer.split())
