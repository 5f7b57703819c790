"""The models that the sweeps in `shapes.py` run.

They stand in for a user's models, and import nothing from quorumlab.
"""

import math
import time
from random import Random


def queue(speed: float = 1.2, seed: int = 0, arrivals: float = 1.0) -> dict[str, float]:
    """Return the mean wait of 2,000 customers at one server. A call takes about a millisecond."""
    rng = Random(seed)
    wait = 0.0
    total = 0.0
    for _ in range(2000):
        wait = max(0.0, wait + rng.expovariate(speed) - rng.expovariate(arrivals))
        total += wait
    return {"wait": total / 2000}


def uneven(size: int = 1, seed: int = 0) -> dict[str, float]:
    """Compute for `size` x 10 ms of processor time."""
    _compute(size / 100)
    return {"value": size + Random(seed).random()}


def steep(x: float = 0.5, seconds: float = 0.5, seed: int = 0) -> dict[str, float]:
    """Return 1 with a chance that rises steeply, and passes 0.5 at 0.537."""
    _compute(seconds)
    return {"y": float(Random(f"{seed} {x}").random() < 1 / (1 + math.exp((0.537 - x) / 0.02)))}


def gentle(x: float = 0.5, seconds: float = 0.5, seed: int = 0) -> dict[str, float]:
    """Return a straight line with noise, which passes 0.5 at 0.537."""
    _compute(seconds)
    return {"y": Random(f"{seed} {x}").gauss(x - 0.037, 0.05)}


def _compute(seconds: float) -> None:
    end = time.process_time() + seconds
    while time.process_time() < end:
        pass


class Towns:
    """An epidemic in ten towns of 100 people each. The model reports ten metrics per step."""

    def __init__(self, rate: float = 0.3, seed: int = 0) -> None:
        self.rng = Random(seed)
        self.rate = rate
        self.ill = [10] * 10

    def step(self) -> None:
        """Infect and cure people in each town."""
        draw = self.rng.random
        for town, ill in enumerate(self.ill):
            risk = 0.001 + self.rate * ill / 100
            infected = sum(draw() < risk for _ in range(100 - ill))
            self.ill[town] += infected - sum(draw() < 0.2 for _ in range(ill))

    def metrics(self) -> dict[str, int]:
        """Return the number of ill people in each town."""
        return {f"ill_{town}": ill for town, ill in enumerate(self.ill)}
