"""Reading an experiment does only the work that is asked for, and reads short runs together."""

import shutil
import sqlite3
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pandas as pd
import pyarrow.parquet as pq
import pytest

import quorumlab
from quorumlab import UserError
from quorumlab.sim_core.results.series import steps
from tests.support.commands.inline import QUICK, call, own_environment
from tests.support.commands.projects import shared_project

SETTINGS = (*(f"{key}={value}" for key, value in QUICK.items()), "check_seed=false")
MODEL = """
    def simulate(size=1, seed=0):
        return {
            "total": size + seed % 7,
            "level": [size, None, 3.0 * size],
            "depth": [0.5, 1.5],
            "grid": [[size, 0], [0, size]],
            "rules": [{"rule": rule, "wait": size * len(rule)} for rule in ("a", "bb")],
        }

    class Frog:
        def __init__(self, seed=0):
            self.hops = 0

        def step(self):
            self.hops += 1
            return {"hops": self.hops}
"""
SIZES = [1, 2, 3]
REPLICATES = 4


def run(name, *overrides, sizes=SIZES, **arguments):
    return quorumlab.run(
        *SETTINGS,
        *overrides,
        model="pond.py:simulate",
        parameters={"size": sizes},
        name=name,
        replicates=REPLICATES,
        quiet=True,
        **arguments,
    )


@pytest.fixture(scope="module", autouse=True)
def pond(tmp_path_factory):
    with own_environment(), shared_project(tmp_path_factory, {"pond.py": MODEL}):
        run("rules", "within=[rule]")
        yield run("pond")


@pytest.fixture
def connections(monkeypatch):
    """Counts the connections to the database of small files."""
    counts = Counter()
    connect = sqlite3.connect

    def counted(address, *arguments, **options):
        counts["small"] += "small.db" in str(address)
        return connect(address, *arguments, **options)

    monkeypatch.setattr(sqlite3, "connect", counted)
    return counts


def test_load_imports_nothing_that_simulates_or_draws():
    code = "import sys, quorumlab; quorumlab.load('pond').means; print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    assert not {"numba", "matplotlib", "altair", "prefect", "mlflow", "scipy.stats"} & {*modules}


def test_steps_are_read_once_and_only_when_they_are_used(monkeypatch):
    calls = []

    def counted(*arguments):
        calls.append(arguments)
        return steps.steps_frame(*arguments)

    monkeypatch.setattr("quorumlab.sim_core.results.results.steps_frame", counted)
    results = quorumlab.load("pond")
    assert results.answer
    assert len(results.means) == len(SIZES)
    assert not calls
    assert results.steps is results.steps
    assert results.steps.query("step == 2").groupby("size")["level"].mean().tolist() == [3, 6, 9]
    assert len(calls) == 1


def test_steps_of_deleted_runs_are_not_taken_from_those_that_got_their_numbers(tmp_path):
    gone = run("gone", sizes=[5], workspace=tmp_path / "w")
    assert call("clean", "gone", "--yes", "--workspace", str(tmp_path / "w")).code == 0
    run("next", sizes=[6], workspace=tmp_path / "w")
    for read in (
        lambda: gone.steps,
        lambda: gone.bands("level"),
        lambda: gone.percentiles(metrics=["min(depth)"]),
    ):
        with pytest.raises(UserError, match="have been deleted"):
            read()
    shutil.rmtree(tmp_path / "w")
    with pytest.raises(UserError, match="no workspace at"):
        _ = gone.steps
    assert gone.means["size"].tolist() == [5]


def test_steps_of_deleted_runs_are_not_taken_from_their_repetitions(tmp_path):
    def walk(n_steps):
        return quorumlab.run(
            *SETTINGS,
            model="pond.py:Frog",
            steps=n_steps,
            replicates=1,
            name="frog",
            workspace=tmp_path / "w",
            quiet=True,
        )

    short = walk(3)
    long = walk(6)
    assert short.steps["hops"].tolist() == [1, 2, 3]
    assert call("clean", "frog", "--yes", "--workspace", str(tmp_path / "w")).code == 0
    walk(2)
    with pytest.raises(UserError, match="have been deleted"):
        _ = long.steps


@pytest.mark.parametrize(
    "read",
    [
        pytest.param(lambda results: results.table("rules"), id="table"),
        pytest.param(lambda results: results.arrays("grid"), id="arrays"),
        pytest.param(lambda _: quorumlab.load("rules"), id="within"),
        pytest.param(lambda _: call("export", "pond", "counted"), id="export"),
        pytest.param(lambda _: call("archive", "pond", "counted.zip"), id="archive"),
    ],
)
def test_small_files_of_all_runs_share_a_connection(pond, connections, read):
    read(pond)
    assert 1 <= connections["small"] <= 2


def test_short_runs_are_exported_in_one_row_group(pond):
    assert call("export", "pond", "out").code == 0
    for file in ("ledger/block", "ledger/step_metric", "tables/rules"):
        assert pq.read_metadata(Path("out", f"{file}.parquet")).num_row_groups == 1
    runs = list(zip(pond.runs["run_id"], pond.runs["parameters.size"], strict=True))
    values = pq.read_table("out/ledger/step_metric.parquet").to_pylist()
    assert [tuple(row.values()) for row in values if row["name"] in ("depth", "level")] == [
        (key, *row)
        for key, size in runs
        for row in [
            (0, "depth", 0.5),
            (0, "level", size),
            (1, "depth", 1.5),
            (1, "level", None),
            (2, "level", 3 * size),
        ]
    ]
    rules = pd.read_parquet("out/tables/rules.parquet")
    assert rules[["run_id", "wait"]].to_numpy().tolist() == [
        [key, n * size] for key, size in runs for n in (1, 2)
    ]
