"""Try a figure function on a Mesa model whose runs end with different numbers of agents and steps.

The function passes `to_frame()` to seaborn, as the guide does. Each bar must be the mean over the runs
of its point, however many agents they have.
"""

import csv
import math
import random
from statistics import mean

import quorumlab
from tests.support.figure_oracle.judging import Mismatch

MODEL = """\
import mesa


class Herd(mesa.Model):
    def __init__(self, hunters=1, rng=0):
        super().__init__(rng=rng)
        self.hunters = hunters
        self.risk = self.random.random()
        mesa.Agent.create_agents(self, {size})
        self.datacollector = mesa.DataCollector(
            {{"alive": lambda model: len(model.agents)}}, {{"number": "unique_id"}}
        )

    def step(self):
        for agent in list(self.agents)[1:]:
            if self.random.random() < self.risk * self.hunters / 6:
                agent.remove()
        self.running = len(self.agents) > 3
        self.datacollector.collect(self)
"""
FUNCTION = """\
import seaborn


def bars(results):
    return seaborn.barplot(results.to_frame(), x="hunters", y="{y}", errorbar=None)
"""


def judge_function(seed, folder):
    """Return the mismatches. `folder` must be the current directory."""
    rng = random.Random(f"function {seed}")
    size = rng.randint(10, 40)
    steps = rng.randint(2, 6)
    hunters = sorted(rng.sample(range(1, 6), 2))
    seeds = rng.sample(range(100), rng.randint(3, 5))
    y = rng.choice(["alive", "survival"])
    (folder / "herd.py").write_text(MODEL.format(size=size))
    (folder / "figures.py").write_text(FUNCTION.format(y=y))
    quorumlab.run(
        "tracking=off",
        "validation=off",
        "output.tables=false",
        "executor=inline",
        f"experiment.seeds={seeds}",
        "figures.bars=figures.py:bars",
        model="herd.py:Herd",
        parameters={"hunters": hunters},
        outcomes={"survival": f"alive / {size}"},
        steps=steps,
        name="herd",
        workspace=folder / "workspace",
        quiet=True,
    )
    file = folder / "workspace/experiments/herd/plots/bars.csv"
    if not file.exists():
        return [Mismatch("function: not drawn", str(file))]
    rows = csv.DictReader(file.read_text("utf-8-sig").splitlines())
    bars = [float(row["value"]) for row in rows if row["mark"] == "bar"]
    module = {}
    exec(MODEL.format(size=size), module)
    unit = size if y == "survival" else 1
    wanted = [
        mean(_alive(module["Herd"](level, each), steps) for each in seeds) / unit
        for level in hunters
    ]
    is_right = len(bars) == len(wanted) and all(map(math.isclose, bars, wanted, strict=True))
    return [] if is_right else [Mismatch("function: wrong bars", f"{bars} in place of {wanted}")]


def _alive(herd, steps):
    while herd.running and herd.steps < steps:
        herd.step()
    return len(herd.agents)
