"""The estimates of a dry run, against the real command."""

from pathlib import Path

import pytest

from tests.benchmarks.estimates import estimated, measured
from tests.support.commands.projects import write

MODEL = """
import random

class Noise:
    def __init__(self, seed=0):
        self.rng = random.Random(seed)
    def step(self):
        pass
    def metrics(self):
        return {f"x{n}": self.rng.random() for n in range(10)}
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, tmp_path_factory, monkeypatch):
    """A project, and no compiled code yet, as after an installation."""
    monkeypatch.setenv("NUMBA_CACHE_DIR", str(tmp_path_factory.mktemp("numba")))
    monkeypatch.chdir(tmp_path)
    write({"models.py": MODEL})


@pytest.mark.parametrize(
    "arguments",
    [
        ("--model", "models.py:Noise", "simulation.steps=1000", "experiment.replicates=20"),
        ("simulation.nodes=50", "simulation.steps=50", "experiment.replicates=60"),
    ],
    ids=["own model", "built-in model"],
)
def test_memory_and_disk_are_within_a_factor_of_two(arguments: tuple[str, ...]) -> None:
    arguments += ("orchestrator=none", "tracking=off", "output.plots=false", "executor.num_cpus=2")
    guess, real = estimated(arguments, Path.cwd()), measured(arguments, Path.cwd())
    assert 0.5 < guess.memory_mb / real.memory_mb < 2
    assert 0.5 < guess.disk_mb / real.disk_mb < 2
