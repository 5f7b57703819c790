"""Models of the kind that users bring: they import NumPy or Mesa, and a run takes milliseconds."""

import numpy as np
from mesa import DataCollector, Model
from mesa.discrete_space import CellAgent, OrthogonalMooreGrid


def outbreak(beta: float = 0.3, seed: int = 0) -> dict[str, int]:
    """A chain-binomial epidemic in 20 towns."""
    rng = np.random.default_rng(seed)
    well, ill, peak = np.full(20, 5000), np.full(20, 5), 0
    for _ in range(300):
        new = rng.binomial(well, 1 - np.exp(-beta * (0.9 * ill + 0.1 * ill.mean()) / 5000))
        well, ill = well - new, ill + new - rng.binomial(ill, 0.1)
        peak = max(peak, int(ill.sum()))
    return {"peak": peak, "cases": int(100_000 - well.sum())}


class Resident(CellAgent):  # type: ignore[misc]
    """Moves while too few neighbours are of its group."""

    group, is_happy = 0, False

    def look(self) -> None:
        """Count the neighbours."""
        groups = [other.group for other in self.cell.neighborhood.agents]
        self.is_happy = groups.count(self.group) >= self.model.homophily * max(1, len(groups))

    def step(self) -> None:
        """Move to any empty cell."""
        if not self.is_happy:
            self.move_to(self.model.grid.select_random_empty_cell())


class Town(Model):  # type: ignore[misc]
    """Schelling's model of segregation. Mesa's own example has other arguments in each version."""

    def __init__(
        self, homophily: float = 0.4, density: float = 0.8, seed: int | None = None
    ) -> None:
        super().__init__(rng=seed)
        self.homophily, self.grid = homophily, OrthogonalMooreGrid((15, 15), random=self.random)
        for cell in self.grid.all_cells:
            if self.random.random() < density:
                resident = Resident(self)
                resident.cell, resident.group = cell, self.random.randrange(2)
        reporters = {
            "happy": "happy",
            "pct_happy": lambda town: 100 * town.happy / len(town.agents),
            "population": lambda town: len(town.agents),
            "minority_pct": lambda town: 100 * sum(town.agents.get("group")) / len(town.agents),
        }
        self.datacollector = DataCollector(reporters, {"group": "group"})
        self._look()

    def step(self) -> None:
        """Let the unhappy move. The run ends when there are none."""
        self.agents.shuffle_do("step")
        self._look()
        self.running = self.happy < len(self.agents)

    def _look(self) -> None:
        self.agents.do("look")
        self.happy = sum(self.agents.get("is_happy"))
        self.datacollector.collect(self)
