"""The scenarios of Mesa 4 make their generator before the model does."""

import shutil
import subprocess
import sys

import numpy as np
import pytest

from tests.own_models import SEEDS, Project, warnings_of

MODEL = """
import mesa
from mesa.experimental.scenarios import Scenario

class M(mesa.Model):
    def __init__(self, n=10):
        super().__init__(scenario=Scenario(n=n))
    def step(self):
        self.x = self.rng.random()
    def metrics(self):
        return {"x": self.x}
"""


def test_scenario_without_a_seed_gets_the_seed_of_its_replicate(tmp_path):
    others = filter(None, map(shutil.which, ("python3.12", "python3.13")))
    working = (p for p in others if not subprocess.run([p, "-V"], capture_output=True).returncode)
    python = sys.executable if sys.version_info >= (3, 12) else next(working, None)
    if python is None:
        pytest.skip("Mesa 4 needs Python 3.12")
    subprocess.run([python, "-m", "venv", tmp_path / "venv"], check=True)
    subprocess.run([tmp_path / "venv/bin/pip", "install", "mesa==4.0.0a0", "networkx"], check=True)
    project = Project(tmp_path / "project", {"m.py": MODEL}, tmp_path / "venv/bin/python")
    for n in (1, 2):
        runs = project.runs("m.py:M", f"parameters.n={n}", "simulation.steps=1", is_checked=True)
        assert [run.metrics["x"] for run in runs] == [
            np.random.default_rng(s).random() for s in SEEDS
        ]
        assert not any(map(warnings_of, runs))
