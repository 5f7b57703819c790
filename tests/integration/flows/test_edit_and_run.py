"""A day with a model: edit it, break it, debug it, mend it, and compare with yesterday."""

import os
import re
import sys
from pathlib import Path

import pandas as pd
import pytest
import yaml

import quorumlab
from quorumlab.flows.deployed.model_form import model_form
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, write
from tests.support.commands.warm import COMMAND, run_process

MODEL = '''
def simulate(staff=1, seed=0):
    """Return the wait.

    Args:
        staff: People at the
            counter.
    """
    delay = 0
    return {"wait": 60 / staff + delay + seed}
'''
SWEEP = (
    "-m",
    "--model",
    "model.py:simulate",
    "experiment.seeds=[1,2,4]",
    "experiment.replicates=3",
    "metrics.wait=lower",
    "check_seed=false",
)


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"model.py": MODEL})


def edit(old, new):
    write({"model.py": Path("model.py").read_text().replace(old, new)})


def sweep(staff, *more):
    return attempt(*SWEEP, f"parameters.staff={staff}", *more)


def typing(keys, *arguments):
    """Return what a command prints when these keys are waiting in its input."""
    reading, writing = os.pipe()
    os.write(writing, keys.encode())
    os.close(writing)
    with os.fdopen(reading) as given:
        return run_process([COMMAND, *arguments], stdin=given)


def test_the_same_command_says_what_an_edit_has_done():
    sweep("1,2")
    sweep("5")  # neither another question nor a broken version is what came before
    edit("delay = 0", "delay = 0 / (2 - staff)")
    assert "3 runs now fail, at staff 2" in sweep("1,2").out
    edit("delay = 0 / (2 - staff)", "delay = 10")
    said = sweep("1,2").out
    assert "model.py changed\n• wait is worse than before at both points" in said
    assert re.search(r"staff-2 +wait +32\.3 +42\.3 +\+10", said)
    assert " against experiment-" not in sweep("1,2").out
    edit("delay = 10", "delay = 5 + 5")
    assert "model.py changed. No metric has moved\n" in sweep("1,2").out


def test_a_change_of_settings_is_not_compared_with_the_earlier_experiment():
    sweep("1,2", "experiment.name=e")
    done = sweep("1,2", "experiment.name=e", "experiment.seeds=[7,8,9]")
    assert (done.code, "(0 reused)" in done.out, " against " in done.out) == (0, True, False)


def test_today_against_yesterday():
    sweep("1,2,3", "experiment.name=monday")
    edit("delay = 0", "delay = 10")
    sweep("3,2,1,4", "experiment.name=tuesday")
    said = call("compare", "--against", "monday", "--csv", "a.csv", "--html", "a.html").out
    rows = pd.read_csv("a.csv")
    assert rows.baseline.tolist() == [f"monday/staff-{n}" for n in (3, 2, 1)]
    assert ({*rows.difference}, {*rows.verdict}) == ({10}, {"worse"})
    assert "new points: staff 4" in said
    assert "than before at all 3 points" in Path("a.html").read_text()
    assert said.startswith(call("compare", "monday", "tuesday").out)
    assert "--against monday --csv" in call("compare", "monday", "tuesday", "--csv", "b.csv").err
    both = call("compare", "monday", "tuesday", "--across-versions", "--csv", "b.csv")
    assert both.out.splitlines()[:2] == said.splitlines()[:2]
    assert {*pd.read_csv("b.csv").baseline} == {"monday/staff-1"}, "as released"
    assert "wait" in call("compare", "--against", "monday", "--metric", "wiat").err
    assert re.search(r"tuesday .* \d\d:\d\d +staff=1\.\.4 +model.py changed", call("status").out)


def waits(name):
    return sorted(quorumlab.load(name).runs["wait"].dropna())


def kept_name(done):
    return re.search(r"kept\s+as\s+(e-\d{4}-\S+)", done.out)[1]


def test_a_name_gives_way_and_each_old_experiment_keeps_its_results():
    assert sweep("2,0", "experiment.name=e").code == 1
    after_failure = sweep("2", "experiment.name=e")
    other_point = sweep("1", "experiment.name=e")
    edit("delay = 0", "delay = 10")
    edited = sweep("1", "experiment.name=e")
    assert (after_failure.code, other_point.code, edited.code) == (0, 0, 0)
    assert quorumlab.load(kept_name(after_failure)).state == "failed"
    assert waits(kept_name(after_failure)) == waits(kept_name(other_point)) == [31, 32, 34]
    assert waits(kept_name(edited)) == [61, 62, 64]
    assert waits("e") == [71, 72, 74]


def test_a_project_of_0_9_runs_with_keep_old_and_is_told_to_remove_its_opposite():
    study = "experiment: {name: e, keep_old: true}"
    defaults = "defaults: [quorumlab, _self_]\nexperiment:\n  keep_old: true"
    write({"conf/config.yaml": defaults, "conf/study/s.yaml": study})
    assert sweep("1", "+study=s").code == 0
    assert waits(kept_name(sweep("2", "+study=s", "experiment.keep_old=true"))) == [61, 62, 64]
    refused = sweep("3", "+study=s", "experiment.keep_old=false")
    assert (refused.code, "Remove experiment.keep_old" in refused.err) == (2, True)
    assert waits("e") == [31, 32, 34]


def test_resume_refuses_fewer_than_the_default_replicates():
    write({"noise.py": "import random\ndef f(): return random.random()"})
    assert (
        attempt("--model", "noise.py:f", "experiment.name=e", "experiment.replicates=null").code
        == 0
    )
    refused = call("resume", "e", "experiment.replicates=10")
    assert (refused.code, "e has 30 replicates already" in refused.err) == (2, True)


def test_the_command_of_a_failure_opens_the_debugger(monkeypatch):
    monkeypatch.setenv("PYTHONBREAKPOINT", "ray.util.rpdb._driver_set_trace")  # as after ray.init
    command = sweep("1,0").err.rpartition("To debug it: quorumlab ")[2].split()
    assert "(Pdb) (0, 1)" in typing("p staff, seed\nq\n", *command).stdout
    edit("delay = 0", "open('new.txt', 'w'); staff = delay = 7; breakpoint()")
    done = typing("p delay\nc\n", *command)
    assert (done.returncode, "(Pdb) 7" in done.stdout, Path("new.txt").exists()) == (0, True, False)
    assert "breakpoint() stops only under quorumlab replay RUN --pdb" in sweep("1").err


@pytest.mark.nightly
def test_the_debugger_of_a_script_has_its_constants_and_a_prompt():
    write({"script.py": "SIZE = 1\nbreakpoint()\nprint('x:', 1 / SIZE)\n"})
    failed = attempt("--model", "script.py", "parameters.SIZE=0", "--python", sys.executable)
    done = typing("p SIZE + 40\nc\nq\n", *failed.err.rpartition("it: quorumlab ")[2].split())
    assert "(Pdb) 40" in done.stdout
    assert "ZeroDivisionError" in done.stderr


@pytest.mark.nightly
def test_a_new_project_is_about_its_own_model():
    call("init", "--model", "model.py:simulate")
    assert yaml.safe_load(call("run", "--cfg", "job", "-p", "parameters").out) == {"staff": 1}
    assert [attempt(f"parameters.staff={n}", "experiment.name=e").code for n in (1, 2)] == [0, 0]
    assert "parameters.staff=VALUE" in attempt("staff=2").err
    assert (
        model_form("simulate").parameters.properties["staff"]["description"]
        == "People at the counter."
    )
    assert "add model=network" in attempt("simulation.nodes=5").err
    for choice in ("+study=quickstart", "model=network"):
        assert yaml.safe_load(call("run", choice, "--cfg", "job").out)["model"] == "network"
    write({"second.py": "def other(rate=3): return rate"})
    call("init", "--model", "second.py:other")
    assert "second.py:other" in call("run", "+study=other", "--cfg", "job").out


def test_an_older_project_keeps_its_default_and_is_told_of_its_model():
    write({"conf/model/shop.yaml": "program: model.py:simulate"})
    call("init", "--model", "model.py:simulate")
    assert "model=shop" in attempt("parameters.staff=2").err
    assert attempt("parameters.staff=2", "model=shop").code == 0
    done = attempt("simulation={nodes: 4, steps: 2}")
    assert (done.code, "built-in model. For your own model, add model=shop" in done.err) == (
        0,
        True,
    )


def test_point_that_is_gone_is_named_like_a_new_one():
    sweep("1,2,3", "experiment.name=old")
    sweep("1,2,4", "experiment.name=new")
    said = call("compare", "new", "--against", "old", columns=200).out
    assert "new points: staff 4; points that are gone: staff 3" in said


@pytest.mark.nightly
def test_the_first_study_of_a_project_is_the_last_sweep():
    titles = {"load": "Load (per head), mean", "staff": r"Staff ${\beta}$"}
    typed = [f"titles.{name}={title}" for name, title in titles.items()]
    sweep("1,2", "experiment.name=e", "outcomes.load=max(wait, 1)/staff", *typed)
    call("init", "--model", "model.py:simulate")
    said = attempt("+study=example", "experiment.replicates=3", "experiment.name=s").out
    assert "6 of 6 runs finished (6 reused)" in said
    assert "default_model" not in said
    axes = quorumlab.load("s").figure(x="staff", y="load").axes[0]
    assert (axes.get_ylabel(), axes.get_xlabel()) == tuple(titles.values())


@pytest.mark.nightly
def test_an_edit_does_not_turn_the_table_and_a_metric_keeps_its_direction():
    edit("staff=1", "staff=1, doors=1")
    grid = (
        "parameters.doors=1,2,3,4,5",
        "comparison.metrics=[wait:higher]",
        "output.tables=true",
        "isolation=none",
    )
    outputs = [sweep("1,2,3", *grid, "experiment.name=old").out]
    edit("delay = 0", "delay = 1000 * doors")
    outputs.append(sweep("1,2,3", *grid, "experiment.name=new").out)
    outputs.append(call("compare", "new", "--against", "old", "--metric", "wait").out)
    for out in outputs:
        assert "with a column for each staff" in out, out
    assert re.search(r"\n4( +\*\+4,?000){3}", outputs[-1])
    assert "wait is better" in outputs[-1]
