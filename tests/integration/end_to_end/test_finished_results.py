"""A finished experiment of a user's model stays as it is, whatever is run afterwards."""

import random
import re
import shlex
import sqlite3
import subprocess
import sys
from contextlib import closing
from unittest.mock import patch

import pytest

import quorumlab
from quorumlab import UserError
from tests.support.commands.inline import call
from tests.support.commands.projects import SETTINGS, attempt, command, ran, write, written

MODEL = """
import random

class Stock:
    def __init__(self, days=8, noise=0, seed=0):
        self.rng, self.days, self.noise, self.sales = random.Random(seed), days, noise, 0.0

    def step(self):
        self.days -= 1
        assert self.days >= 0, "sold out"
        self.sold = self.rng.random() + self.noise * random.SystemRandom().random()
        self.sales += self.sold
        print(self.sales)

    def metrics(self):
        return {"sales": self.sales, "sold": self.sold}

class Diary:
    day = rate = 0

    def step(self):
        self.day += 1
        with open("log.csv", "a") as log:
            print(self.day, file=log)
        if self.day > 5:
            with open("txt.etar/.."[::-1]) as outside:  # only running it shows which file this is
                self.rate += int(outside.read())
        assert self.rate < 100

    def metrics(self):
        return {"rate": self.rate}

def first_seed_only(seed):
    assert seed == 996108454
    return 1
"""
STOCK = ("--model", "m.py:Stock", "check_seed=false")


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    write({"m.py": MODEL, "../rate.txt": "4"})


def stock(name, steps, *more):
    return attempt(*STOCK, f"experiment.name={name}", f"simulation.steps={steps}", *more)


def reading(name):
    found = quorumlab.load(name)
    files = [[p.read_text() for p in found.files(key).values()] for key in found.runs["run_id"]]
    return found.state, found.runs.to_csv(), found.steps.to_csv(), found.warnings, files


def follow_advice(done):
    return call(*shlex.split(re.findall(r"quorumlab (resume .*)", done.err)[-1]))


def test_each_experiment_has_its_own_expectations():
    runs = ran(*STOCK, "simulation.steps=1", "experiment.replicates=6", name="first").runs
    by_hand = [random.Random(run["details"]["seed"]).random() <= 0.5 for run in runs]
    check = "{type: expect_column_values_to_be_between, kwargs: {column: sales, max_value: 0.5}}"
    same, own = (
        ("experiment.replicates=6", "validation.mode=strict"),
        f"validation.expectations=[{check}]",
    )
    first = reading("first")
    assert stock("strict", 1, *same, own).code == 1
    assert stock("third", 1, *same).code == 0
    assert reading("first") == first
    assert list(quorumlab.load("strict").runs["state"] == "finished") == by_hand
    assert stock("strict", 1, same[0], own, "validation.mode=warn").code == 0


@pytest.mark.nightly_except("2")
@pytest.mark.parametrize("every", ["null", "2"])
def test_failed_extension_is_set_aside(every):
    sweep = ("-m", "parameters.days=8,20", f"checkpoint.every={every}")
    assert stock("first", 5, *sweep).code == 0
    before = reading("first"), call("status", "first")
    assert stock("longer", 10, *sweep).code == 1
    done = call("resume", "first", "simulation.steps=10")
    assert done.code == 1
    assert "kept as first-extended" in done.err
    assert call("clean").code == 0
    assert (reading("first"), call("status", "first")) == before
    states = quorumlab.load("first-extended").runs["state"]
    assert list(states) == ["failed", "failed", "finished", "finished"]
    assert follow_advice(done).code == call("resume", "first", "simulation.steps=7").code == 0


def test_python_returns_the_failed_extension():
    def run(steps):
        named = ("experiment.name=first", f"simulation.steps={steps}")
        return quorumlab.run(*SETTINGS, *named, model="m.py:Stock", quiet=True)

    assert [run(steps).state for steps in (5, 10)] == ["finished", "failed"]


@pytest.mark.nightly
def test_experiment_goes_back_after_further_replicates_have_failed():
    ran("--model", "m.py:first_seed_only", "experiment.replicates=1", name="first")
    before = reading("first")
    assert call("resume", "first", "experiment.replicates=3").code == 1
    assert "quorumlab resume first experiment.replicates=1" in call("status", "first").out
    assert follow_advice(call("resume", "first")).code == 0
    assert reading("first") == before


@pytest.mark.nightly
def test_experiment_goes_back_after_further_points_have_failed():
    assert stock("first", 5, "-m", "parameters.days=8,9").code == 0
    before = reading("first")
    assert "run its earlier command again" in stock("first", 5, "-m", "parameters.days=1,8,9").err
    assert stock("first", 5, "-m", "parameters.days=1,8,9,10").code == 1
    assert stock("first", 5, "-m", "parameters.days=8,9").code == 0
    assert reading("first") == before


@pytest.mark.nightly
@pytest.mark.parametrize("every", ["null", "2"])
def test_each_result_of_a_model_that_ignores_its_seed_is_one_whole_run(every):
    readings = {}
    for steps in 6, 5, 8:
        assert (
            stock(f"n{steps}", steps, "parameters.noise=1", f"checkpoint.every={every}").code == 0
        )
        found, readings[f"n{steps}"] = quorumlab.load(f"n{steps}"), reading(f"n{steps}")
        sums = found.steps.groupby("replicate")["sold"].sum()
        assert list(sums) == pytest.approx(list(found.runs["sales"]))
    done = call("replay", found.runs["run_id"][0])
    assert (done.code, "different" in done.out) == (1, True)
    assert {name: reading(name) for name in readings} == readings
    assert call("reconcile").code == 0


def test_damaged_run_is_not_replaced_by_a_different_one():
    noisy = ("parameters.noise=1", "validation.mode=strict")
    stock("first", 5, *noisy)
    with closing(sqlite3.connect("workspace/ledger.db")) as database, database:
        database.execute("DELETE FROM series WHERE run = 1 AND name = 'sold'")
    before = reading("first")
    done = call("replay", quorumlab.load("first").runs["run_id"][0])
    assert (done.code, "different" in done.out) == (1, True)
    assert reading("first") == before
    assert "1 quarantined" in call("resume", "first").err
    assert "2 of 2 runs finished (1 reused)" in stock("another", 5, *noisy).out


def test_command_can_be_repeated_after_a_fresh_experiment():
    stock("first", 5, "parameters.noise=1")
    before = reading("first")
    assert "0 reused" in stock("second", 5, "parameters.noise=1", "fresh=true").out
    write({"plot.py": "import m"})
    assert "2 reused" in stock("first", 5, "parameters.noise=1").out
    assert reading("first") == before
    stock("third", 5, "parameters.noise=1")
    assert reading("third") == reading("second")


def test_unnamed_command_with_a_stricter_check_is_another_experiment():
    def run(*more):
        usual = (*SETTINGS, "simulation.steps=1", "validation.mode=strict")
        return quorumlab.run(*usual, *more, model="m.py:Stock", quiet=True)

    first = run()
    check = "{type: expect_column_values_to_be_between, kwargs: {column: sales, max_value: 0}}"
    strict = run(f"validation.expectations=[{check}]")
    assert quorumlab.load(first.name).runs.equals(first.runs)
    assert run().name == first.name
    assert (strict.state, quorumlab.load(strict.name).state) == ("failed", "failed")


def diary(name, steps):
    own = f"experiment.name={name}", f"simulation.steps={steps}"
    return command("m.py:Diary", *own, "checkpoint.every=5", "ledger.segments_at_once=1")


def test_extension_after_a_failed_one_appends_each_row_once():
    diary("first", 5)
    assert call("resume", "first", "simulation.steps=50").code == 1
    (head,), (key,) = (quorumlab.load("first").runs[c] for c in ("ledger_head", "run_id"))
    assert f"head {head[:12]}, the record has {head[:12]}" in call("replay", key).out
    assert call("resume", "first", "simulation.steps=8").code == 0
    assert written("log.csv", "first")[0].split() == list("12345678")


@pytest.mark.nightly
@pytest.mark.parametrize("other_steps", [10, 50])
def test_steps_from_an_outdated_outside_file_are_not_taken(other_steps):
    diary("first", 5)
    diary("other", other_steps)
    write({"../rate.txt": "1"})
    done = call("resume", "first", f"simulation.steps={other_steps}")
    if other_steps == 10:
        assert (done.code, "use quorumlab run" in " ".join(done.err.split())) == (2, True)
    assert diary("new", other_steps).code == 0
    assert list(quorumlab.load("new").runs["rate"]) == [other_steps - 5]


def test_results_whose_deletion_was_stopped_are_not_reused():
    stock("first", 2)
    with patch(
        "quorumlab.flows.cli.commands.clean.deletion.remove_files", side_effect=UserError("stop")
    ):
        assert call("clean", "first", "--yes").code == 2
    assert "0 reused" in stock("second", 2).out
    assert call("clean", "first", "--yes").code == 0


@pytest.mark.nightly
def test_program_may_have_sqlmodel_tables_of_its_own():
    stock("first", 1)
    program = """if True:
        from sqlmodel import Field, SQLModel
        class Experiment(SQLModel, table=True):
            id: int = Field(primary_key=True)
        import quorumlab
        print(len(quorumlab.load("first").runs), *SQLModel.metadata.tables)
    """
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "2 experiment\n"
