"""A night times a changed model beside the version of its reference."""

import json
from pathlib import Path

import pytest
from rich.console import Console

from quorumlab.flows.commands.init import init_project
from quorumlab.flows.study import study
from tests.support.own_models.planted_speed import benchmark, walk
from tests.support.services.receivers import receiving

QUICK = "executor=inline validation=off output.plots=false experiment.replicates=2 tracking=off"

pytestmark = [
    pytest.mark.usefixtures("prefect_here"),
    pytest.mark.filterwarnings("ignore:.imghdr. is deprecated"),  # Apprise imports it
]


@pytest.fixture
def night(monkeypatch):
    monkeypatch.setenv("QUORUMLAB_OVERRIDES", QUICK)
    Path("walk.py").write_text(walk())
    init_project(Path(), Console(quiet=True), model="walk.py:Walk")
    Path("conf/study/example.yaml").write_text(
        "# @package _global_\ndefaults: [{override /model: walk}]\nsimulation: {steps: 5}\n"
    )

    def run(source):
        Path("walk.py").write_text(source)
        study("example", fail_on_worse=True)
        files = Path("workspace/experiments").glob("*/regression.json")
        return max((json.loads(f.read_text()) for f in files), key=lambda x: x["decided_at"])

    return run


@pytest.mark.nightly
def test_slowdown_is_reported_with_its_benchmark_and_its_flame_graph(night, monkeypatch):
    assert night(walk(0.02))["speed"] == []
    with receiving() as receiver:
        monkeypatch.setenv("QUORUMLAB_ALERT_URLS", receiver.address.replace("http", "json"))
        slow = night(walk(0.1))
    assert "walk.py changed" in (message := json.loads(receiver.bodies[-1])["message"])
    assert "is slower: it takes" in message
    assert json.loads(receiver.bodies[-1])["type"] == "failure"
    assert (slow["status"], len(slow["slower"])) == ("passed", 1)
    folder = Path("workspace/experiments", slow["name"], "speed")
    assert "Walk.__init__" in (folder / "flamegraph.svg").read_text()
    against = json.loads((folder / "benchmark.json").read_text())["results"][0]["against"]
    assert against["time_ratio"] == pytest.approx(5, rel=0.3)
    done, report = benchmark("+study=example", "--against", slow["reference"], "--repeat", "3")
    assert (done.code, report["results"][0]["name"]) == (1, "walk.py:Walk steps=5")


@pytest.mark.nightly
def test_no_version_is_timed_if_it_would_change_a_file_outside_the_project(night, tmp_path):
    outside = tmp_path / "result.txt"
    writing = walk().replace("time.sleep", f"open({str(outside)!r}, 'a').write('x'); time.sleep")
    night(writing)
    before = outside.read_text()
    assert f"it would change {outside}" in night(walk())["notes"][-1]
    assert outside.read_text() == before


@pytest.mark.nightly
def test_change_of_data_alone_starts_no_timing(night):
    reading = walk() + "\nRATES = open('rates.csv').read()\n"
    Path("rates.csv").write_text("rate\n1\n")
    night(reading)
    Path("rates.csv").write_text("rate\n2\n")
    found = night(reading)
    assert (found["changes"], found["speed"], found["slower"]) == (["rates.csv changed"], [], [])
