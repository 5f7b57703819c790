"""The model that all tools run."""

from mesa import DataCollector
from mesa.examples.basic.boltzmann_wealth_model.model import BoltzmannWealth


class Wealth(BoltzmannWealth):
    """Mesa's example without its agent reporter, for which `batch_run` returns a row per agent and step."""

    def __init__(self, width=10, seed=None):
        super().__init__(n=600, width=width, seed=seed)
        self.datacollector = DataCollector({"Gini": self.compute_gini, "Steps": "steps"})


def simulate(width, seed, steps):
    """Return the series of one run by name."""
    model = Wealth(width, seed)
    for _ in range(steps):
        model.step()
    return model.datacollector.model_vars
