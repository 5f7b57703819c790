"""Models that need PyTorch, Mesa 3.5 or R."""

import shutil
import subprocess
from pathlib import Path

import pytest

import quorumlab
from tests.support.commands.projects import attempt, ran, write
from tests.support.own_models.interpreters import environment_with
from tests.support.own_models.replayed import numbers_of_script, stored_numbers
from tests.support.own_models.without_ledger import SEEDS

TORCH = """
import torch

torch.set_num_threads(2)
W = torch.ones(1000, 1000).exp()

def run():
    return {"y": float((W * torch.rand(1000, 1000)).mean())}
"""
RECORDER = """
import mesa
from mesa.experimental.data_collection import DataRecorder

class Saver(mesa.Agent):
    wealth = 1

    def step(self):
        self.wealth += self.random.random()

class M(mesa.Model):
    def __init__(self, n=10, rng=None):
        super().__init__(rng=rng)
        Saver.create_agents(self, n)
        self.recorder = DataRecorder(self)
        self.data_registry.track_model(self, "model_data", "total").record(self.recorder)
        self.data_registry.track_agents(self.agents, "agent_data", "wealth").record(self.recorder)

    @property
    def total(self):
        return sum(agent.wealth for agent in self.agents)

    def step(self):
        self.agents.do("step")
"""
R = """
a <- commandArgs(TRUE)
set.seed(as.numeric(a[2]))
cat("wait:", mean(rexp(5000, as.numeric(a[1]))), "\\n")
"""
needs_r = pytest.mark.skipif(not shutil.which("Rscript"), reason="needs R")


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")


def expect_repeatable(found, python):
    assert found.warnings == []
    assert numbers_of_script(found.runs[-1], python) == stored_numbers(found.runs[-1])


@pytest.mark.timeout(900)
def test_torch_that_computes_at_import(package_index, tmp_path):
    try:
        python = environment_with(tmp_path / "venv", "torch==2.13.0+cpu", "numpy")
    except subprocess.CalledProcessError:
        pytest.skip("needs the CPU build of PyTorch: name its index in PIP_EXTRA_INDEX_URL")
    write({"m.py": TORCH})
    found = ran("--model", "m.py:run", "--python", str(python), "limits.max_seconds=200")
    assert found.values("y") == pytest.approx([2.71828 / 2] * 2, rel=0.005)
    assert len(set(found.values("y"))) == 2
    expect_repeatable(found, python)


@pytest.mark.timeout(900)
def test_data_recorder_of_mesa(package_index, tmp_path):
    python = environment_with(tmp_path / "venv", "mesa==3.5.*", "networkx")
    write({"m.py": RECORDER})
    found = ran("--model", "m.py:M", "--python", str(python), "simulation.steps=5", name="recorded")
    by_hand = f"import m\nfor seed in {SEEDS}:\n    x = m.M(rng=seed)\n    x.run_for(5)\n    print(x.total)"
    totals = [float(text) for text in subprocess.check_output([python, "-c", by_hand]).split()]
    assert found.values("total") == totals
    assert found.values("wealth.mean") == pytest.approx([total / 10 for total in totals])
    ((name, table),) = (t for t in found.runs[0]["details"]["tables"].items() if t[1]["rows"] > 6)
    results = quorumlab.load("recorded", metrics=["wealth.sum"])
    assert results.runs["wealth.sum"].tolist() == pytest.approx(totals)
    rows = results.table(name).query("replicate == 0")
    assert rows.groupby("step")["agent"].nunique().to_dict() == dict.fromkeys(range(6), 10)
    assert table["last_step"] == 5
    expect_repeatable(found, python)


@needs_r
def test_seed_that_is_too_large_for_r_names_the_seed_type():
    write({"sim.R": R})
    arguments = (
        "--model",
        "Rscript sim.R {rate} {seed}",
        "parameters.rate=2",
        "experiment.replicates=5",
    )
    done = attempt(*arguments)
    assert done.code != 0
    assert "seed_type=int31" in done.out + done.err
    found = ran(*arguments, "seed_type=int31")
    assert found.values("wait") == pytest.approx([0.5] * 5, rel=0.06)
    assert (len(set(found.values("wait"))), found.warnings) == (5, [])


@needs_r
def test_seed_in_a_template_is_small_enough_for_r():
    text = 'set.seed({{seed}})\ncat("wait:", mean(rexp(5000, {{rate}})), "\\n")\n'
    write({"sim.R": text})
    found = ran(
        "--model",
        "Rscript sim.R",
        "templates=[sim.R]",
        "parameters.rate=2",
        "experiment.replicates=5",
    )
    assert found.values("wait") == pytest.approx([0.5] * 5, rel=0.06)
    assert (len(set(found.values("wait"))), found.warnings) == (5, [])
    assert Path("sim.R").read_text() == text
