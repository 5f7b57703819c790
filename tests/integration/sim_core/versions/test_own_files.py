"""A result stands or falls with the files that its run has read and written."""

import shutil
from pathlib import Path

import pytest

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, write

PATHS = [
    "f'../data/{city}.txt'",
    "Path('../data') / (city + '.txt')",
    "{'north': '../data/north.txt', 'south': '../data/south.txt'}[city]",
]
MODEL = ("--model", "m.py:f", "check_seed=false")
TABLE = """
import random

def f(seed=0):
    return {{"n": 3, "trips": [{{"minutes": {}.random(), "van": "a"}} for _ in range(3)]}}
"""


@pytest.fixture(autouse=True)
def _beside_the_data(tmp_path, monkeypatch):
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    write({"../data/north.txt": "4", "../data/south.txt": "7"})


def model_that_returns(value):
    write(
        {
            "m.py": f"import os\nfrom pathlib import Path\ndef f(city='north', seed=0): return {value}"
        }
    )


@pytest.mark.parametrize("path", PATHS)
def test_only_the_outside_files_that_an_experiment_has_read_count(path):
    model_that_returns(f"int(open({path}).read())")
    ran(*MODEL, name="north")
    ran(*MODEL, "parameters.city=south", name="south")
    write({"../data/note.txt": "Counted in May.", "../data/south.txt": "70"})
    assert "(2 reused)" in ran(*MODEL, name="north").said
    assert "(2 reused)" in call("resume", "north", "experiment.replicates=3").out
    assert "south.txt" in call("resume", "south", "experiment.replicates=3").err
    both = ran("-m", *MODEL, "parameters.city=north,south", "experiment.replicates=3", name="north")
    assert both.values("result") == [4] * 3 + [70] * 3
    assert quorumlab.load("south").runs["result"].tolist() == [7, 7]


@pytest.mark.parametrize(
    ("value", "after"),
    [
        ("len(os.listdir('../data'))", 3),
        ("os.path.getsize(f'../data/{city}.txt')", 2),
        ("int(os.path.exists('../data/' + 'note.txt'))", 1),
        ("int(os.popen(f'cat ../data/{city}.txt').read())", 40),
    ],
)
def test_folder_counts_if_a_run_has_looked_at_it_in_another_way(value, after):
    model_that_returns(value)
    ran(*MODEL)
    write({"../data/note.txt": "Counted in May.", "../data/north.txt": "40"})
    assert ran(*MODEL).values("result") == [after] * 2


def test_existence_of_a_folder_counts():
    model_that_returns("int(os.path.isdir('../data'))")
    assert ran(*MODEL).values("result") == [1, 1]
    shutil.rmtree("../data")
    assert ran(*MODEL).values("result") == [0, 0]


def cut_off(folder):
    for file in Path(folder).rglob("*.parquet"):
        file.write_bytes(file.read_bytes()[:100])


@pytest.mark.parametrize("lose", [shutil.rmtree, cut_off])
def test_lost_tables_come_back_with_the_ordinary_commands(lose):
    write({"m.py": TABLE.format("random.Random(seed)")})
    ran(*MODEL, "output.tables=true", name="first")
    first = quorumlab.load("first")
    trips = first.table("trips")
    lose("workspace/run_files")
    ran(*MODEL, name="second")
    assert quorumlab.load("second").table("trips").equals(trips)
    assert call("resume", "first").code == 0
    assert quorumlab.load("first").table("trips").equals(trips)
    lose("workspace/run_files")
    ran(*MODEL, "output.tables=true", name="first")
    assert quorumlab.load("first").runs.equals(first.runs)
    assert call("verify", "first").code == 0


def test_lost_table_is_not_replaced_by_another_one():
    write({"m.py": TABLE.format("random.SystemRandom()")})
    ran(*MODEL, name="first")
    shutil.rmtree("workspace/run_files")
    done = attempt(*MODEL, "experiment.name=first")
    assert "different values in trips" in done.out + done.err
    ran(*MODEL, name="another")
    assert len(quorumlab.load("another").table("trips")) == 6
