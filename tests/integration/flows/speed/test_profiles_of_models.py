"""`quorumlab profile` names what was planted in a user's model."""

import json
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from quorumlab.sim_core.user_models.timing import time_profile
from tests.support.commands.inline import call
from tests.support.own_models.planted_speed import FUNCTION, MESA, line_of, profile

MIB = 2**20


def first(rows):
    return rows[0]["function"], rows[0]["file"], rows[0]["line"]


def test_function_in_another_environment_has_its_hot_line_and_its_leak_named(tmp_path):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "env"], check=True)
    before = sorted((tmp_path / "env").rglob("*"))
    Path("flock.py").write_text(FUNCTION)
    model = ("--model", "flock.py:simulate", "--python", str(tmp_path / "env"))
    done, found = profile(*model, "--time", "count_near")
    time, memory = found["time"], found["memory"]
    assert time["profiler"] == "py-spy"
    assert first(time["lines"]) == ("count_near", "flock.py", line_of(FUNCTION, "hot"))
    assert first(time["functions"]) == ("count_near", "flock.py", None)
    assert first(memory["peak"]) == ("simulate", "flock.py", line_of(FUNCTION, "held"))
    assert memory["peak"][0]["own"] == pytest.approx(8 * MIB, rel=0.01)
    for moment in ("growth", "after"):
        assert first(memory[moment]) == ("simulate", "flock.py", line_of(FUNCTION, "leak"))
    assert memory["after"][0]["own"] == pytest.approx(600 * 5000, rel=0.02)
    assert [(each["function"], each["calls"]) for each in found["timers"]] == [("count_near", 600)]
    assert "of the time is in count_near (flock.py)" in done.out
    assert sorted((tmp_path / "env").rglob("*")) == before
    assert sorted(path.name for path in Path().iterdir()) == ["flock.py", "workspace"]
    (folder,) = Path("workspace/profiles").iterdir()
    released = {"time.html", "time.txt", "memory.html", "growth.txt", "resources.jsonl"}
    assert released < {path.name for path in folder.iterdir()}
    titles = ElementTree.parse(folder / "flamegraph.svg").findall(".//{*}g/{*}title")
    assert [each.text.partition(" ")[0] for each in titles[:2]] == ["simulate", "count_near"]
    assert "abs(x - y) &lt; 0.01" in (folder / "time.html").read_text()
    (report,) = Path("workspace/benchmarks").iterdir()
    assert json.loads(report.read_text())["results"][0]["name"] == "flock.py:simulate"


@pytest.mark.nightly
def test_mesa_class_has_its_hot_line_its_leak_and_its_slower_steps_named():
    Path("farm.py").write_text(MESA)
    timed = ("--time", "Wolf.step", "--time", "DataCollector.collect")
    done, found = profile("--model", "farm.py:Farm", "simulation.steps=32", *timed)
    assert first(found["time"]["lines"]) == ("Wolf.step", "farm.py", line_of(MESA, "hot"))
    assert first(found["memory"]["growth"]) == ("Farm.step", "farm.py", line_of(MESA, "leak"))
    assert found["memory"]["growth"][0]["own"] == pytest.approx(16 * 200_000, rel=0.01)
    assert sum(each["own"] for each in found["memory"]["after"]) < MIB
    assert "Steps get slower" in done.out
    calls = {each["function"]: each["calls"] for each in found["timers"]}
    assert calls == {"Wolf.step": 3 * 32, "DataCollector.collect": 32}


@pytest.mark.nightly
def test_cprofile_takes_over_where_py_spy_may_not_attach(tmp_path, monkeypatch):
    refusing = tmp_path / "py-spy"
    refusing.write_text("#!/bin/sh\necho Permission Denied >&2\nexit 1\n")
    refusing.chmod(0o700)
    monkeypatch.setattr(time_profile, "py_spy", lambda: str(refusing))
    Path("flock.py").write_text(FUNCTION)
    # cProfile measures wall time. A short run would let one pause outweigh the hot function.
    done, found = profile("--model", "flock.py:simulate", "parameters.n=2000")
    assert first(found["time"]["functions"]) == ("count_near", "flock.py", None)
    totals = {each["function"]: each["total"] for each in found["time"]["functions"]}
    assert totals["simulate"] == pytest.approx(1, abs=0.01)
    assert "cProfile was used" in done.out


@pytest.mark.nightly
def test_script_is_profiled_with_its_edited_constants():
    source = "import time\nN = 2\ndef rest():\n    time.sleep(0.05)  # hot\nfor _ in range(N):\n    rest()\nprint('n:', N)\n"
    Path("nap.py").write_text(source)
    done, found = profile("--model", "nap.py", "parameters.N=8", "--time", "rest")
    assert first(found["time"]["lines"]) == ("rest", "nap.py", line_of(source, "hot"))
    (timer,) = found["timers"]
    assert timer["calls"] == 8
    assert timer["p95_seconds"] >= 0.05
    assert timer["mean_seconds"] == pytest.approx(0.05, rel=0.3)
    assert "the run does not compute" in done.out


def test_command_gets_time_and_memory_only():
    Path("big.py").write_text("held = b'x' * 100 * 2**20\nprint('size:', len(held))\n")
    model = ("--model", f"{sys.executable} big.py {{seed}}")
    done, found = profile(*model)
    assert "time" not in found
    assert "only time and memory are measured" in done.out
    (report,) = Path("workspace/benchmarks").iterdir()
    assert 100 < json.loads(report.read_text())["results"][0]["peak_rss_mb"] < 130
    assert call("profile", *model, "--time", "main").code == 2


@pytest.mark.parametrize(
    ("name", "message"),
    [("simulat", "did you mean simulate?"), ("arrivals", "a generator or coroutine pauses")],
)
def test_function_that_cannot_be_timed_is_refused(name, message):
    source = "def arrivals():\n    yield 1\ndef simulate(seed):\n    return sum(arrivals())\n"
    Path("shop.py").write_text(source)
    done = call("profile", "--model", "shop.py:simulate", "--time", name)
    assert done.code == 2
    assert message in done.err
