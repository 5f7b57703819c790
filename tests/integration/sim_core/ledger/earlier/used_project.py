"""A project, and the commands that leave its workspace with shared, failed and unfinished runs."""

from __future__ import annotations

import signal
from typing import NamedTuple

FILES = {
    "stock.py": """import random


class Stock:
    def __init__(self, price=1, days=99, seed=0):
        self.random, self.price, self.demand, self.sales = random.Random(seed), price, [3] * days, 0.0

    def step(self):
        self.sales += self.price * self.demand.pop() * self.random.random()

    def metrics(self):
        return {"sales": self.sales}
""",
    "diary.py": """import random


class Diary:
    def __init__(self, seed=0):
        self.random, self.x = random.Random(seed), 0.0

    def step(self):
        self.x += self.random.random()
        print("now at", self.x)
        with open("diary.log", "a") as log:
            print(self.x, file=log)

    def metrics(self):
        return {"x": self.x}
""",
    "desk.py": """import random


def simulate(longest=10.0, seed=0):
    if longest > 18:
        raise ValueError("the desk has closed")
    return {"wait": random.Random(seed).uniform(0, longest)}
""",
    "tariff.py": """import os


def simulate(seed=0):
    return {"rate": float(os.environ["RATE"]) + seed % 7}
""",
    "town.py": """import mesa


class Town(mesa.Model):
    def __init__(self, rent=1, rng=None):
        super().__init__(rng=rng)
        self.rent = rent
        for role in ("owner", "tenant"):
            mesa.Agent.create_agents(self, 2).set("role", role).set("cash", 100.0)
        self.datacollector = mesa.DataCollector(
            {"wealth": lambda model: model.agents.agg("cash", sum)},
            {"role": "role", "cash": "cash"},
            tables={"gifts": ["to", "amount"]},
        )
        self.datacollector.collect(self)

    def step(self):
        for agent in self.agents:
            agent.cash += self.random.random() + (self.rent if agent.role == "owner" else -self.rent)
        self.datacollector.add_table_row("gifts", {"to": "school", "amount": self.random.random()})
        self.datacollector.collect(self)
""",
    "market.py": """import random
from types import SimpleNamespace


class Market:
    def __init__(self, seed=0):
        self.random = random.Random(seed)
        self.firms = [SimpleNamespace(name=name, price=1.0) for name in ("Ash", "Elm", "Oak")]

    def step(self):
        for firm in self.firms:
            firm.price += self.random.random()
""",
    "fair.py": """from market import Market


class Fair(Market):
    def step(self):
        super().step()
        with open("fair.log", "a") as log:
            print(self.firms[0].price, file=log)
""",
    "field.py": """import numpy as np


def simulate(n_plants=2, seed=0):
    rng = np.random.default_rng(seed)
    heights = dict(enumerate(rng.random(n_plants).tolist()))
    return {"n": n_plants + rng.random(), "soil": rng.random((2, 3)), "heights": heights}
""",
    "checks.yaml": """- type: expect_column_values_to_be_between
  kwargs: {column: wait, max_value: 5}
""",
    "observed.csv": "metric,value,sd\nwait,6,2\n",
}
KILLED = -signal.SIGKILL
QUICK = ("executor=inline", "orchestrator=none", "tracking=off", "output.plots=false")


class Command(NamedTuple):
    name: str
    words: str
    replicates: int | None = 2
    code: int = 0
    rate: str = "1"
    """The variable RATE, which changes the results of `tariff.py` but not its run keys."""

    @property
    def arguments(self) -> list[str]:
        replicates = [f"experiment.replicates={self.replicates}"] if self.replicates else []
        return [*self.words.split(), *QUICK, *replicates, f"experiment.name={self.name}"]


NETWORK = "run simulation.nodes=6"
STOCK = "run -m --model stock.py:Stock parameters.price=1,2"
POLICIES = "run -m --model stock.py:Stock simulation.steps=12 checkpoints=true intervention.step=8"
DIARY = "run --model diary.py:Diary"
DESK = "--model desk.py:simulate"
TARIFF = "run --model tariff.py:simulate"
TOWN = "run -m --model town.py:Town parameters.rent=1,3"
MARKET = "run --model market.py:Market collect.attributes=[firms.name,firms.price]"
FAIR = "run --model fair.py:Fair collect.attributes=[firms.name,firms.price]"
CHECKED = "validation.expectations=checks.yaml"
HALTED = "experiment.seed=2 simulation.steps=24 checkpoint.every=8 ledger.segments_at_once=1"
FIT = "calibrate.data=observed.csv calibrate.runs=200 calibrate.draws=1000"
SEARCH = "optimise.metric=wait:lower optimise.trials=4 optimise.batch=2 optimise.confirm=2"
WITH_AGENTS = (
    Command("town", f"{TOWN} collect.every=1 simulation.steps=4"),
    Command("town-last", f"{TOWN} simulation.steps=4"),
    Command("market", f"{MARKET} collect.every=2 simulation.steps=5"),
    # Recorded from 0.5.0 on, where its output has a folder and its small tables do not.
    Command("fair", f"{FAIR} collect.every=2 simulation.steps=3"),
    Command("town-halted", f"{TOWN} collect.every=5 {HALTED}", code=KILLED),
)
"""Experiments with tables of agents, which exist from 0.4.0 on."""
LEVEL = "thresholds.long={x:longest,y:wait,level:4,half_width:2}"
WITH_DATA = (
    Command("field", "run -m --model field.py:simulate parameters.n_plants=0,2,201"),
    Command("tipping", f"run -m {DESK} parameters.longest=2.0,16.0 {LEVEL}", 10),
)
"""Experiments with arrays, a large dictionary and a threshold, which exist from 0.9.0 on."""
HISTORY = (
    # The same runs at three lengths: extended, and then asked for at an earlier step.
    Command("network-12", f"{NETWORK} simulation.steps=12"),
    Command("network-24", f"{NETWORK} simulation.steps=24"),
    Command("network-6", f"{NETWORK} simulation.steps=6"),
    Command("stock-6", f"{STOCK} simulation.steps=6"),
    Command("stock-12", f"{STOCK} simulation.steps=12"),
    Command("stock-3", f"{STOCK} simulation.steps=3"),
    # Shared runs that print and write files.
    Command("diary-3", f"{DIARY} simulation.steps=3"),
    Command("diary-6", f"{DIARY} simulation.steps=6"),
    # The same runs without and with an expectation, in both orders.
    Command("lenient", f"run {DESK}", 10),
    Command("strict", f"run {DESK} {CHECKED}", 10, code=1),
    Command("strict-first", f"run {DESK} parameters.longest=11 {CHECKED}", 10, code=1),
    Command("lenient-second", f"run {DESK} parameters.longest=11", 10),
    # Extensions beyond the model's last day, under another name and under the same.
    Command("short", f"{STOCK} parameters.days=8 simulation.steps=5"),
    Command("too-long", f"{STOCK} parameters.days=8 simulation.steps=10", code=1),
    Command("stretched", f"{STOCK} parameters.days=7 simulation.steps=5"),
    Command("stretched", f"{STOCK} parameters.days=7 simulation.steps=10", code=1),
    Command("half-failed", f"run -m {DESK} parameters.longest=4,20", code=1),
    # Fewer steps with more detail.
    Command("coarse", f"{NETWORK} experiment.seed=3 simulation.steps=12"),
    Command("detailed", f"{NETWORK} experiment.seed=3 simulation.steps=3 ledger.detail=all"),
    # Recorded from 0.6.0 on. The checkpoints of its warm-up stay for later policies.
    Command("policies", f"{POLICIES} intervention.price=2,3"),
    # From `fresh=true` on, new experiments of all models in the project get other run keys.
    Command("stale", TARIFF),
    Command("fresh", f"{TARIFF} fresh=true", rate="2"),
    Command(
        "fit",
        f"calibrate {DESK} {FIT} calibrate.factors={{parameters.longest:{{low:1.0,high:20.0}}}}",
        None,
    ),
    Command(
        "search",
        f"optimise {DESK} parameters.longest=8.0 {SEARCH} optimise.factors={{parameters.longest:{{low:1.0,high:9.0}}}}",
    ),
    Command("network-halted", f"{NETWORK} {HALTED}", code=KILLED),
    Command("stock-halted", f"{STOCK} {HALTED}", code=KILLED),
    *WITH_AGENTS,
    *WITH_DATA,
)
LAST_COMMANDS = {command.name: command for command in HISTORY}
INTERRUPTED = [command.name for command in HISTORY if command.code == KILLED]
ARCHIVED = ("network-12", "network-24", "diary-3", "diary-6", "fit", "town", "market", "field")
