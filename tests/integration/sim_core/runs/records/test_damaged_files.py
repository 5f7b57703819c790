"""No reader gives the values of a stored table or array that differs from its hash in the ledger."""

import io
import re
import sqlite3
from contextlib import closing
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import quorumlab
from quorumlab.sim_core.errors import WorkspaceError
from tests.support.commands.inline import call, own_environment
from tests.support.commands.projects import attempt, ran, shared_project

MODEL = """
import random
import numpy as np

def run(n=3, seed=0):
    draw = random.Random(1).random
    rows = [{"cost": 5.0, "noise": draw()} for _ in range(n)]
    return {"y": 1, "heat": np.full((200, 200), 5.0), "rows": rows}
"""
FIGURE = """
import matplotlib.pyplot as plt

def heat(results):
    mean = results.arrays("heat")["array"][0].mean()
    figure, axes = plt.subplots()
    axes.bar(["mean"], [mean])
    return figure
"""
STUDY = ("--model", "m.py:run", "check_seed=false", "experiment.replicates=1")
LARGE = 20_000
"""A table with so many rows has a file of its own. A smaller one is packed."""


@pytest.fixture(autouse=True)
def _project(tmp_path_factory):
    with own_environment(), shared_project(tmp_path_factory, {"m.py": MODEL, "f.py": FIGURE}):
        yield


def zero_the_array():
    (file,) = Path("workspace/run_files").rglob("heat.npy")
    np.save(file, np.zeros((200, 200)))


def with_zero_costs(content):
    table = pq.read_table(pa.BufferReader(content))
    costs = pa.array(np.zeros(len(table)))
    changed = io.BytesIO()
    pq.write_table(table.set_column(table.column_names.index("cost"), "cost", costs), changed)
    return changed.getvalue()


def zero_the_table():
    for file in Path("workspace/run_files").rglob("rows.parquet"):
        file.write_bytes(with_zero_costs(file.read_bytes()))
        return
    with closing(sqlite3.connect("workspace/run_files/small.db")) as database, database:
        database.create_function("zeroed", 1, with_zero_costs)
        database.execute("UPDATE file SET content = zeroed(content) WHERE name LIKE 'tables/%'")


def heat(results):
    return results.arrays("heat")["array"][0].mean()


def cost(results):
    return results.table("rows", columns=["cost"])["cost"].mean()


@pytest.mark.parametrize(
    ("damage", "read", "n_rows"),
    [(zero_the_array, heat, 3), (zero_the_table, cost, 3), (zero_the_table, cost, LARGE)],
)
def test_changed_values_are_refused_until_the_advice_restores_them(damage, read, n_rows, tmp_path):
    ran(*STUDY, f"parameters.n={n_rows}", name="e")
    results = quorumlab.load("e")
    assert read(results) == 5
    damage()
    with pytest.raises(WorkspaceError, match="has changed") as refusal:
        read(results)
    with pytest.raises(WorkspaceError, match="has changed"):
        results.files(results.runs["run_id"][0])
    for command, target in (("export", tmp_path / "out"), ("archive", tmp_path / "out.zip")):
        done = call(command, "e", str(target), columns=400)
        assert (done.code, "has changed" in done.err, target.exists()) == (2, True, False), done
    run = re.search(r"quorumlab replay (\w+)", str(refusal.value))[1]
    assert call("replay", run).code == 0
    assert read(quorumlab.load("e")) == 5


@pytest.mark.parametrize(
    "use",
    [
        "output.tables=true",
        "validation.expectations=[{type:expect_column_values_to_be_between,table:rows,kwargs:{column:cost,max_value:9}}]",
    ],
)
def test_another_experiment_makes_no_result_of_a_changed_table(use):
    ran(*STUDY, f"parameters.n={LARGE}", name="e")
    zero_the_table()
    done = attempt(
        *STUDY, f"parameters.n={LARGE}", use, "validation.mode=strict", "experiment.name=other"
    )
    assert re.search(r"the table rows in \S+ has changed", done.out + done.err), done
    assert not list(Path("workspace/experiments/other").rglob("0*.parquet"))


def test_figure_function_does_not_draw_a_changed_array():
    ran(*STUDY, name="e")
    zero_the_array()
    done = attempt(*STUDY, "output.plots=true", "+figures.heat=f.py:heat", "experiment.name=e")
    assert re.search(r"the array heat in \S+ has changed", done.out + done.err), done
    assert not list(Path("workspace/experiments/e/plots").glob("heat.*"))
