"""Time courses of real runs: runs that stop, series of two lengths, clocks, and shared points."""

import numpy as np
import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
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


    def graph(n=100, p=0.1):
        return {"degree": n * p}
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
    with shared_project(tmp_path_factory, {"m.py": MODELS}):
        yield


def run(model, **arguments):
    return quorumlab.run(*QUICK, model=f"m.py:{model}", quiet=True, **arguments)


def test_final_values_are_carried_before_ratios_and_formulas():
    done = run("Fire", parameters={"crews": [1, 4]}, steps=20, replicates=1)
    ratios = done.plot(x="step", y="burnt", color="crews", relative_to={"crews": 1}).data
    assert ratios.query("f0 == 4")["mean"].tolist() == [min(5, k) / k for k in range(1, 21)]
    both = done.plot(x="step", y=["burnt / (step + 1)", "2 * step"], color="crews").data
    rates = both.query("f0 == 4 and not is_theory")["mean"].tolist()
    assert rates == [min(5, k) / k for k in range(1, 21)]
    assert both.query("is_theory")["mean"].tolist() == list(range(0, 40, 2))


def test_each_series_has_its_own_length_and_keeps_its_peak():
    done = run("ward", parameters={"seed": [0, 1]})
    assert done.plot(x="step", y="census").data["mean"].tolist() == [1, 5.5, 2]
    beds = done.plot(x="step", y="beds").data
    assert len(beds) < 500
    assert beds.set_index("step")["mean"].to_dict() == {
        step: 50 if step == 1234 else 10.5 for step in (*beds["step"], 1234)
    }


def test_each_value_lasts_until_the_next_event():
    done = run("shop", parameters={"seed": [0, 1]})
    data = done.plot(x="log.time", y="log.queue").data
    first = [0, 20, 20, 20, 30]
    second = [np.nan, np.nan, 1, 11, 11]
    assert data["step"].tolist() == [0, 1, 2, 3, 4]
    assert data["mean"].tolist() == np.nanmean([first, second], axis=0).tolist()
    with pytest.raises(UserError, match=r"stays has another length than log\.time"):
        done.plot(x="log.time", y="stays")
    # A series that falls is no clock, whatever its name.
    assert done.plot(x="wait_time", y="size").data[["x", "mean"]].to_numpy().tolist() == [[1, 6.5]]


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
