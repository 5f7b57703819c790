"""A user's model resumes to the undisturbed numbers, or starts over and says why."""

import hashlib
import random
import runpy
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest

from quorumlab.sim_core.model_process.generators import derived_seed
from quorumlab.sim_core.runs.simulate import simulate
from quorumlab.sim_core.user_models.process.request import seed_of
from tests.support.commands.inline import OutcomeListener, call, heads, runs_with_work
from tests.support.commands.projects import command, first_run, run, write, written
from tests.support.own_models.killed_models import check_resumes

MODEL = """
import functools, itertools, os, pathlib, random
def log(day, path):
    with open(path, 'a') as file:
        print(day, file=file)
{top}
class M:
    def __init__(self, seed=None):
        self.day, self.x, self.random = 0, 0.0, random.Random(seed)
        {init}
    def step(self):
        self.day += 1
        self.x += self.random.random() + random.random()
        {step}
    def metrics(self):
        return {{"x": self.x, **({{"late": 1}} if self.day > 12 else {{}})}}
    {more}
"""
LOGGED = "log(self.day, os.environ['DAYS'])"
EVERY = ("checkpoint.every=5", "experiment.name=a")


@pytest.fixture(autouse=True)
def days(tmp_path, monkeypatch):
    """Return a function that gives the steps that were logged since its last call."""
    file = tmp_path / "days"
    monkeypatch.setenv("DAYS", str(file))

    def read():
        found = list(map(int, file.read_text().split()))
        file.unlink()
        return found

    return read


def model(top="", init="", step="", more=""):
    write({"m.py": MODEL.format(top=top, init=init, step=step, more=more)})


def by_hand(steps):
    found = runpy.run_path("m.py")["M"]
    random.seed(derived_seed(seed_of(1, 0), "random"))
    made = found(seed_of(1, 0))
    for _ in range(steps):
        made.step()
    return made.x


def extended(*overrides):
    """Return the record of a run of 20 steps that continues one of 10."""
    run("m.py:M", *EVERY, "simulation.steps=10", *overrides)
    outcome = run("m.py:M", *EVERY, "simulation.steps=20", "validation.mode=strict", *overrides)
    assert outcome.state == "finished", outcome.results.all_runs.error[0]
    return runs_with_work(outcome)[0]


LATE = "; self.x += {} if self.day == 20 else 0"
"""State that shows only after the steps that a resume checks."""
RESUMED = {
    "global": {
        "top": "N = 0",
        "init": "self.f = lambda: N",
        "step": "global N; N += 1" + LATE.format("self.f()"),
    },
    "class": {
        "more": "ids = itertools.count()",
        "step": "next(M.ids)" + LATE.format("next(M.ids)"),
    },
    "default": {
        "top": "def f(s=[]): s.append(1); return len(s)",
        "step": "f()" + LATE.format("f()"),
    },
    "alias": {
        "top": "L = []",
        "init": "self.l = L",
        "step": "L.append(1)" + LATE.format("len(self.l)"),
    },
    "imported draw": {
        "top": "from random import gauss",
        "step": "pass" + LATE.format("gauss(0, 1)"),
    },
    "own file": {
        "init": "self.p = pathlib.Path('log').absolute(); self.p.write_text('')",
        "step": "self.p.write_text(self.p.read_text() + 'x')"
        + LATE.format("len(self.p.read_text())"),
    },
    "closed files": {
        "top": "import csv\nwith open('m.py') as file: rows = csv.DictReader(file); next(rows)",
        "init": "with open('m.py', 'rb') as self.source: pass",
        "step": "self.x += len(file.name) + self.source.closed",
    },
    "other save": {
        "more": "def save(self, path): 1 / 0\n    @staticmethod\n    def load(path): 1 / 0"
    },
    "own save": {
        "top": "import pickle",
        "init": "self.unsaved = (n for n in ())",
        "more": "def save(self): return pickle.dumps((self.day, self.x, self.random))\n"
        "    def load(self, state): self.day, self.x, self.random = pickle.loads(state)",
    },
}
AGENTS = "class A:\n    def __init__(self, n): self.n = n"
SHRINKS = "[*map(self.s['a'].{}, range(9, 99))]"
DRAWS = "self.x += self.random.choice(list(self.buyers)).n"
OBSTACLES = {
    "a generator (M.people[1].n). Use a list": (
        {"top": AGENTS, "init": "self.people = [A(0), A(n for n in range(9))]"},
        {"init": "self.people = [A(0), A([n for n in range(9)])]"},
    ),
    "an open file (M.f). Open it in a `with` block": (
        {"init": "self.f = open('log', 'w')", "step": "self.day == 20 and self.f.close()"},
        {"init": "", "step": "with open('log', 'a') as self.f: pass"},
    ),
    "the cache of a function (m.f()). Remove its decorator, or keep its results in a dict": (
        {"top": "@functools.cache\ndef f(): return random.random()", "step": "self.x += f()"},
        {"top": "KEPT = {}\ndef f(): return KEPT.setdefault(0, random.random())"},
    ),
    "the order of a set (M.s['a']). Use a dict": (
        {"init": "self.s = {'a': set(range(7, 99))}; " + SHRINKS.format("discard")},
        {"init": "self.s = {'a': dict.fromkeys(range(7, 99))}; " + SHRINKS.format("pop")},
    ),
    "type Struct (m.FORMATS['a']). Make it where it is used": (
        {"top": "import struct; FORMATS = {'a': struct.Struct('i')}"},
        {"top": "import struct", "step": "self.x += struct.Struct('i').size"},
    ),
    "Use a list or an AgentSet for M.buyers.": (
        {"top": AGENTS, "init": "self.buyers = set(map(A, range(500)))", "step": DRAWS},
        {"init": "self.buyers = list(map(A, range(500)))"},
    ),
}
"""By a part of its warning: a model, and the changes that follow the advice."""
STARTED_OVER = {
    "outside the model": {
        "init": "os._n = ''",
        "step": "os._n += 'x'; self.x += len(os._n)",
    },
    "outside save() and load()": {
        "more": "def save(self): return b''\n    def load(self, state): pass"
    },
}


@pytest.mark.parametrize("kind", RESUMED)
def test_state_is_restored(kind):
    model(**RESUMED[kind])
    record = extended()
    assert (record.resumed_from_step, record.details.get("warnings")) == (10, None)
    assert record.metrics["x"] == by_hand(20)


@pytest.mark.parametrize("reason", STARTED_OVER)
def test_model_that_cannot_be_restored_starts_over_and_says_why(reason):
    model(**STARTED_OVER[reason])
    record = extended()
    (warning,) = record.details["warnings"]
    assert "start over" in warning
    assert reason in warning
    assert record.metrics["x"] == by_hand(20)


@pytest.mark.nightly
@pytest.mark.parametrize("said", OBSTACLES)
def test_obstacle_is_named_and_its_remedy_works(said):
    parts, remedy = OBSTACLES[said]
    model(**parts)
    options = ("checkpoint.every=5", "simulation.steps=20", "experiment.name=before")
    (record,) = run("m.py:M", *options).results.all_runs.each()
    (warning,) = map(str, record.model_warnings)
    assert said in warning
    assert parts.get("step") == DRAWS or record.metrics["x"] == by_hand(20)
    model(**parts | remedy)
    record = extended()
    assert (record.resumed_from_step, record.details.get("warnings")) == (10, None)
    assert record.metrics["x"] == by_hand(20)


INDEX = {
    "top": "import pickle; from rtree.index import Index; WELLS = Index()",
    "step": "[WELLS.insert(n, (random.random(), random.random())) for n in range(40)]"
    + LATE.format("random.choice(list(WELLS.intersection((0, 0, 1, 1))))"),
}


@pytest.mark.nightly
def test_rtree_index_is_restored():
    model(**INDEX)
    record = extended()
    assert (record.resumed_from_step, record.details.get("warnings")) == (10, None)
    assert record.metrics["x"] == by_hand(20)


def test_rtree_index_that_plain_pickle_has_emptied_is_never_used():
    more = """def save(self): return pickle.dumps((vars(self), WELLS))
    def load(self, state): global WELLS; self.__dict__, WELLS = pickle.loads(state)"""
    model(**INDEX, more=more)
    record = extended()
    assert "saved without its entries" in record.details["warnings"][0]
    assert (record.resumed_from_step, record.metrics["x"]) == (0, by_hand(20))


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("since", "options", "done"),
    [(1, (), ""), (99, (), " (10 already done)"), (99, ("checkpoints=false",), "")],
)
def test_steps_that_will_be_repeated_do_not_count_as_done(since, options, done):
    model(step=f"self.g = self.day >= {since} and (n for n in ())")
    run("m.py:M", *EVERY, "simulation.steps=10")
    assert f"20 steps{done}\n" in command("m.py:M", *EVERY, "simulation.steps=20", *options).out


def test_run_that_starts_over_and_fails_has_not_resumed():
    model(step="assert self.day < 12")
    run("m.py:M", *EVERY, "simulation.steps=10")
    (record,) = runs_with_work(run("m.py:M", "simulation.steps=20", "checkpoints=false"))
    assert (record.state, record.resumed_from_step) == ("failed", 0)


def test_each_resume_is_checked_although_the_first_snapshot_held():
    model(
        init="os._n = ''",
        step="os._n += 'x' * (self.day > 5); self.x += len(os._n)",
    )
    record = extended()
    assert "started over" in record.details["warnings"][0]
    assert (record.resumed_from_step, record.steps_executed) == (0, 20)
    assert record.metrics["x"] == by_hand(20)


def test_more_steps_simulate_only_the_new_ones_and_the_check(days):
    model(step=f"{LOGGED}; log(self.day, 'days.txt')")
    options = ("checkpoint.every=50", "experiment.name=a", "check_seed=true")
    run("m.py:M", *options, "simulation.steps=200")
    days()
    (record,) = run("m.py:M", *options, "simulation.steps=400").results.all_runs.each()
    assert days() == list(range(198, 401))
    assert written("days.txt")[0].split() == [str(day) for day in range(1, 401)]
    (shorter,) = run("m.py:M", "simulation.steps=100").results.all_runs.each()
    assert call("replay", record.run_id).code == 0
    assert (record.metrics["x"], shorter.metrics["x"]) == (by_hand(400), by_hand(100))


def test_longer_run_keeps_the_verdict_of_the_check():
    model()
    record = extended("check_seed=true")
    assert (record.resumed_from_step, record.details["reproducible"]) == (10, True)


def test_short_runs_take_no_snapshots_and_can_grow_all_the_same():
    model(step="self.running = self.day < 17")
    for steps in (10, 20, 30):
        outcome = run(
            "m.py:M", "experiment.name=a", f"simulation.steps={steps}", "validation.mode=strict"
        )
        assert outcome.state == "finished"
    assert not list(Path("workspace").glob("checkpoints/*"))
    assert outcome.results.all_runs.values("x")[0] == by_hand(17)
    for option, n_checkpoints in (("checkpoints=null", 3), ("checkpoints=false", 0)):
        segments = list(simulate(first_run("m.py:M", *EVERY, "simulation.steps=30", option)))
        assert sum(each.checkpoint is not None for each in segments) == n_checkpoints
        assert heads(outcome) == {segments[-1].run_key: segments[-1].head.hex()}


def test_model_that_ignores_its_seed_is_simulated_anew_for_more_steps():
    model(step="self.x += random.SystemRandom().random()")
    for steps in (5, 10):
        options = (f"simulation.steps={steps}", "check_seed=true", "validation.mode=strict")
        assert run("m.py:M", *options).state == "finished"


@pytest.mark.parametrize("fault", ["altered", "swapped", "foreign"])
def test_snapshot_without_its_signature_is_never_loaded(fault, days, tmp_path, monkeypatch):
    model(step=LOGGED)
    options = (*EVERY, "experiment.replicates=2")
    run("m.py:M", *options, "simulation.steps=5")
    assert (tmp_path / "state/quorumlab/checkpoint.key").stat().st_mode & 0o777 == 0o600
    with closing(sqlite3.connect("workspace/ledger.db")) as ledger, ledger:
        rows = ledger.execute(
            "SELECT run, name, first_byte, n_bytes FROM checkpointfile"
        ).fetchall()
        stored = [
            Path("workspace/checkpoints", name).read_bytes()[at : at + n] for _, name, at, n in rows
        ]
        if fault == "foreign":
            monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "other user"))
        elif fault == "swapped":
            stored.reverse()
        else:
            stored = [each[:999] + bytes([each[999] ^ 1]) + each[1000:] for each in stored]
        for (number, *_), content in zip(rows, stored, strict=True):
            name = f"{number:024}-5-1.ckpt"
            Path("workspace/checkpoints", name).write_bytes(content)
            ledger.execute(
                "UPDATE checkpointfile SET name = ?, first_byte = 0, n_bytes = ?, sha256 = ? WHERE run = ?",
                (name, len(content), hashlib.sha256(content).hexdigest(), number),
            )
    days()
    listener = OutcomeListener()
    outcome = run("m.py:M", *options, "simulation.steps=10", listener=listener)
    assert days() == [*range(1, 11)] * 2
    assert "starts over" in listener.warnings[0]
    assert outcome.results.all_runs.values("x")[0] == by_hand(10)


def test_status_shows_where_a_killed_run_resumes(days):
    model(
        step=f"{LOGGED}; self.day == 26 and os.path.getsize(os.environ['DAYS']) > 30 and os.kill(os.getpid(), 9)"
    )
    assert run("m.py:M", *EVERY, "simulation.steps=40").state == "failed"
    days()
    assert "step 25" in call("status", "a").out
    assert call("resume", "a").code == 0
    assert days() == list(range(23, 41))


def test_function_has_no_time_limit_and_says_that_it_has_no_checkpoints():
    write({"m.py": "def f(): return 1"})
    spec = first_run("m.py:f", *EVERY)
    assert spec.max_seconds == float("inf")
    assert (
        "checkpoint.every needs a class" in next(simulate(spec)).details["warnings"][0]["message"]
    )


def test_killed_mesa_model_with_scheduled_events_resumes():
    check_resumes("mesa.examples.advanced.wolf_sheep.model:WolfSheep", sys.executable)
