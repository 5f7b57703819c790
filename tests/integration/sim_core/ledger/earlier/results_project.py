"""A project whose models return each form of result, and the commands that fill its workspace."""

from __future__ import annotations

from tests.integration.sim_core.ledger.earlier.used_project import KILLED, Command

MODELS = {
    "field.py": """from collections import Counter

import numpy as np


def simulate(n_plants=2, seed=0):
    rng = np.random.default_rng(seed)
    heights = rng.random(n_plants).tolist()
    return {
        "crop": n_plants + rng.random(),
        "soil": rng.random((2, 3)),
        "heights": {f"plant{n}": height for n, height in enumerate(heights)},
        "pests": Counter(rng.choice(["aphid", "slug", "mite"], 2).tolist()),
        "weather": "wet" if rng.random() < 0.5 else "dry",
    }
""",
    "insurer.py": """import random

import pandas as pd


def simulate(n_claims=2, seed=0):
    rng = random.Random(seed)
    kinds = ["fire", "flood", "theft", "fire"][:n_claims]
    claims = pd.DataFrame({"kind": kinds, "cost": [rng.uniform(1, 9) for _ in kinds]})
    sales = {"spring": rng.random(), "autumn": rng.random()}
    stores = pd.DataFrame({"staff": [2, 5], "rent": [rng.random(), 3.0]}, index=["north", "south"])
    return {"claims": claims, "sales": pd.Series(sales), "stores": stores}
""",
    "link.py": """import random


def simulate(loss=0.1, seed=0):
    rng = random.Random(seed)
    return [{"tries": n, "share": 1 - loss**n + rng.gauss(0, 0.01)} for n in (1, 2, 3)]
""",
    "desk.py": """import random


def simulate(longest=10.0, seed=0):
    rng = random.Random(seed)
    waits = [rng.uniform(0, longest) for _ in range(rng.randint(3, 6))]
    log = {"time": [0.5 + 4 * n for n in range(len(waits))], "queue": sorted(waits)}
    return {"wait": sum(waits) / len(waits), "waits": waits, "log": log}
""",
    "outbreak.py": """import mesa
import numpy as np


class Outbreak(mesa.Model):
    def __init__(self, contacts=2, rng=None):
        super().__init__(rng=rng)
        self.contacts, self.ill, self.healthy = contacts, 10, 90
        self.districts = np.zeros((2, 2))
        self.datacollector = mesa.DataCollector({"ill": "ill", "healthy": "healthy"})
        self.datacollector.collect(self)

    def step(self):
        risk = min(1, self.contacts * self.ill / 100)
        self.ill = int(self.rng.binomial(self.healthy, risk))
        self.healthy -= self.ill
        self.districts += self.rng.random((2, 2))
        self.running = self.ill > 0
        self.datacollector.collect(self)
""",
    "heating.py": """import numpy as np


class Room:
    def __init__(self, power=1, seed=0):
        self.rng, self.power, self.heat = np.random.default_rng(seed), power, np.zeros((2, 2))

    def step(self):
        self.heat += self.power * self.rng.random((2, 2))

    def metrics(self):
        return {"hottest": float(self.heat.max()), "heat": self.heat}
""",
    "bills.py": """import random
from pathlib import Path


def simulate(rate=1, seed=0):
    total = rate * random.Random(seed).random()
    Path("bills").mkdir(exist_ok=True)
    Path(f"bills/rate-{rate}-seed-{seed}.txt").write_text(f"total {total}")
    Path("latest.txt").write_text(f"rate {rate}")
    return {"total": total}
""",
    "latest.txt": "the user's own text",
}
DELIVERED = ("bills/*", "latest.txt", "workspace/replaced/**/latest.txt")
"""The files that runs have left in the project, and the user's own that one of them has replaced."""
LEVEL = "thresholds.long={x:longest,y:wait,level:4,half_width:2}"
OUTBREAK = (
    "outcomes.peak=max(ill) outcomes.day=argmax(ill) thresholds.half={x:step,y:healthy,level:50}"
)
HALTED = "simulation.steps=24 checkpoint.every=8 ledger.segments_at_once=1"
COMMANDS = (
    Command("field", "run -m --model field.py:simulate parameters.n_plants=0,2,201", 3),
    Command("insurer", "run -m --model insurer.py:simulate parameters.n_claims=1,3,4", 3),
    Command("link", "run -m --model link.py:simulate parameters.loss=0.1,0.5 within=[tries]", 3),
    Command("desk", f"run -m --model desk.py:simulate parameters.longest=2.0,16.0 {LEVEL}", 10),
    Command(
        "outbreak",
        f"run -m --model outbreak.py:Outbreak parameters.contacts=1,3 simulation.steps=12 "
        f"collect.attributes=[districts] {OUTBREAK}",
        5,
    ),
    Command("bills", "run -m --model bills.py:simulate parameters.rate=1,2"),
    Command("room", f"run -m --model heating.py:Room parameters.power=1,2 {HALTED}", code=KILLED),
)
QUERIES = {
    "field": {
        "metrics": ["sum(heights.value)", "pests.slug"],
        "arrays": ["soil"],
        "tables": ["heights"],
    },
    "insurer": {
        "metrics": ["sum(claims.cost)", "sum(claims.cost)[kind=fire]", "sales.spring"],
        "tables": ["claims", "stores"],
    },
    "link": {"tables": ["result"]},
    "desk": {"metrics": ["mean(waits)", "mean(waits[2:5])", "argmax(waits)", "max(log.queue)"]},
    "outbreak": {
        "metrics": ["ill[1]", "sum(healthy[4:])", "first(ill>20)", "max(model.ill)", "length"],
        "arrays": ["districts"],
        "tables": ["model"],
        "bands": ["healthy"],
    },
    "bills": {},
    "room": {},
}
"""What a user asks of each experiment: see `read_results` in `reading.py`."""
RESUMED = {"room": {"metrics": ["mean(hottest[8:])"], "arrays": ["heat"]}}
"""What a user asks of the unfinished sweep, once it is finished."""
