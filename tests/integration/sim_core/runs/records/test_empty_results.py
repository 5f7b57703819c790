"""A run without events counts as 0 in a sum. Left out, it would raise the mean of its point."""

import math

import pandas as pd
import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from tests.support.commands.projects import attempt, ran, shared_project

MODELS = """
from collections import Counter, defaultdict

import numpy as np
import pandas as pd

def insure(seed=0):
    costs = [2.0] * seed
    return {
        "listed": costs,
        "array": np.array(costs),
        "series": pd.Series(costs),
        "records": [{"cost": cost} for cost in costs],
        "frame": pd.DataFrame({"cost": costs}),
        "log": pd.DataFrame([{"cost": cost} for cost in costs]),
        "by_day": dict(enumerate(costs)),
        "counts": Counter(dict.fromkeys(range(seed), 2)),
        "unknown": costs or None,
        "diverged": costs or [np.nan, np.nan],
    }

def losses(seed=0):
    found = defaultdict(list)
    for kind in ("fire", "flood")[:seed]:
        found[kind] += [3, 3]
    diverged = [1, 2] if seed else [np.nan, np.nan]
    return {"loss": found, "plain": dict(found), "result": [1] * seed, "diverged": diverged}

def tries(seed=0):
    return {"errors": {}, "rows": [{"kind": kind, "y": seed} for kind in "ab"]}

def queue(seed=0):
    return {"waits": [3, 1, 4, 1, 5, 9][:seed], "served": seed}

def records(seed=0):
    return [{"cost": 2.0}] * seed

def by_key(seed=0):
    return defaultdict(list, {"cost": [2.0] * seed} if seed else {})

def frame(seed=0):
    return pd.DataFrame(records(seed))

class Receipt:
    pass

def announce(seed=0):
    print("cost:", seed)
    return Receipt()

class Ward:
    def __init__(self, seed=0):
        self.n, self.t, self.waits, self.bills = seed, 0, [], []

    def step(self):
        self.t += 1
        self.running = self.t <= self.n
        if self.running:
            self.waits.append(self.t)
            self.bills.append({"cost": 2.0})

    def log(self):
        return pd.DataFrame(self.bills)

class Reporting(Ward):
    def metrics(self):
        return {"log": self.log(), "state": pd.DataFrame({"day": [self.t]}), "t": self.t}

class Unseen:
    def __init__(self, seed=0):
        self._ward = Ward(seed)

    def step(self):
        self._ward.step()
"""
SCRIPT = "SEED = 1\ncosts = [2.0] * SEED\n"
PRINTING = "SEED = 1\nprint('cost:', SEED)\n"
REPORTER = "def bills(model):\n    return model._ward.log()\n"
SUMS = (
    "listed",
    "array",
    "series",
    "records.cost",
    "frame.cost",
    "log.cost",
    "by_day.value",
    "counts.value",
)


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    files = {"m.py": MODELS, "script.py": SCRIPT, "printing.py": PRINTING, "bills.py": REPORTER}
    with shared_project(tmp_path_factory, files):
        yield


def runs_of(name, sizes, *arguments):
    seeds = (f"experiment.seeds={sizes}", f"experiment.replicates={len(sizes)}", "check_seed=false")
    ran(*arguments, *seeds, name=name)
    return quorumlab.load(name).to_frame()


@pytest.mark.parametrize("sizes", [[0, 250], [0, 3, 250]])
def test_sum_of_no_items_is_zero(sizes):
    name = f"insure-{len(sizes)}"
    outcomes = [f"outcomes.total{n}=sum({each})" for n, each in enumerate(SUMS)]
    runs = runs_of(name, sizes, "--model", "m.py:insure", *outcomes)
    for n, each in enumerate(SUMS):
        assert runs[f"total{n}"].tolist() == [2 * size for size in sizes], each
    others = ["sum(listed>1)", "mean(listed)", "sum(unknown)", "sum(diverged)"]
    first = quorumlab.load(name, metrics=others).to_frame().iloc[0]
    assert first[others].tolist() == pytest.approx([0, math.nan, math.nan, math.nan], nan_ok=True)


@pytest.mark.parametrize(
    ("name", "arguments"),
    [
        ("records", ("m.py:records", "outcomes.total=sum(cost)")),
        ("by_key", ("m.py:by_key", "outcomes.total=sum(cost)")),
        ("frame", ("m.py:frame", "outcomes.total=sum(cost)")),
        ("script", ("script.py", "collect.attributes=[costs]", "outcomes.total=sum(costs)")),
    ],
)
def test_empty_list_may_be_the_only_result(name, arguments):
    runs = runs_of(name, [0, 3], "--model", *arguments)
    assert runs["total"].tolist() == [0, 6]
    assert "ndim" not in runs  # an attribute of the empty frame


def test_container_may_be_empty_in_all_runs():
    runs_of("nothing", [0], "--model", "m.py:insure")
    totals = [*(f"sum({each})" for each in SUMS), "records.cost.count", "sum(log.cost)[kind=a]"]
    undefined = ["records.cost.mean", "log.fire"]
    results = quorumlab.load("nothing", metrics=[*totals, *undefined, "counts.3"])
    assert (results.runs[[*totals, "counts.3"]] == 0).all(axis=None)
    assert results.runs[undefined].isna().all(axis=None)
    assert results.table("records", columns=["cost"])["cost"].tolist() == []


def test_missing_key_is_an_empty_list_only_if_the_dictionary_is_empty_or_says_so():
    runs_of("losses", [0, 1, 2], "--model", "m.py:losses", "outcomes.floods=sum(loss.flood)")
    runs = quorumlab.load("losses", metrics=["sum(plain.flood)", "sum(diverged)"]).to_frame()
    assert runs["floods"].tolist() == [0, 0, 6]
    assert runs["sum(plain.flood)"].isna().tolist() == [False, True, False]
    assert runs["sum(diverged)"].isna().tolist() == [True, False, False]


def test_empty_dictionary_hides_no_misspelt_column():
    done = attempt("--model", "m.py:tries", "within=[kinds]")
    assert (done.code, "did you mean kind" in done.err) == (2, True), done


@pytest.mark.parametrize("model", ["printing.py", "m.py:announce"])
def test_model_that_only_prints_is_no_empty_container(model, request):
    name = f"prints-{request.node.callspec.indices['model']}"
    runs_of(name, [1], "--model", model)
    with pytest.raises(UserError, match="did you mean cost"):
        quorumlab.load(name, metrics=["sum(costs)"])


def test_lists_of_a_stepped_model_give_statistics_over_their_items():
    sums = (
        "outcomes.waited=sum(waits)",
        "outcomes.paid=sum(bills.cost)",
        "outcomes.logged=sum(log.cost)",
    )
    model = ("--model", "m.py:Ward", "collect.attributes=[t,waits,bills,log]")
    runs = runs_of("ward", [0, 3], *model, *sums)
    assert runs[["waited", "paid", "logged"]].to_numpy().tolist() == [[0, 0, 0], [6, 6, 6]]
    others = ["mean(waits)", "waits.count", "sum(t[2:])", "sum(t[2:-1])"]
    results = quorumlab.load("ward", metrics=others)
    empty, filled = results.to_frame()[others].to_numpy().tolist()
    assert (empty, filled) == (pytest.approx([math.nan, 0, 0, 0], nan_ok=True), [2, 3, 9, 2 + 3])
    assert "value" not in results.table("bills")


def test_window_of_a_returned_list_is_a_slice():
    sizes = [0, 1, 2, 3, 6]
    runs_of("queue", sizes, "--model", "m.py:queue")
    windows = {"2:": slice(2, None), "2:5": slice(2, 5), ":4": slice(4), "1:-1": slice(1, -1)}
    for text, window in windows.items():
        by_hand = [pd.Series([3, 1, 4, 1, 5, 9][:size][window], dtype=float) for size in sizes]
        for function in ("sum", "mean", "median", "max", "std"):
            name = f"{function}(waits[{text}])"
            found = quorumlab.load("queue", metrics=[name]).to_frame()[name].tolist()
            expected = [items.agg(function) for items in by_hand]
            assert found == pytest.approx(expected, nan_ok=True), name
    third_last = quorumlab.load("queue", metrics=["waits[-3]"]).to_frame()["waits[-3]"].tolist()
    assert third_last == pytest.approx([math.nan, math.nan, math.nan, 3, 1], nan_ok=True)


@pytest.mark.parametrize(
    "model",
    [
        ("m.py:Reporting",),
        ("m.py:Reporting", "collect.keep=[log]"),
        ("m.py:Ward", "collect.attributes=[log]"),
        ("m.py:Ward", "collect.attributes=[t,log]", "collect.keep=[]"),
    ],
    ids=["returned", "kept", "named", "named-and-not-kept"],
)
def test_growing_data_frame_is_a_table_also_while_it_has_one_row(model, request):
    name = f"growing-{request.node.callspec.id}"
    runs = runs_of(name, [0, 1, 3], "--model", *model, "outcomes.paid=sum(log.cost)")
    assert runs["paid"].tolist() == [0, 2, 6]
    assert "log.cost" not in runs
    assert quorumlab.load(name).table("log")["cost"].tolist() == [2] * 4


def test_data_frame_that_keeps_one_row_gives_series():
    model = ("--model", "m.py:Reporting", "collect.keep=[]")
    runs = runs_of("state", [1, 3], *model, "outcomes.days=sum(state.day)")
    with pytest.raises(UserError, match="no finished run has the table"):
        quorumlab.load("state").table("log")
    assert runs["days"].tolist() == [1 + 2, 1 + 2 + 3 + 4]


def test_data_frame_of_a_reporter_may_be_the_only_result():
    model = ("--model", "m.py:Unseen", "collect.reporters=bills.py", "simulation.steps=4")
    runs = runs_of("unseen", [0, 1, 3], *model, "outcomes.paid=sum(bills.cost)")
    assert runs["paid"].tolist() == [0, 2, 6]
