"""How a model is driven is shown, stored and written down, and a trial harms no file."""

import html
import random
import re
from pathlib import Path

import pytest
import yaml

from tests.support.commands.inline import call
from tests.support.commands.projects import Ran, attempt, ran, write
from tests.support.own_models.without_ledger import SEEDS

FLU = """
import random

class Flu:
    def __init__(self, rate=1.0, seed=None):
        self.random, self.rate, self.cases, self.running = random.Random(seed), rate, 0.0, True

    def step(self):
        self.cases += self.rate + self.random.random()
        self.running = self.cases < 10

    def metrics(self):
        return {"cases": self.cases}
"""
SERVER = """
read request
seed=$(echo "$request" | sed 's/.*"seed": *\\([0-9]*\\).*/\\1/')
echo "{\\"done\\": true, \\"metrics\\": {\\"got\\": $seed}}"
"""
WRITER = """
import os, pathlib, shutil, sqlite3, subprocess

OUTSIDE = pathlib.Path({outside!r})

class Model:
    def __init__(self):
        self.running, self.x = True, 0

    def step(self):
        self.x += 1
        {statement}

    def metrics(self):
        return {{"x": self.x}}
"""


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")


def cases(seed):
    generator, total = random.Random(seed), 0.0
    while total < 10:
        total += 1 + generator.random()
    return total


@pytest.mark.nightly
def test_binding_is_shown_with_every_run_and_stored():
    write({"flu.py": FLU})
    arguments = "--model", "flu.py:Flu", "simulation.steps=28"
    first = ran(*arguments, name="flu")
    assert first.values("cases") == [cases(seed) for seed in SEEDS]
    assert first.binding == {
        "model": "flu.py:Flu, 28 x step(), or until `running` is False (guessed)",
        "seed": "parameter `seed` (guessed)",
        "metrics": "cases, from metrics() after each step",
    }
    again = ran(*arguments, name="flu")
    assert "(2 reused)" in again.said
    assert again.binding == first.binding
    assert Ran(attempt("--dry-run", *arguments).out, []).binding == first.binding
    stored = yaml.safe_load(Path("workspace/experiments/flu/config.yaml").read_text())["binding"]
    assert [stored[key] for key in ("kind", "seed_parameter", "stop_when")] == [
        "steps",
        "seed",
        "not running",
    ]
    ran("-m", *arguments, "parameters.rate=1,2", "output.tables=true", name="two")
    page = Path("workspace/experiments/two/report.html").read_text()
    text = html.unescape(re.sub(r"</?code>", "`", page))
    assert [line for line in first.binding.values() if line not in text] == []


def test_init_writes_the_guesses_as_keys_that_give_the_same_numbers():
    write({"flu.py": FLU})
    assert call("init", "--model", "flu.py:Flu").code == 0
    file = Path("conf/model/flu.yaml")
    keys = yaml.safe_load(file.read_text())
    assert keys["seed_parameter"] == "seed"
    declared = ran("model=flu")
    assert declared.values("cases") == [cases(seed) for seed in SEEDS]
    assert "guessed" not in declared.said
    file.write_text(file.read_text() + "stop_when: never\n")
    assert min(ran("model=flu", "simulation.steps=100").values("cases")) > 100


def test_runs_from_before_init_are_reused_after_it():
    write({"flu.py": FLU})
    before = ran("--model", "flu.py:Flu", "check_seed=false")
    assert call("init", "--model", "flu.py:Flu").code == 0
    assert ran("model=flu", "check_seed=false").keys == before.keys


@pytest.mark.parametrize("printed", ["got: 3", '{"got": 3, "error": 0.05}'], ids=["text", "json"])
def test_command_without_braces_that_prints_results_is_no_program(printed):
    write({"sim.sh": f"echo '{printed}'"})
    found = ran("--model", "sh sim.sh", "seed_type=own")
    assert found.values("got") == [3, 3]
    assert found.binding["model"] == "sh sim.sh, as a shell command (guessed)"
    assert found.warnings == []
    assert "All replicates of each point gave identical results" in found.said
    assert "{seed}" in found.said


def test_command_that_answers_a_request_is_a_program_unless_run_as_says_otherwise():
    write({"server.sh": SERVER})
    for kind, guessed in (("null", " (guessed)"), ("program", "")):
        found = ran("--model", "sh server.sh", f"run_as={kind}", "simulation.steps=1")
        assert (found.values("got"), found.warnings) == (list(SEEDS), [])
        assert found.binding["model"].endswith(f"answers requests in JSON{guessed}")
    write({"both.sh": 'read request\necho \'{"done": true, "metrics": {"got": 1}, "other": 2}\''})
    found = ran("--model", "sh both.sh", "run_as=command", "seed_type=own")
    assert found.values("other") == [2, 2]
    assert found.binding["model"] == "sh both.sh, as a shell command"


@pytest.mark.parametrize(
    "statement",
    [
        "open(OUTSIDE / 'log.txt', 'a').write('x')",
        "(OUTSIDE / 'new.txt').write_text('x')",
        "(OUTSIDE / 'log.txt').unlink(missing_ok=True)",
        "shutil.rmtree(OUTSIDE, ignore_errors=True)",
        "open('made.tmp', 'w').close(); os.replace('made.tmp', OUTSIDE / 'log.txt')",
        "open(OUTSIDE / '.cache' / 'log.txt', 'a').write('x')",
        "subprocess.run(f'echo x >> {OUTSIDE}/log.txt', shell=True)",
    ],
    ids=["append", "create", "remove", "remove_folder", "replace", "hidden", "subprocess"],
)
def test_trial_changes_no_file_outside_the_project(tmp_path, statement):
    """`init` tries the model and runs nothing else."""
    outside = tmp_path / "outside"
    before = {outside / "log.txt": "mine", outside / ".cache" / "log.txt": "mine"}
    write(before | {"m.py": WRITER.format(outside=str(outside), statement=statement)})
    assert call("init", "--model", "m.py:Model").code == 0
    assert {path: path.read_text() for path in outside.rglob("*.txt")} == before


@pytest.mark.parametrize(("run_as", "n_trials"), [("null", 1), ("command", 0)])
def test_trial_of_a_command_is_announced_and_can_be_skipped(tmp_path, run_as, n_trials):
    write({"sim.sh": f"echo ran >> {tmp_path}/log.txt\necho 'x: 1'"})
    done = attempt("--model", "sh sim.sh", "check_seed=false", "seed_type=own", f"run_as={run_as}")
    assert done.err.count("run_as=command skips that") == n_trials
    assert (tmp_path / "log.txt").read_text().split() == ["ran"] * (2 + n_trials)
