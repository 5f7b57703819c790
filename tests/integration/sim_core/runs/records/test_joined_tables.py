"""Small tables of many runs are read from joined copies, but never from a wrong one."""

import runpy
from pathlib import Path

import pandas as pd
import pyarrow.parquet as pq
import pytest

import quorumlab
from quorumlab.sim_core.results.tables.run_tables import RunTables
from tests.support.commands.projects import ran, shared_project

MODEL = """
import random

def insure(scale=1, seed=0):
    rng = random.Random(seed)
    claims = [{"kind": rng.choice("abc"), "paid": scale * rng.random()} for _ in range(seed % 5 + 1)]
    return {"n": len(claims), "claims": claims}
"""
FUNCTIONS = ("sum", "mean", "median", "std", "max", "count")
STUDY = ("--model", "m.py:insure", "check_seed=false", "output.tables=true")


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": MODEL}):
        ran(*STUDY, "experiment.replicates=60", name="e")
        yield


def assert_as_in_pandas(name, scale=1):
    metrics = {f"claims.paid.{function}[kind=a]": function for function in FUNCTIONS}
    runs = quorumlab.load(name, metrics=list(metrics)).runs
    insure = runpy.run_path("m.py")["insure"]
    tables = [pd.DataFrame(insure(scale, seed)["claims"]) for seed in runs["model_seed"]]
    for metric, function in metrics.items():
        expected = [table.query("kind == 'a'")["paid"].agg(function) for table in tables]
        assert runs[metric].tolist() == pytest.approx(expected, nan_ok=True), metric


def test_copy_replaces_the_files_of_the_runs(monkeypatch):
    monkeypatch.delattr(RunTables, "read")
    assert_as_in_pandas("e")


def test_copy_of_other_runs_is_not_used():
    ran(*STUDY, "experiment.replicates=60", "parameters.scale=2", "output.tables=false", name="f")
    assert_as_in_pandas("f", scale=2)


def test_changed_copy_is_not_used():
    (copy,) = Path("workspace/experiments/e/tables/.joined").iterdir()
    content, table = copy.read_bytes(), pq.read_table(copy)
    pq.write_table(table.sort_by("paid"), copy)
    assert_as_in_pandas("e")
    copy.write_bytes(content)
