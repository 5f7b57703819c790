"""A dry run estimates what the real command takes, ends soon, and leaves nothing."""

from __future__ import annotations

import re
import time
from pathlib import Path

import pytest
from numba.core.compiler_lock import global_compiler_lock

from quorumlab import ModelSettings, StepModel
from quorumlab.flows.speed.estimates import dry_run as dry_run_command
from quorumlab.flows.speed.estimates import sampling, trial
from quorumlab.sim_core.model_interface import registry
from tests.support.commands.inline import QUICK, call
from tests.support.commands.projects import command, write

MODELS = """
import random, time

class Noise:
    def __init__(self, seed=0):
        self.rng = random.Random(seed)
    def step(self):
        pass
    def metrics(self):
        return {f"x{n}": self.rng.random() for n in range(10)}

def writes(size=0, seed=0):
    with open(f"{size}-{seed}.bin", "wb") as file:
        file.write(bytes(size))
    return seed

def endless(seed=0):
    time.sleep(3600)
"""


@pytest.fixture(autouse=True)
def _project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write({"models.py": MODELS})


def dry_run(model: str, *overrides: str) -> dict[str, str]:
    """Return the texts that a dry run prints, by title."""
    done = command(f"models.py:{model}", "--dry-run", *overrides)
    assert done.code == 0, done.err
    return {line[:12].strip(): line[13:] for line in done.out.splitlines()}


def megabytes(text: str) -> float:
    return float(re.findall(r"about ([\d,.]+) MB", text)[0].replace(",", ""))


def test_costly_point_among_cheap_ones_counts_and_no_file_is_left() -> None:
    sizes = "parameters.size=1,2,3,1000000,4,5,6,7"
    printed = dry_run("writes", "-m", sizes, "experiment.replicates=50")
    assert megabytes(printed["disk"]) == pytest.approx(50, rel=0.1)
    assert [path.name for path in Path().iterdir()] == ["models.py"]


@pytest.mark.nightly
def test_million_runs_are_allowed_and_compared_with_the_machine(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(dry_run_command, "usable_memory_mb", lambda: 1_000)
    printed = dry_run("writes", "-m", "parameters.size=range(10)", "experiment.replicates=100000")
    assert printed["runs"].startswith("1000000 ")
    assert "MB of it for the results" in printed["memory"]
    assert "has only 1,000 MB of memory" in printed["note"]


def test_long_run_is_judged_by_its_first_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trial, "STEPPING_SECONDS", 0.3)
    printed = dry_run("Noise", "simulation.steps=1000000")
    assert "judging by the first steps" in printed["one run"]
    assert megabytes(printed["disk"]) > 8 * 10  # ten million random doubles


def test_run_that_does_not_end_gives_lower_bounds(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sampling, "MAX_SECONDS", 0.2)
    printed = dry_run("endless")
    assert printed["model"] == "models.py:endless, one call"
    assert printed["time"].startswith("at least")


def test_runs_with_a_result_cost_nothing() -> None:
    assert command("models.py:writes", "parameters.size=3000000").code == 0
    printed = dry_run("writes", "parameters.size=3000000", "experiment.replicates=3")
    assert printed["reused"].startswith("1 of")
    assert megabytes(printed["disk"]) == pytest.approx(6, rel=0.15)


class CompilesInEveryRun(StepModel):
    name = "compiling"
    settings = ModelSettings

    def first_state(self, _settings, _rng):
        with global_compiler_lock:  # what Numba holds while it compiles
            time.sleep(0.3)
        return {}

    def step(self, _settings, _state, rng):
        return {"x": rng.random()}


class CompilesInItsThirdStep(CompilesInEveryRun):
    def first_state(self, _settings, _rng):
        return {"n": 0}

    def step(self, _settings, state, rng):
        state["n"] += 1
        if state["n"] == 3:
            with global_compiler_lock:
                time.sleep(0.3)
        return {"x": rng.random()}


@pytest.mark.nightly
def test_compiling_is_not_taken_for_the_time_of_every_step(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trial, "STEPPING_SECONDS", 0.2)
    monkeypatch.setitem(registry.loaded, "compiling", CompilesInItsThirdStep())
    settings = [f"{key}={value}" for key, value in QUICK.items()]
    done = call("run", "model=compiling", "simulation.steps=300", "--dry-run", *settings)
    assert done.code == 0, done.err
    (seconds,) = re.findall(r"one run +(?:about )?([\d.]+) s", done.out)
    assert 0.3 <= float(seconds) < 20  # 0.15 s for each step would be 45 s


@pytest.mark.nightly
def test_compiling_that_a_plug_in_repeats_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(registry.loaded, "compiling", CompilesInEveryRun())
    settings = [f"{key}={value}" for key, value in QUICK.items()]
    done = call("run", "model=compiling", "simulation.steps=2", "--dry-run", *settings)
    assert done.code == 0, done.err
    assert float(re.findall(r"one run +([\d.]+) s", done.out)[0]) >= 0.3
