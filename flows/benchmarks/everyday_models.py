"""Models of the kind that users bring: they import NumPy or Mesa, and a run takes milliseconds."""

import numpy as np
from mesa.examples import Schelling


def outbreak(beta: float = 0.3, seed: int = 0) -> dict[str, int]:
    """A chain-binomial epidemic in 20 towns."""
    rng = np.random.default_rng(seed)
    well, ill, peak = np.full(20, 5000), np.full(20, 5), 0
    for _ in range(300):
        new = rng.binomial(well, 1 - np.exp(-beta * (0.9 * ill + 0.1 * ill.mean()) / 5000))
        well, ill = well - new, ill + new - rng.binomial(ill, 0.1)
        peak = max(peak, int(ill.sum()))
    return {"peak": peak, "cases": int(100_000 - well.sum())}


class Town(Schelling):  # type: ignore[misc]
    """Mesa's own example, on a small grid."""

    def __init__(
        self, homophily: float = 0.4, density: float = 0.8, seed: int | None = None
    ) -> None:
        super().__init__(width=15, height=15, homophily=homophily, density=density, seed=seed)
