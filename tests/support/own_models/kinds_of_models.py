"""One small model of each kind, and the check of its script."""

import random
from pathlib import Path

import pytest

from tests.support.commands.projects import ran
from tests.support.own_models.replayed import numbers_of_script, stored_numbers
from tests.support.own_models.without_ledger import SEEDS, notebook

PLAIN = """
import enum, random
from dataclasses import dataclass, field

class Rule(enum.Enum):
    SINGLE = 1
    DOUBLE = 2

@dataclass(frozen=True)
class Ward:
    beds: int = 1
    rule: Rule = Rule.SINGLE

@dataclass(frozen=True)
class Hospital:
    ward: Ward = field(default_factory=Ward)
    floors: int = 1

def nested(rng: random.Random, hospital: Hospital = Hospital(floors=3)):
    size = hospital.ward.beds * hospital.ward.rule.value * hospital.floors
    return {"x": size * rng.random(), "other": {"draw": random.random()}}

def yields(k=1, seed=0):
    for day in range(3):
        yield {"day": day, "x": day * k * random.Random(seed).random()}

def writes(k=1, seed=0):
    with open("result.csv", "w") as file:
        file.write(f"day,x\\n0,0\\n1,{k * random.Random(seed).random()}\\n")

class Whole:
    def __init__(self, k=1):
        self.k = k

    def run(self, times=1, seed=0):
        return {"x": self.k * times * random.Random(seed).random()}

class Steps:
    def __init__(self, k=1):
        self.k, self.first, self.day = k, random.random(), 0

    def step(self):
        self.day += 1
        self.x = self.k * self.day * self.first
"""
MESA = """
import random
import mesa

class Unseeded(mesa.Model):
    def __init__(self, k=1):
        super().__init__()
        self.start(k)

    def start(self, k):
        self.k, self.first, self.x, self.other = k, self.random.random(), 0.0, random.random()
        self.datacollector = mesa.DataCollector({"x": "x", "other": "other"})

    def step(self):
        self.x = self.k * self.steps * self.first
        self.datacollector.collect(self)

class Seeded(Unseeded):
    def __init__(self, k=1, seed=None):
        mesa.Model.__init__(self, seed=seed)
        self.start(k)

    def step(self):
        self.datacollector.collect(self)
        self.x = self.k * self.steps * self.first
"""
HYDRA = """
import random
import hydra

@hydra.main(config_path=".", config_name="app", version_base=None)
def main(cfg):
    return {"x": cfg.ward.k * random.Random(cfg.seed).random()}
"""
NUMPY = """
import numpy as np

def draw(rng: np.random.Generator, k=1):
    return {"x": k * rng.random(), "other": np.random.random()}
"""
PROGRAM = """
import json, random

request = json.loads(input())
first = request["parameters"]["k"] * random.Random(request["seed"]).random()
for step in range(1, request["steps"] + 1):
    print(json.dumps({"step": step, "metrics": {"x": step * first}}), flush=True)
print(json.dumps({"done": True, "metrics": {"x": step * first}}))
"""
TOP, REST = "import random\nK = 1\nSEED = 1\n", "x = K * random.Random(SEED).random()\n"
FILES = {
    "m.py": PLAIN,
    "agents.py": MESA,
    "arrays.py": NUMPY,
    "app.py": HYDRA,
    "app.yaml": "ward: {k: 1}\nseed: 0\n",
    "program.py": PROGRAM,
    "script.py": f"{TOP}{REST}print('x:', x)\n",
    "books/book.ipynb": notebook(f"%matplotlib inline\n{TOP}", REST),
    "template.txt": "import random\nprint('x:', {{k}} * random.Random({{seed}}).random())\n",
    "reader.py": """
        import random, tomllib
        with open("data/ward.toml", "rb") as file:
            c = tomllib.load(file)
        print("x:", c["ward"]["k"] * random.Random(c["seed"]).random())
    """,
    "data/ward.toml": "seed = 1\n\n[ward]\nk = 1  # beds\n",
}
TWO_STEPS = "parameters.k=6", "simulation.steps=2"
KINDS = {
    "nested": (
        "m.py:nested",
        "parameters.hospital.ward.beds=2",
        "parameters.hospital.ward.rule=DOUBLE",
    ),
    "generator": ("m.py:yields", "parameters.k=6"),
    "file": ("m.py:writes", "parameters.k=12", "collect.file=result.csv"),
    "method": ("m.py:Whole", "parameters.k=4", "parameters.times=3"),
    "steps": ("m.py:Steps", *TWO_STEPS),
    "mesa_with_seed": ("agents.py:Seeded", *TWO_STEPS),
    "mesa_without_seed": ("agents.py:Unseeded", *TWO_STEPS),
    "hydra": ("app.py:main", "parameters.ward.k=12"),
    "script": ("script.py", "parameters.K=12"),
    "notebook": ("books/book.ipynb", "parameters.K=12", "collect.attributes=[x]"),
    "template": ("python template.txt", "templates=[template.txt]", "parameters.k=12"),
    "parameter_file": ("python reader.py", "parameter_file=data/ward.toml", "parameters.ward.k=12"),
    "program": ("python program.py", *TWO_STEPS),
}
"""Each gives as `x` twelve times the first number of a generator with the run's seed."""


def last_run(*arguments):
    return ran("--model", *arguments, "check_seed=false").runs[-1]


def expect_stored_numbers_and_unchanged_files(kind):
    before = {name: Path(name).read_bytes() for name in FILES}
    run = last_run(*KINDS[kind])
    assert run["metrics"]["x"] == pytest.approx(12 * random.Random(SEEDS[1]).random())
    assert numbers_of_script(run) == stored_numbers(run)
    assert {name: Path(name).read_bytes() for name in FILES} == before
