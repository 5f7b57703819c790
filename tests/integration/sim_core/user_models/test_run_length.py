"""A model has no default length: it runs to its own end, or the command asks for its steps."""

import os
import re
import runpy
import shlex
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

import quorumlab
from quorumlab.sim_core.model_interface.lengths import OPEN
from quorumlab.sim_core.user_models.process.request import seed_of
from quorumlab.sim_core.user_models.settings import run_length
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, shared_project
from tests.support.own_models.agentpy_like import LIBRARY

PLAIN = """
import os, random

class Shop:
    def __init__(self, days=365, tills=2, price=1.5):
        self.days, self.sold = days, 0
    def step(self):
        self.sold += 10
        return {"sold": self.sold}

class Job:
    def __init__(self, work=300, workers=1, seed=0):
        self.workers, self.left, self.cost, self.done = workers, work, 0, False
        self.rng = random.Random(seed)
    def step(self):
        self.cost += self.workers + 2
        self.left -= sum(self.rng.random() < 0.8 for _ in range(self.workers))
        self.done = self.left <= 0
    def metrics(self):
        return {"cost": self.cost}

class Clock:
    def __init__(self, end=150):
        self.t, self.end, self.rate, self.sum = 0, end, 1, 0
        self.look()
    def step(self):
        self.t += 1
        self.sum += self.rate
        return self.look()
    def look(self):
        self.running = self.t != self.end
    def metrics(self):
        return {"t": self.t, "sum": self.sum}

class LateFlag(Clock):
    def look(self):
        if self.t == self.end:
            self.finished = True

class Going(Clock):
    def look(self):
        self.is_running = self.t < self.end

class Living(Clock):
    def look(self):
        self.alive = self.t < self.end

class Dormant(Clock):
    def look(self):
        self.alive = 2 < self.t < self.end

class Property(Clock):
    def look(self):
        pass
    is_done = property(lambda self: self.t >= self.end)

class Method(Clock):
    def look(self):
        pass
    def is_done(self):
        return self.t >= self.end

class Blinking(Clock):
    def look(self):
        self.finished = self.t % 7 == 6

class Returning(Clock):
    def look(self):
        return self.t < self.end

class Answering(Clock):
    def look(self):
        return {"done": self.t >= self.end}

class Number(Clock):
    def look(self):
        self.running = int(self.t < self.end)

class Crashing(Clock):
    def step(self):
        if self.t == 120 and os.path.exists(os.environ["TRAP"]):
            raise RuntimeError("trapped")
        super().step()

class Looping(Clock):
    def run(self, days=30):
        for _ in range(days):
            self.step()

class WarmingUp(Clock):
    def run(self, days=30):
        self.rate = 2
        for _ in range(days):
            self.step()

class Unprepared(Clock):
    def setup(self):
        self.rate = 2
"""
MESA = """
import mesa

class Town(mesa.Model):
    def __init__(self, end=0, seed=None):
        super().__init__(seed=seed)
        self.end = end
        self.datacollector = mesa.DataCollector({"t": "steps"})
    def step(self):
        self.running = self.steps != self.end
        self.datacollector.collect(self)
"""
PROGRAM = """
import json, sys
for line in sys.stdin:
    request = json.loads(line)
    end = min(request["steps"], request["parameters"]["end"])
    for step in range(10, end + 1, 10):
        print(json.dumps({"step": step, "metrics": {"t": step}}))
    print(json.dumps({"done": True, "metrics": {"t": end}}), flush=True)
"""
STOPPING = """
import agentpy

class Stopping(agentpy.Model):
    def setup(self):
        pass
    def step(self):
        self.running = self.t != self.p["end"]
    def end(self):
        self.report("t", self.t)
        self.report("knows_steps", "steps" in self.p)
"""
ONE = "experiment.replicates=1"


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    files = {"m.py": PLAIN, "town.py": MESA, "program.py": PROGRAM, "stop.py": STOPPING} | LIBRARY
    with shared_project(tmp_path_factory, files), pytest.MonkeyPatch.context() as patch:
        patch.setenv("TRAP", str(tmp_path_factory.mktemp("trap") / "set"))
        yield


def refusal(*arguments):
    done = attempt(*arguments, ONE)
    assert done.code == 2, done
    return done.err


def runs_of(name):
    return quorumlab.load(name).runs


def test_model_with_a_flag_runs_to_its_end_as_by_hand():
    found = ran(
        "-m", "--model", "m.py:Job", "parameters.workers=1,4", "experiment.replicates=2", name="job"
    )
    costs = []
    for workers, replicate in [(1, 0), (1, 1), (4, 0), (4, 1)]:
        job = runpy.run_path("m.py")["Job"](workers=workers, seed=seed_of(1, replicate))
        while not job.done:
            job.step()
        costs.append(job.cost)
    assert (found.values("cost"), found.warnings) == (costs, [])
    assert len(quorumlab.load("job").steps) == sum(costs[:2]) // 3 + sum(costs[2:]) // 6
    assert call("verify", "job").code == 0
    for said in (found.said, call("status").out, call("status", "job").out):
        assert str(OPEN) not in said.replace(",", "")


@pytest.mark.parametrize(
    ("model", "end"), [("Clock", 5000), ("LateFlag", 150), ("Property", 1), ("Method", 7)]
)
def test_other_flags_end_a_run_too(model, end):
    found = ran("--model", f"m.py:{model}", f"parameters.end={end}", ONE)
    assert (found.values("t"), found.warnings) == ([end], [])


def test_refusal_offers_each_whole_number_and_its_advice_works_in_a_sweep():
    sweep = "-m", "--model", "m.py:Shop", "parameters.days=180,365"
    offers = re.findall(r"'simulation\.steps=\S+'", refusal(*sweep))
    assert offers == [f"'simulation.steps=${{parameters.{name}}}'" for name in ("days", "tills")]
    assert ran(*sweep, *shlex.split(offers[0]), ONE).values("sold") == [1800, 3650]
    other = "-m", "--model", "m.py:Shop", "parameters.tills=1,2"
    assert ran(*other, *shlex.split(offers[0]), ONE).values("sold") == [3650, 3650]


@pytest.mark.parametrize("command", [("run", "--dry-run"), ("profile",), ("benchmark",)])
def test_other_commands_ask_for_the_steps_too(command):
    done = call(*command, "--model", "m.py:Shop", columns=400)
    assert (done.code, "simulation.steps=N" in done.err) == (2, True), done


@pytest.mark.parametrize(
    ("model", "stop_when"),
    [
        ("Property", "is_done"),
        ("Method", "is_done"),
        ("Number", "not running"),
        ("Returning", "not step"),
        ("Answering", "step"),
        ("Going", "not is_running"),
        ("Living", "not alive"),
    ],
)
def test_sign_of_the_end_is_neither_followed_nor_passed_without_asking(model, stop_when):
    given = "--model", f"m.py:{model}", "parameters.end=5", "simulation.steps=9", ONE
    done = attempt(*given)
    assert done.code != 0
    assert f"stop_when={stop_when}" in done.out + done.err
    for setting, t in ((stop_when, 5), ("never", 9)):
        found = ran(*given, f"stop_when={setting}")
        assert (found.values("t"), found.warnings) == ([t], [])


def test_flag_that_begins_false_is_no_sign_of_the_end():
    found = ran("--model", "m.py:Dormant", "parameters.end=5", "simulation.steps=9", ONE)
    assert (found.values("t"), found.warnings) == ([9], [])


def test_mesa_model_that_never_names_its_flag_is_refused_after_one_step():
    Path("endless.py").write_text(
        "import mesa\n"
        "class Endless(mesa.Model):\n"
        "    def __init__(self):\n"
        "        super().__init__()\n"
        "        self.level = 1\n"
        "    def step(self):\n"
        "        assert self.steps < 50\n"
    )
    said = refusal("--model", "endless.py:Endless")
    assert ("does not set `running`" in said, "simulation.steps=N" in said) == (True, True)


def test_run_fails_at_a_flag_that_the_trial_has_not_reached():
    done = attempt(
        "-m", "--model", "m.py:LateFlag", "parameters.end=50,5", "simulation.steps=9", ONE
    )
    assert (done.code, "stop_when=finished" in done.out + done.err) == (1, True), done


def test_flag_that_is_cleared_again_is_no_certain_end():
    assert "`finished` is true for a while" in refusal("--model", "m.py:Blinking")


def test_model_that_is_at_its_end_from_the_start_is_asked_about():
    given = "--model", "m.py:Clock", "parameters.end=0"
    done = attempt(*given, ONE)
    assert done.code != 0
    assert "would take no step" in done.out + done.err
    found = ran(*given, "stop_when=not running", ONE, name="at-once")
    assert (found.values("t"), found.warnings) == ([0], [])
    assert call("verify", "at-once").code == 0


def test_never_needs_steps():
    assert "simulation.steps=N" in refusal("--model", "m.py:Clock", "stop_when=never")


def test_run_that_does_not_end_fails_at_the_bound_and_can_go_on(monkeypatch):
    monkeypatch.setattr(run_length, "OF_THE_MODEL", 200)
    sweep = "-m", "--model", "m.py:Clock", "parameters.end=200,201", ONE
    done = attempt(*sweep, "experiment.name=bound")
    assert (done.code, list(runs_of("bound")["state"])) == (1, ["finished", "failed"])
    assert "has not ended after 200 steps" in done.out + done.err
    assert "'stop_when=not running'" in done.out + done.err
    assert ran(*sweep, "stop_when=not running").values("t") == [200, 201]


def test_mesa_model_must_show_that_it_ends():
    for more in ([], ["stop_when=not running"]):
        assert "has not ended in a trial" in refusal("--model", "town.py:Town", *more)
    found = ran("--model", "town.py:Town", "parameters.end=130", ONE)
    assert (found.values("t"), found.warnings) == ([130], [])


def test_agentpy_model_must_stop_itself_and_is_told_no_steps():
    assert "has not ended in a trial" in refusal("--model", "stop.py:Stopping", "parameters.end=0")
    found = ran("--model", "stop.py:Stopping", "parameters.end=130", ONE)
    assert (found.values("t"), found.values("knows_steps")) == ([130], [0])


def test_program_must_say_done_by_itself(monkeypatch):
    monkeypatch.setattr(run_length, "OF_THE_MODEL", 500)
    program = "--model", "python program.py"
    assert "simulation.steps=N" in refusal(*program, "parameters.end=1000000")
    attempt("-m", *program, "parameters.end=150,1000000", ONE, "experiment.name=program")
    runs = runs_of("program")
    assert list(runs["state"]) == ["finished", "failed"]
    assert (runs["t"][0], runs["length"][0]) == (150, 150)


def test_open_run_resumes_from_a_checkpoint_and_takes_more_replicates():
    given = "--model", "m.py:Crashing", "checkpoint.every=50", ONE
    Path(os.environ["TRAP"]).touch()
    assert attempt(*given, "experiment.name=crash").code == 1
    Path(os.environ["TRAP"]).unlink()
    (run,) = ran(*given, name="crash").runs
    assert (run["metrics"]["t"], run["resumed_from_step"], run["steps_executed"]) == (150, 100, 50)
    assert list(quorumlab.load("crash").steps["t"]) == list(range(1, 151))
    assert call("resume", "crash", "experiment.replicates=2").code == 0
    assert call("resume", "crash", "simulation.steps=500").code == 2
    assert call("replay", run["run_id"]).code == 0


def test_outcomes_of_an_open_run_count_from_its_own_end():
    texts = {"late": "mean(t[-2:])", "rest": "mean(t[5:])", "after": "t[20]"}
    outcomes = [f"outcomes.{name}={text}" for name, text in texts.items()]
    sweep = "-m", "--model", "m.py:Clock", "parameters.end=6,10", *outcomes, ONE
    ran(*sweep, name="unsaid")
    assert runs_of("unsaid")["after"].isna().all()
    ran(*sweep, "after_end=last", name="outcomes")
    assert runs_of("outcomes")[list(texts)].to_numpy().tolist() == [[5.5, 5.5, 6], [9.5, 7.5, 10]]


def test_intervention_in_an_open_run_shares_its_warm_up():
    change = "intervention.step=100", "intervention.rate=2,3", "checkpoint.every=50"
    found = ran("-m", "--model", "m.py:Clock", *change, ONE)
    assert (found.values("sum"), found.warnings) == ([200, 250], [])


def test_time_course_keeps_the_final_state_of_runs_that_have_ended():
    ran("-m", "--model", "m.py:Clock", "parameters.end=2,4", ONE, "after_end=last", name="course")
    line = quorumlab.load("course").figure(x="step", y="t").axes[0].lines[0]
    assert list(line.get_ydata()) == [1, 2, 2.5, 3]


@pytest.mark.parametrize(("model", "is_asked"), [("Shop", True), ("Job", False)])
def test_init_asks_for_steps_only_if_the_model_has_no_end(model, is_asked, tmp_path):
    (tmp_path / "own.py").write_text(PLAIN)
    done = call("init", str(tmp_path), "--model", f"own.py:{model}", columns=400)
    assert (done.code, "set simulation.steps" in done.out) == (0, is_asked), done


def test_verify_finds_a_changed_length():
    run = ran("--model", "m.py:Clock", "parameters.end=77", ONE, name="changed").keys[0]
    with closing(sqlite3.connect(next(Path("workspace").glob("ledger*.db")))) as ledger, ledger:
        ledger.execute(
            "UPDATE summary SET details = json_set(details, '$.length', 78) "
            "WHERE run IN (SELECT id FROM run WHERE run_key = ?)",
            [run],
        )
    assert call("verify", "changed").code != 0


def test_own_run_is_asked_about_only_if_it_gives_other_numbers():
    steps = "simulation.steps=30"
    assert ran("--model", "m.py:Looping", steps, ONE).warnings == []
    said = refusal("--model", "m.py:WarmingUp", steps)
    by_run, by_steps = re.findall(r"--model (\S+)", said)
    assert ran("--model", by_run, ONE).values("sum") == [60]
    assert ran("--model", by_steps, steps, ONE).values("sum") == [30]


def test_setup_that_nothing_calls_is_asked_about():
    assert "nothing calls its setup()" in refusal("--model", "m.py:Unprepared")
    assert ran("--model", "m.py:Unprepared.step", ONE).values("sum") == [150]


def test_data_of_a_calibration_give_the_length():
    Path("sales.csv").write_text("step,sold\n1,10\n120,1200\n")
    factors = "calibrate.factors={parameters.price: {low: 1, high: 2}}"
    done = call(
        "calibrate",
        "--model",
        "m.py:Shop",
        "calibrate.data=sales.csv",
        factors,
        "--dry-run",
        columns=400,
    )
    assert (done.code, "120 x step()" in done.out) == (0, True), done
