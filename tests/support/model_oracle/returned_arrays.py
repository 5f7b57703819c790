"""Models that give an array of any type, shape and layout. Each run must keep what a call by hand gives."""

import os
import random
from contextlib import chdir

import numpy as np

import quorumlab
from tests.support.commands.projects import attempt
from tests.support.model_oracle.judging import Difference
from tests.support.model_oracle.through_quorumlab import ISOLATION

ONE_IN = 10
TYPES = ("bool", "uint8", "int16", "int64", "float32", "float64", "complex128")
LAYOUTS = ("a", "a.T", "a[::-1, ::2]", "np.asfortranarray(a)", "a.real.tolist()", "list(a.real)")
SOURCE = """\
import numpy as np

def grid_of(size, seed):
    a = (9 * np.random.default_rng(seed).random((size, *{shape}))).astype("{dtype}")
    return {layout}

def function(size=1, seed=0):
    return {{"x": size, "grid": grid_of(size, seed)}}

class Method:
    def __init__(self, size=1, seed=0):
        self.size, self.seed = size, seed
    def run(self):
        self.x, self.grid = self.size, grid_of(self.size, self.seed)

class Steps:
    def __init__(self, size=1, seed=0):
        self.size, self.seed, self.x = size, seed, 0
    def step(self):
        self.x += 1
        self.grid = grid_of(self.size, self.seed + self.x - 5)
"""
NAMED = "collect.attributes=[x,grid]"
MODELS = {
    "function": (),
    "Method": (NAMED,),
    "Steps": (NAMED, "simulation.steps=5", "checkpoint.every=2"),
}


def differences(seed, project):
    """Yield how the stored arrays of a seed's model differ from those by hand."""
    choose = random.Random(f"arrays {seed}").choice
    case = {"dtype": choose(TYPES), "layout": choose(LAYOUTS)}
    case["shape"] = choose([(1,), (3,), (2, 4), (150, 150)])
    model = choose(list(MODELS))
    source = SOURCE.format(**case)
    settings = ["parameters.size=1,3", "check_seed=false", "experiment.name=e", *MODELS[model]]
    if isolation := os.environ.get(ISOLATION):
        settings.append(f"isolation={isolation}")
    project.mkdir(parents=True)
    (project / "model.py").write_text(source)
    with chdir(project):
        done = attempt("-m", "--model", f"model.py:{model}", *settings)
        assert done.code == 0, f"{model}, {case}: {done}"
        runs = quorumlab.load("e").arrays("grid")
    if len(runs) != 4:
        yield Difference("runs without their array", f"{model}, {case}: {len(runs)} of 4")
    by_hand = {}
    exec(source, by_hand)
    for run in runs.itertuples():
        expected = by_hand["grid_of"](run.size, run.model_seed)
        if isinstance(expected, list):  # a table of lists has Python's types
            expected = np.array(np.array(expected).tolist())
        if expected.dtype != run.array.dtype or not np.array_equal(expected, run.array):
            yield Difference("other array", f"{model}, {case}: {run.label}")
