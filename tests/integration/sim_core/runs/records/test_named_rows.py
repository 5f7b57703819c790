"""A table with names in its first column means the same in all runs, whatever its length."""

import math

import pandas as pd
import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from tests.support.commands.projects import attempt, ran, shared_project

MODELS = """
from collections import defaultdict

import pandas as pd

def returned(seed=0):
    kinds = [f"kind{i % 3}" for i in range(seed)] if seed < 10 else [f"kind{i}" for i in range(seed)]
    return pd.DataFrame({"kind": kinds, "cost": [2.0 + i for i in range(seed)]})

def nested(seed=0):
    return {"n": seed, "claims": returned(seed)}

def indexed(seed=0):
    return {"n": seed, "claims": returned(seed).set_index("kind")}

def written(seed=0):
    returned(seed).to_csv("claims.csv", index=False)

def timed(seed=0):
    delays = ["500 ms", "2 s", "250 ms", "1 s", "1 s"][:seed]
    returned(seed).assign(cost=delays).to_csv("claims.csv", index=False)

def stations(seed=0):
    return pd.DataFrame({"station": list("ABC")[:seed], "wait_time": [9.0, 4, 7][:seed]})

def logged(seed=0):
    log = [{"event": ["arrive", "leave"][i % 2], "time": i, "queue": 10 + i} for i in range(seed)]
    pd.DataFrame(log).to_csv("log.csv", index=False)

class Desk:
    def __init__(self, as_frame=False, seed=0):
        self._as_frame, self._seed = as_frame, seed

    def run(self):
        self.served = 10 + self._seed
        names = defaultdict(list, desk=["Ann", "Ann", "Bo"])
        return pd.DataFrame(names) if self._as_frame else names
"""
SIZES = [1, 2, 3, 5, 250]
"""One row, distinct names, repeated names, and too many names."""


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": MODELS}):
        yield


def runs_of(model, sizes, *settings, name=None):
    seeds = (f"experiment.seeds={sizes}", f"experiment.replicates={len(sizes)}", "check_seed=false")
    ran("--model", f"m.py:{model}", *seeds, *settings, name=name or model)
    return quorumlab.load(name or model).to_frame()


@pytest.mark.parametrize(
    ("model", "column", "first_row", "settings"),
    [
        ("returned", "cost", "kind0", ()),
        ("nested", "claims.cost", "claims.kind0", ()),
        ("indexed", "claims.cost", "claims.cost.kind0", ()),
        ("written", "cost", "kind0", ("collect.file=claims.csv",)),
    ],
)
def test_columns_and_rows_cover_all_runs(model, column, first_row, settings):
    runs_of(model, SIZES, *settings, f"outcomes.paid=sum({column})")
    costs = [pd.Series([2.0 + i for i in range(size)]) for size in SIZES]
    expected = {
        "paid": [each.sum() for each in costs],
        f"mean({column})": [each.mean() for each in costs],
        f"max({column}[1:4])": [each[1:4].max() for each in costs],
    }
    runs = quorumlab.load(model, metrics=list(expected)).to_frame()
    for name, values in expected.items():
        assert runs[name].tolist() == pytest.approx(values, nan_ok=True), name
    assert column not in runs
    third_row = first_row.replace("kind0", "kind2")
    found = quorumlab.load(model, metrics=[third_row]).runs[third_row]
    assert found.tolist() == pytest.approx([math.nan, math.nan, 4, 4, 4], nan_ok=True)
    with pytest.raises(UserError, match=r"as in sum\(\w+\.cost\)\[kind=kind0\]"):
        quorumlab.load(model, metrics=[first_row])


def test_outcome_with_a_repeated_label_is_refused_and_the_runs_stay_readable():
    seeds = ("experiment.seeds=[2,5]", "check_seed=false", "experiment.name=repeated")
    done = attempt("--model", "m.py:nested", *seeds, "outcomes.first=claims.kind0")
    assert (done.code, "sum(claims.cost)[kind=kind0]" in done.err) == (2, True), done
    assert quorumlab.load("repeated").runs["first"][0] == 2


def test_table_without_rows_hides_no_column_of_the_others():
    runs = runs_of("nested", [0, 2], "outcomes.paid=sum(claims.cost)", name="none")
    assert runs["paid"].tolist() == [0, 5]


def test_cells_with_units_are_converted_like_those_of_the_other_runs():
    runs = runs_of("timed", [1, 2, 3, 5], "collect.file=claims.csv", "outcomes.paid=sum(cost)")
    assert runs["paid"].tolist() == pytest.approx([500, 2_500, 2_750, 4_750])
    assert quorumlab.load("timed", metrics=["kind2"]).runs["kind2"].tolist()[2:] == [250, 250]


def test_short_log_with_a_clock_is_a_course_like_the_others():
    runs = runs_of("logged", [1, 2, 4, 5], "collect.file=log.csv", "outcomes.low=min(queue)")
    assert runs[["low", "queue"]].to_numpy().T.tolist() == [[10] * 4, [10, 11, 13, 14]]


def test_column_that_is_only_named_like_a_clock_has_no_last_value():
    runs = runs_of("stations", [1, 3], "outcomes.total=sum(wait_time)")
    assert runs["total"].tolist() == [9, 20]
    assert "wait_time" not in runs


@pytest.mark.parametrize("as_frame", ["false", "true"])
def test_model_that_returns_only_names_gives_its_attributes(as_frame):
    runs = runs_of("Desk", [1, 2], f"parameters.as_frame={as_frame}", name=f"desk-{as_frame}")
    assert runs["served"].tolist() == [11, 12]
    assert "ndim" not in runs
