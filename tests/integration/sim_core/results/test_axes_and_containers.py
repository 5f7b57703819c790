"""Expressions on unusual lists, tables and dictionaries give what the model's own objects give."""

from pathlib import Path

import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.results.tables.run_tables import columns_of_run
from tests.support.commands.projects import ran, shared_project

MODELS = """
from collections import Counter, defaultdict

import pandas as pd

def counted(seed=0):
    return {"history": [Counter(ill=5), Counter(ill=3 + seed) + Counter(dead=seed - 1)]}

def queue(seed=0):
    times = [0, 0, 1, 1, 3, 3, 7, 7, 10, 10]
    return {"time": times, "queue": [0, 1, 1, 2, 2, 1, 1, 0, 0, seed]}

def orders(seed=0):
    return {"orders": [{"day": day, "cost": 10} for day in range(6) for _ in range(seed)]}

def indexed(seed=0):
    frame = pd.DataFrame({"ill": [1, 4, 9 * seed, 2]}, index=[0, 0.5, 1.5, 4])
    return {"plain": frame, "named": frame.rename_axis("age")}

def namesakes(seed=0):
    return {"history": pd.DataFrame({"day": [0, 1], "ill": [1, 2]}), "ill": {11, 12 + seed}}

class DataArray:
    # What quorumlab asks of xarray, which is no dependency.
    coords, shape, indexes = {}, (3,), {"time": [10, 20, 30]}

    def __getitem__(self, place):
        return [5, 9, 7][place]

    def to_series(self):
        return pd.Series([5, 9, 7], pd.Index([10, 20, 30], name="time"))

def labelled(seed=0):
    return {"ill": DataArray(), "log": [(0.5, seed), (2.5, 1)]}

def long_log(seed=0):
    days = range(9_999 + seed)
    return pd.DataFrame({"day": [2 * n for n in days], "ill": [n % 7 for n in days], "label": 5})

def logged(seed=0):
    return {"log": defaultdict(list, wait=[0, seed])}

class Clinic:
    def __init__(self, seed=0):
        self.log, self.day, self.seed = defaultdict(list), 0, seed

    def step(self):
        self.day += 1
        self.log["waits"].append(self.day * self.seed)

    def metrics(self):
        rows = [("wild", 100 // self.day), ("variant", self.day)][: self.day]
        strains = pd.DataFrame(rows, columns=["strain", "ill"])
        return {"n": self.day, "log": self.log, "strains": strains}
"""
STORE = """
import mesa

class Store(mesa.Model):
    def __init__(self, rng=None):
        super().__init__(rng=rng)
        self.stock = 100
        self.datacollector = mesa.DataCollector({"stock": "stock"})

    def step(self):
        self.open()
        self.stock -= 10
        self.datacollector.collect(self)

    def open(self):
        if self.stock == 100:
            self.datacollector.collect(self)

class HalfDays(Store):
    def open(self):
        self.stock -= 1
        self.datacollector.collect(self)
"""


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": MODELS, "store.py": STORE}):
        yield


def results_of(model, *settings):
    seeds = ("experiment.seeds=[1,2,3]", "experiment.replicates=3", "check_seed=false")
    ran("--model", f"m.py:{model}", *seeds, *settings, name=model)
    return quorumlab.load(model)


def values(results, name):
    return quorumlab.load(results.name, metrics=[name]).runs[name].tolist()


def test_list_of_counters_has_zeros_and_no_bare_names():
    results = results_of("counted")
    assert values(results, "last(history.dead)") == [0, 1, 2]
    assert values(results, "last(history.ill)") == [4, 5, 6]
    with pytest.raises(UserError, match=r"Write last\(history.ill\)"):
        values(results, "history.ill")


def test_run_without_a_column_gives_only_its_others():
    """Runs of 0.9.0 are asked for the columns that other runs have as series."""
    ran("--model", "m.py:counted", "experiment.seeds=[1]", "experiment.replicates=1", name="one")
    (run,) = quorumlab.load("one")._results.all_runs.each()
    found = columns_of_run(Path("workspace"), run, "history", ["ill", "dead"])
    assert {name: cells.tolist() for name, cells in found.items()} == {"ill": [5, 4]}


def test_log_with_two_rows_for_each_event_has_a_clock():
    results = results_of("queue")
    assert values(results, "queue") == [1, 2, 3]
    assert values(results, "mean(queue, over=time)") == pytest.approx([(1 + 2 * 2 + 4) / 10] * 3)


def test_window_covers_days_however_many_rows_they_have():
    assert values(results_of("orders"), "sum(orders.cost[0:4])") == [40, 80, 120]


def test_index_of_a_data_frame_is_its_axis():
    results = results_of("indexed")
    for frame in ("plain", "named"):
        assert values(results, f"argmax({frame}.ill)") == [1.5] * 3
        assert values(results, f"{frame}.ill[4]") == [2] * 3
    assert "plain.index" not in results.to_frame()


def test_set_is_kept_beside_a_column_of_its_name():
    assert values(results_of("namesakes"), "sum(ill)") == [24, 25, 26]


def test_containers_of_a_stepped_model():
    results = results_of("Clinic", "simulation.steps=4")
    assert values(results, "sum(log.waits)") == [10, 20, 30]
    assert values(results, "strains.wild") == [25] * 3
    assert values(results, "max(strains.variant)") == [4] * 3
    assert "strains.wild" not in results.steps  # it would lack its first step


@pytest.mark.parametrize(
    ("model", "stocks"), [("Store", {0: 100, 1: 90, 2: 80}), ("HalfDays", {1: 89, 2: 78})]
)
def test_first_collection_in_the_first_step_is_step_0_if_nothing_has_changed(model, stocks):
    settings = ("simulation.steps=2", "experiment.replicates=1", "check_seed=false")
    ran("--model", f"store.py:{model}", *settings, name=model)
    assert quorumlab.load(model).steps.set_index("step")["stock"].to_dict() == stocks


def test_misspelt_key_of_a_defaultdict_is_refused_and_an_unseen_one_is_empty():
    results = results_of("logged")
    assert values(results, "sum(log.wait)") == [1, 2, 3]
    with pytest.raises(UserError, match=r"log\.wait"):
        values(results, "sum(log.wiat)")
    unseen = quorumlab.load("logged", metrics=["sum(log.deaths)"])
    assert unseen.runs["sum(log.deaths)"].tolist() == [0, 0, 0]
    assert any("No run has had log.deaths" in warning for warning in unseen.warnings)


def test_coordinate_of_a_labelled_array_is_its_axis_and_pairs_need_names():
    results = results_of("labelled")
    assert values(results, "argmax(ill)") == [20] * 3
    with pytest.raises(UserError, match="list of dictionaries or named tuples"):
        values(results, "mean(log)")


def test_columns_that_the_ledger_has_no_copy_of_are_series_like_the_others():
    results = results_of("long_log")
    n_rows = [10_000, 10_001, 10_002]
    assert results.steps.groupby("replicate")["ill"].count().tolist() == n_rows
    assert values(results, "ill") == [(n - 1) % 7 for n in n_rows]
    assert values(results, "argmax(ill[20:])") == [26] * 3
    assert values(results, "sum(label)") == [5 * n for n in n_rows]
    n_copied = [stored.ledger_rows for stored in results._results.all_runs.stored]
    assert n_copied[1] < 10 < n_copied[0]
