"""Mesa models that collect now and then, change their agents' values in place, and get a derived value.

By hand, a loop takes a deep copy of each agent whenever the model collects.
"""

import copy
import json
import random
from contextlib import chdir
from pathlib import Path
from typing import NamedTuple

import quorumlab
from tests.support.commands.projects import attempt
from tests.support.model_oracle.cases import seed_of
from tests.support.model_oracle.judging import Difference

ONE_IN = 6
"""Seeds that are a multiple of this get such a model too."""
SOURCE = """\
import collections
import mesa
import numpy as np


class Model(mesa.Model):
    def __init__(self, rate=0, bonus=0, seed=None):
        super().__init__(seed=seed)
        self.rate, self.bonus, self.sales = rate, bonus, 0.0
        self.datacollector = mesa.DataCollector({{"sales": "sales"}}, {{"held": "held"}})
        for _ in range(2):
            mesa.Agent(self).held = {initial}
        if {collects_at_start}:
            self.collect()

    def collect(self):
        self.datacollector.collect(self)

    def step(self):
        if self.random.random() < 0.3:
            self.random.choice(list(self.agents)).remove()
            mesa.Agent(self).held = {initial}
        for agent in self.agents:
            held, gain = agent.held, self.rate + self.bonus * self.random.random()
            {change}
            self.sales += gain
        if self.steps % {period} == 0:
            self.collect()
            self.sales *= {keeps}
"""
HELD = {
    "np.zeros(2)": "held += gain",
    "np.ones((2, 2))": "held[0] *= gain",
    "[0.0]": "held.append(gain)",
    "{'corn': 0.0, 'log': [0.0]}": "held['corn'] += gain; held['log'].append(gain)",
    "([0.0], [1.0])": "held[1][0] = gain",
    "collections.deque([0.0], 2)": "held.append(gain)",
    "0.0": "agent.held += gain",
}
"""A first value, and how a step changes it."""
WAYS = {
    "sweep": ("-m", "parameters.rate=2,5"),
    "grid": ("parameters.rate=1", "design=grid", "design.factors={parameters.rate: [2, 5]}"),
    "table": ("parameters.rate=1", "design=table", "design.path=rates.csv"),
    "draws": ("parameters.rate=1", "uncertainty.factors={parameters.rate: {low: 2, high: 5}}"),
}


class Collecting(NamedTuple):
    initial: str
    way: str
    collects_at_start: bool
    period: int
    keeps: int
    steps: int
    every: int | None
    takes_last_collection: bool

    @classmethod
    def of(cls, seed):
        choose = random.Random(f"collecting {seed}").choice
        flag = (False, True)
        options = (
            list(HELD),
            list(WAYS),
            flag,
            (1, 2, 3),
            (0, 1),
            range(4, 10),
            (None, 1, 2),
            flag,
        )
        return cls(*map(choose, options))

    @property
    def source(self):
        return SOURCE.format(**self._asdict(), change=HELD[self.initial])


def collecting_differences(seed, folder):
    """Yield how the results and the agents of a seed's model differ from those by hand."""
    case = Collecting.of(seed)
    settings = [*WAYS[case.way], "parameters.bonus=${parameters.rate}", "experiment.name=e"]
    settings += [f"simulation.steps={case.steps}", f"collect.every={case.every or 'null'}"]
    settings += ["collect.again=false"] * case.takes_last_collection
    folder.mkdir(parents=True)
    with chdir(folder):
        Path("model.py").write_text(case.source)
        Path("rates.csv").write_text("scenario,rate\nlow,2\nhigh,5\n")
        done = attempt("--model", "model.py:Model", "check_seed=false", *settings)
        assert done.code == 0, f"{case}: {done}"
        results = quorumlab.load("e")
        agents = results.agents
    for run in results.runs.to_dict("records"):
        sales, rows = _by_hand(case, run["parameters.rate"], seed_of(1, run["replicate"]))
        own = agents[agents["run_id"] == run["run_id"]]
        found = _plain(list(zip(own["step"], own["agent"], own["held"], strict=True)))
        if run["sales"] != sales:
            yield Difference("other numbers", f"{case}: sales are {run['sales']}, not {sales}")
        if found != rows:
            yield Difference("other agents", f"{case}: {found}, not {rows}")


def _by_hand(case, rate, seed):
    seen, names = [], {}
    exec(case.source, names)

    class Watched(names["Model"]):
        def collect(self):
            rows = [[self.steps, each.unique_id, copy.deepcopy(each.held)] for each in self.agents]
            seen.append((self.sales, rows))

    model = Watched(rate, rate, seed)
    for _ in range(case.steps):
        model.step()
    is_collected = case.takes_last_collection or case.steps % case.period == 0
    kept = (
        n for n in range(len(seen)) if n == len(seen) - 1 or (case.every and not n % case.every)
    )
    return seen[-1][0] if is_collected else model.sales, _plain(
        [r for n in kept for r in seen[n][1]]
    )


def _plain(value):
    return json.loads(json.dumps(value, default=list))
