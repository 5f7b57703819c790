"""Runs keep their arrays and large dictionaries, and `collect.every` paces what is read from a model."""

import zipfile
from datetime import timedelta

import numpy as np
import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from tests.support.commands.inline import call, own_environment
from tests.support.commands.projects import attempt, ran, shared_project

MODELS = """
import numpy as np

def grow(n=3, seed=0):
    rng = np.random.default_rng(seed)
    grid = rng.random((n, n), np.float32)
    return {"n_cells": n * n, "grid": grid, "cases": {f"c{i}": i * n for i in range(300)}}

def tally(seed=0):
    from collections import Counter
    plain = {i: seed + i / 2 for i in range(seed)}
    return {"n": seed, "plain": plain, "counts": Counter(range(seed, 2 * seed))}

def degrees(seed=0):
    return {"of": {i: i % 7 for i in range(seed)}, "edges": {(i, i + 1): i / 2 for i in range(seed)}}

def trips(seed=0):
    from datetime import timedelta
    return {
        "routes": {(f"s{i}", "end"): i for i in range(seed)},
        "dotted": {(f"St. {i}", "end"): i for i in range(seed)},
        "delays": {timedelta(minutes=i - 1): i for i in range(seed)},
        "places": {(i / 2, 1): i for i in range(seed)},
        "links": {((i, 0), (i, 1)): i for i in range(seed)},
    }

def nested(seed=0):
    return {"n": seed, "pairs": [[i, seed] for i in range(seed)], "ragged": [[1], [2] * seed]}

def field(n=3, seed=0):
    return np.full((n, n), n)

def vast(seed=0):
    return {"x": seed, "history": np.broadcast_to(0.0, (1_000, 1_000)), "last": np.eye(2)}

def leaks(seed=0):
    return {"x": seed, "notes": [["password = 'kT9wq2ZxPb71LmQe'"]], "last": np.eye(2)}

class Pile:
    def __init__(self, seed=0):
        self.grid, self.t = np.zeros((2, 3), np.int16), 0

    def step(self):
        self.t += 1
        self.grid[self.t % 2] += self.t

    def is_full(self):
        return self.t >= 7
"""
REPORTERS = """
steps = []

def height(model):
    steps.append(model.t)
    return {"t": model.t, "n_calls": len(steps), "turned": model.grid.T.copy()}
"""
GROW = ("-m", "--model", "m.py:grow", "parameters.n=3,400")
PILE = ("--model", "m.py:Pile", "collect.reporters=r.py", "experiment.replicates=1")


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": MODELS, "r.py": REPORTERS}):
        assert ran(*GROW, name="grow").warnings == []
        yield


def assert_as_by_hand(results):
    found = results.arrays("grid")
    assert found["n"].tolist() == [3, 3, 400, 400]
    for run in found.itertuples():
        expected = np.random.default_rng(run.model_seed).random((run.n, run.n), np.float32)
        np.testing.assert_array_equal(run.array, expected, strict=True)


def test_arrays_and_dictionaries_are_read_back():
    results = quorumlab.load("grow")
    assert_as_by_hand(results)
    assert results.arrays("grid", points="n-400")["replicate"].tolist() == [0, 1]
    cases = results.table("cases", points=["n-3"]).query("replicate == 1")
    assert cases.set_index("key")["value"].to_dict() == {f"c{i}": i * 3 for i in range(300)}
    with pytest.raises(UserError, match="They have: grid"):
        results.arrays("gird")
    with pytest.raises(UserError, match="is an array"):
        results.table("grid")
    with pytest.raises(UserError, match="n-4"):
        results.arrays("grid", points=["n-4"])


def test_keys_that_are_numbers_are_looked_up_at_any_size():
    seeds = ("experiment.seeds=[150,200,201,250]", "experiment.replicates=4", "check_seed=false")
    ran("--model", "m.py:tally", *seeds, name="tally")
    runs = quorumlab.load(
        "tally", metrics=["plain.3", "counts.210", "counts.9", "sum(counts)"]
    ).runs
    assert runs["plain.3"].tolist() == [151.5, 201.5, 202.5, 251.5]
    assert runs["counts.210"].tolist() == [1, 1, 1, 0]
    assert runs["counts.9"].tolist() == [0] * 4
    assert runs["sum(counts)"].tolist() == [150, 200, 201, 250]


def test_nested_lists_are_stacked_unless_they_are_ragged():
    seeds = ("experiment.seeds=[0,1,3]", "experiment.replicates=3", "check_seed=false")
    ran("--model", "m.py:nested", *seeds, name="nested")
    results = quorumlab.load("nested")
    found = [array.tolist() for array in results.arrays("pairs")["array"]]
    assert found == [[[i, n] for i in range(n)] for n in (0, 1, 3)]
    with pytest.raises(UserError, match=r"differ in length.*table\('ragged'\)"):
        results.arrays("ragged")


def test_table_of_a_dictionary_has_the_runs_where_it_is_small():
    sizes = [150, 200, 201, 250]
    seeds = (f"experiment.seeds={sizes}", "experiment.replicates=4", "check_seed=false")
    ran("--model", "m.py:degrees", *seeds, "outcomes.total=sum(of.value)", name="degrees")
    results = quorumlab.load("degrees")
    assert results.to_frame()["total"].tolist() == [sum(i % 7 for i in range(n)) for n in sizes]
    for n, rows in results.table("of").groupby("model_seed"):
        assert dict(zip(rows["key"], rows["value"], strict=True)) == {i: i % 7 for i in range(n)}
    edges = results.table("edges")
    assert edges.groupby("model_seed").size().tolist() == sizes
    assert [(*key, value) for key, value in edges[["key", "value"]].to_numpy()[2:4]] == [
        (2, 3, 1),
        (3, 4, 1.5),
    ]


def test_small_and_large_dictionaries_agree_whatever_their_keys():
    seeds = ("experiment.seeds=[3,201]", "experiment.replicates=2", "check_seed=false")
    ran(
        "--model",
        "m.py:trips",
        *seeds,
        "outcomes.total=sum(places.value)",
        "output.tables=true",
        name="trips",
    )
    results = quorumlab.load("trips")
    numbers = [*range(3), *range(201)]
    keys = {
        "routes": [f"s{i}.end" for i in numbers],
        "dotted": [f"St. {i}.end" for i in numbers],
        "delays": [timedelta(minutes=i - 1) for i in numbers],
        "places": [[i / 2, 1] for i in numbers],
        "links": [[[i, 0], [i, 1]] for i in numbers],
    }
    for name, expected in keys.items():
        table = results.table(name)
        np.testing.assert_array_equal(table["key"].tolist(), expected)
        assert table["value"].tolist() == numbers
    thirds = ["dotted.St. 2.end", "delays.0:01:00", "places.1.1", "links.2.0.2.1"]
    runs = quorumlab.load("trips", metrics=thirds).runs
    assert runs["total"].tolist() == [3, 200 * 201 / 2]
    assert (runs[thirds] == 2).all(axis=None)


def test_run_may_return_only_an_array():
    done = ran(
        "-m", "--model", "m.py:field", "parameters.n=2,3", "output.tables=true", name="field"
    )
    assert "no single numbers, only result" in done.said
    found = quorumlab.load("field").arrays("result")
    assert [run.array.sum() for run in found.itertuples()] == [8, 8, 27, 27]


@pytest.mark.nightly
def test_reused_runs_have_their_arrays():
    assert "(4 reused)" in ran(*GROW, name="again").said
    assert_as_by_hand(quorumlab.load("again"))


@pytest.mark.nightly
def test_damaged_and_lost_arrays_are_restored():
    results = quorumlab.load("grow")
    run_id = results.runs["run_id"].iloc[-1]
    file = results.files(run_id)["arrays/grid.npy"]
    file.write_bytes(file.read_bytes()[:-1] + b"\x7f")
    done = call("verify", "grow", columns=400)
    assert "its array grid has changed" in done.out + done.err
    assert "the array grid is restored" in call("replay", run_id).out
    file.write_bytes(file.read_bytes()[:-4])
    assert call("resume", "grow").code == 0
    assert_as_by_hand(quorumlab.load("grow"))


@pytest.mark.nightly
def test_archive_has_the_arrays_without_secrets(tmp_path):
    ran("--model", "m.py:leaks", name="leaks")
    archive = str(tmp_path / "e.zip")
    done = call("archive", "grow", "leaks", archive, "--include", "m.py")
    assert done.code == 0, done
    with zipfile.ZipFile(archive) as packed:
        arrays = [name.rpartition("/")[2] for name in packed.namelist() if name.endswith(".npy")]
    assert sorted(arrays) == ["grid.npy"] * 4 + ["last.npy"] * 2
    with own_environment():
        done = call("reproduce", archive, str(tmp_path / "again"), "--yes")
    assert done.code == 0, done


def test_gigabytes_need_a_choice_after_the_first_run():
    vast = ("--model", "m.py:vast", "experiment.name=vast")
    refused = attempt(*vast, "experiment.replicates=200", "check_seed=false")
    assert "200 runs would store about 1.6 GB for history, last" in refused.err
    assert "'collect.keep=[history,last]'" in refused.err
    assert quorumlab.load("vast").runs["state"].tolist().count("finished") < 10
    assert "has no lats" in attempt(*vast[:2], "collect.keep=[lats]").err
    ran(*vast[:2], "collect.keep=[last]", name="last")
    results = quorumlab.load("last")
    assert list(results.files(results.runs["run_id"][0])) == ["arrays/last.npy"]


def test_extended_run_has_the_arrays_and_series_of_its_end():
    settings = (*PILE, "collect.attributes=[grid]", "collect.every=4", "checkpoint.every=3")
    assert ran(*settings, "simulation.steps=6", name="pile").warnings == []
    done = ran(*settings, "simulation.steps=9", name="pile")
    assert (done.values("height.t"), done.runs[0]["resumed_from_step"]) == ([9], 6)
    assert done.values("height.n_calls") == [3]
    results = quorumlab.load("pile")
    assert results.steps["height.t"].dropna().tolist() == [4, 8]
    assert results.arrays("grid")["array"][0].tolist() == [[20] * 3, [25] * 3]
    assert results.arrays("height.turned")["array"][0].tolist() == [[20, 25]] * 3


@pytest.mark.parametrize(("every", "length", "n_calls"), [(5, 10, 2), (-1, 7, 1)])
def test_reporters_and_stop_when_follow_the_period(every, length, n_calls):
    done = ran(*PILE, f"collect.every={every}", "stop_when=is_full")
    assert (done.values("height.t"), done.values("height.n_calls")) == ([length], [n_calls])
    assert done.warnings == []


def test_files_that_would_fill_the_disk_stop_the_experiment(monkeypatch):
    monkeypatch.setattr("quorumlab.tasks.guards.large_data.free_bytes", lambda _: 10**6)
    model = "head -c 100000 /dev/zero > field.bin; echo result: {seed}"
    refused = attempt("--model", model, "experiment.replicates=50", "check_seed=false")
    assert refused.code == 2
    assert "50 runs would store about 5.0 MB for the files that they write" in refused.err
