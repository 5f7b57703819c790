"""The scenarios of Mesa 4 make their generator before the model does."""

import numpy as np

from tests.support.own_models.interpreters import environment_with
from tests.support.own_models.without_ledger import SEEDS, Project, warnings_of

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


def test_scenario_without_a_seed_gets_the_seed_of_its_replicate(tmp_path, package_index):
    python = environment_with(tmp_path / "venv", "mesa==4.0.0a0", "networkx")
    project = Project(tmp_path / "project", {"m.py": MODEL}, python)
    for n in (1, 2):
        runs = project.runs("m.py:M", f"parameters.n={n}", "simulation.steps=1", is_checked=True)
        assert [run.metrics["x"] for run in runs] == [
            np.random.default_rng(s).random() for s in SEEDS
        ]
        assert not any(map(warnings_of, runs))
