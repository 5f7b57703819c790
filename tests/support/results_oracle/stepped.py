"""Models that take steps. Each is copied into its file, and keeps a `table` of what it has reported."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass

import mesa
import numpy as np
import pandas as pd

from tests.support.results_oracle.returned import NONE, of_series

STEPS = 12


class Shop:
    """Reports after each step, and may end early."""

    def __init__(self, size=1, seed=0):
        self.rng, self.running, self.rows = np.random.default_rng(seed), True, []
        self.size = size

    def step(self):
        self.rows.append({"x": self.rng.random()})
        self.running = self.rng.random() > 0.2

    def metrics(self):
        return self.rows[-1]

    def table(self):
        return pd.DataFrame(self.rows, index=range(1, len(self.rows) + 1))


class Village:
    """Reports a dictionary that grows with the steps, beyond its `size`."""

    def __init__(self, size=1, seed=0):
        self.rng, self.running, self.rows = np.random.default_rng(seed), True, []
        self.size = size

    def step(self):
        others = {f"k{key}": 1.0 for key in range(self.size + len(self.rows))}
        self.rows.append({"first": self.rng.random(), **others})

    def metrics(self):
        return {"x": self.rows[-1], "other": 1.0}

    def table(self):
        return pd.DataFrame(self.rows, index=range(1, len(self.rows) + 1)).add_prefix("x.")


class Outbreak(mesa.Model):
    """Collects its initial state, which is often its peak, and may end early."""

    def __init__(self, size=1, seed=0):
        super().__init__(rng=seed)
        self.size, self.x = size, 0.9
        self.datacollector = mesa.DataCollector({"x": "x"})
        self.datacollector.collect(self)

    def step(self):
        self.x = self.rng.random()
        self.running = self.rng.random() > 0.2
        self.datacollector.collect(self)

    def table(self):
        return self.datacollector.get_model_vars_dataframe()


class Crowd(mesa.Model):
    """Has agents in more and more states. The state `late` appears only in the third step."""

    def __init__(self, size=1, seed=0):
        super().__init__(rng=seed)
        self.size, self.rows = size, []
        mesa.Agent.create_agents(self, 30).set("x", "early")
        self.datacollector = mesa.DataCollector(agent_reporters={"x": "x"})
        self.collect()

    def collect(self):
        self.rows.append({"x.late": Counter(self.agents.get("x"))["late"]})
        self.datacollector.collect(self)

    def step(self):
        for number, agent in enumerate(self.agents):
            is_late = len(self.rows) > 2 and self.rng.random() < 0.2
            n_states = min(self.size + 1, 2 * len(self.rows))
            agent.x = "late" if is_late else f"state{number % n_states}"
        self.collect()

    def table(self):
        return pd.DataFrame(self.rows)


@dataclass(frozen=True)
class Stepped:
    """A class, and the column of its table that is asked about."""

    model: type
    column: str
    has_fixed_names: bool = True

    @property
    def questions(self) -> dict[str, Callable]:
        """Each expression, with a function from the model's table to its answer."""
        name = self.column
        return of_series(name, lambda table: table[name]) | {
            name: lambda table: table[name].iloc[-1],
            f"{name}[3]": lambda table: table[name].get(3, NONE),
            "length": lambda table: table.index[-1],
        }

    def by_hand(self, size: int, seed: int) -> pd.DataFrame:
        model = self.model(size, seed)
        for _ in range(STEPS):
            if model.running:
                model.step()
        return model.table()


STEPPED = {
    "class that ends early": Stepped(Shop, "x"),
    "growing dictionary": Stepped(Village, "x.first", has_fixed_names=False),
    "Mesa with an initial state": Stepped(Outbreak, "x"),
    "states of agents": Stepped(Crowd, "x.late", has_fixed_names=False),
}
