"""The model that all tools run."""

from mesa import DataCollector
from mesa.examples.basic.boltzmann_wealth_model import model as example


class Wealth(example.BoltzmannWealth):
    """Mesa's example without its agent reporter, for which `batch_run` returns a row per agent and step."""

    def __init__(self, width=10, seed=None):
        if scenario := getattr(example, "BoltzmannScenario", None):  # since Mesa 3.5
            super().__init__(scenario(n=600, width=width, rng=seed))
        else:
            super().__init__(n=600, width=width, seed=seed)
        self.datacollector = DataCollector({"Gini": self.compute_gini, "Steps": "steps"})


def simulate(width, seed, steps):
    """Return the series of one run by name."""
    model = Wealth(width, seed)
    for _ in range(steps):
        model.step()
    return model.datacollector.model_vars
