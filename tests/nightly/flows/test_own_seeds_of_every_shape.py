"""Each shape of model gives with `experiment.seeds` what it gives by hand."""

import json
import random
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest

import quorumlab
from quorumlab.flows.deployed.model_form import model_form
from tests.integration.flows.conftest import _environment, prefect_here  # noqa: F401
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, write

SEEDS = [42, 0, 2**32 - 1]
GIVEN = f"experiment.seeds={SEEDS}", "experiment.replicates=3"
STEPS = "simulation.steps=2"
IMPORTS = "import random, sys\nimport numpy as np\n"
GLOBALS = "random.random() + np.random.rand()"
OWN = "random.Random({0}).random() + np.random.RandomState({0}).rand()"
MESA = """import mesa
class M(mesa.Model):
    def __init__(self, {}):
        super().__init__({})
        self.y = {}
        self.datacollector = mesa.DataCollector({{"y": "y"}})
    def step(self):
        self.datacollector.collect(self)
"""
CELL = {"cell_type": "code", "metadata": {}, "source": f"{IMPORTS}print('y:', {GLOBALS})"}
SHAPES = {
    "function": ("m.py:f", f"def f(): return {{'y': {GLOBALS}}}"),
    "import": ("m.py:f", f"Y = {GLOBALS}\ndef f(): return {{'y': Y}}"),
    "script": ("m.py", f"print('y:', {GLOBALS})"),
    "constant": ("m.py", f"SEED = 1\nprint('y:', {OWN.format('SEED')})"),
    "notebook": ("m.ipynb", ""),
    "command": (
        f"{sys.executable} m.py {{seed}}",
        f"print('y:', {OWN.format('int(sys.argv[1])')})",
    ),
    "mesa rng": ("m.py:M", MESA.format("rng=None", "rng=rng", OWN.format("rng"))),
    "mesa globals": ("m.py:M", MESA.format("", "", GLOBALS)),
    "mesa keywords": ("m.py:M", MESA.format("**k", "**k", f"self.{GLOBALS}")),
}
BY_HAND = [random.Random(seed).random() + np.random.RandomState(seed).rand() for seed in SEEDS]


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("shape", SHAPES)
def test_run_and_its_plain_script_equal_the_model_by_hand(shape):
    model, code = SHAPES[shape]
    notebook = {"cells": [CELL], "metadata": {}, "nbformat": 4}
    write({"m.py": IMPORTS + code, "m.ipynb": json.dumps(notebook)})
    steps = [STEPS] if shape.startswith("mesa") else []
    done = ran("--model", model, *GIVEN, *steps)
    assert done.values("y") == BY_HAND
    assert done.warnings == []
    Path("plain.py").write_text(call("replay", done.keys[2], "--script").out)
    assert str(BY_HAND[2])[:6] in subprocess.check_output([sys.executable, "plain.py"], text=True)


def test_two_generators_with_one_stream_fail_with_advice_that_helps():
    both = "self.random.random() - random.random()"
    write({"m.py": IMPORTS + MESA.format("", "", both)})
    failed = attempt("--model", "m.py:M", *GIVEN, STEPS)
    assert failed.code == 1
    assert "random and Mesa's model.random have drawn the same numbers" in failed.out + failed.err
    write({"m.py": IMPORTS + MESA.format("seed=None", "seed=seed", both)})
    assert ran("--model", "m.py:M", *GIVEN, STEPS).warnings == []


def test_archive_is_reproduced_and_a_search_is_refused():
    write({"m.py": "def f(a=1.0, seed=0): return {'y': a * seed}"})
    keys = ran("--model", "m.py:f", *GIVEN, name="e").keys
    assert call("verify").code == call("replay", keys[1]).code == 0
    for words in (("archive", "e", "e.zip"), ("reproduce", "e.zip", "copy", "--yes")):
        done = call(*words)
        assert done.code == 0, done.out + done.err
    factors = {"parameters.a": {"low": 0, "high": 1}}
    with pytest.raises(quorumlab.UserError, match="a search needs new seeds"):
        quorumlab.optimise(*GIVEN, model="m.py:f", metric="y:lower", factors=factors)


@pytest.mark.usefixtures("prefect_here")
def test_form_takes_seeds(monkeypatch):
    monkeypatch.setenv("QUORUMLAB_OVERRIDES", "executor=inline tracking=off output.plots=false")
    write({"m.py": IMPORTS + SHAPES["function"][1], "conf/model/m.yaml": "program: m.py:f"})
    model_form("m")(seeds=SEEDS, replicates=30, name="f")  # the browser sends the default too
    assert quorumlab.load("f").runs["y"].tolist() == BY_HAND
