"""A table with names in its first column means the same in all runs, whatever its length."""

import math

import pandas as pd
import pytest

import quorumlab
from tests.support.commands.projects import ran, shared_project

MODELS = """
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
"""
SIZES = [1, 2, 3, 5, 250]
"""One row, distinct names, repeated names, and too many names."""


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": MODELS}):
        yield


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
    seeds = (f"experiment.seeds={SIZES}", f"experiment.replicates={len(SIZES)}", "check_seed=false")
    ran("--model", f"m.py:{model}", *seeds, *settings, f"outcomes.paid=sum({column})", name=model)
    costs = [pd.Series([2.0 + i for i in range(size)]) for size in SIZES]
    expected = {
        "paid": [each.sum() for each in costs],
        f"mean({column})": [each.mean() for each in costs],
        f"max({column}[1:4])": [each[1:4].max() for each in costs],
    }
    runs = quorumlab.load(model, metrics=list(expected)).to_frame()
    for name, values in expected.items():
        assert runs[name].tolist() == pytest.approx(values, nan_ok=True), name
    assert runs[first_row].tolist()[:4] == pytest.approx([2, 2, 2, math.nan], nan_ok=True)
    assert column not in runs
