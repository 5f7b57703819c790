"""Two everyday sweeps, and what a user would write instead: `python -m THIS_MODULE SHAPE SCALE`."""

from __future__ import annotations

import sys
from concurrent.futures import ProcessPoolExecutor
from itertools import product
from pathlib import Path

from quorumlab.flows.benchmarks.shapes import scaled

MODELS = Path(__file__).with_name("everyday_models.py")
STEPS = 50
BETAS = [round(0.12 + i / 50, 2) for i in range(20)]
GRID = {
    "homophily": [round(0.3 + i / 20, 2) for i in range(10)],
    "density": [round(0.5 + i / 25, 2) for i in range(10)],
}
SHAPES = {"mesa": ("Town", GRID, 10), "numpy": ("outbreak", {"beta": BETAS}, 200)}
"""The model, the grid and the replicates of each."""


def arguments(shape: str, scale: float) -> list[str]:
    """Return a sweep as arguments of `quorumlab run`. `scale` multiplies the replicates."""
    model, grid, replicates = SHAPES[shape]
    return [
        *("-m", "--model", f"{MODELS.name}:{model}"),
        *(f"parameters.{name}={','.join(map(str, values))}" for name, values in grid.items()),
        f"experiment.replicates={scaled(replicates, scale)}",
        *[f"simulation.steps={STEPS}"] * (shape == "mesa"),
    ]


def by_hand(shape: str, scale: float) -> None:
    """Run a sweep with `batch_run` or a process pool, and write `results.parquet`."""
    import mesa
    import pandas as pd

    from quorumlab.flows.benchmarks.everyday_models import Town, outbreak

    seeds = range(scaled(SHAPES[shape][2], scale))
    if shape == "mesa":  # `batch_run` takes one step more than it is asked for
        grid = {**GRID, "seed": seeds}
        rows = mesa.batch_run(
            Town, grid, number_processes=None, max_steps=STEPS - 1, display_progress=False
        )
    else:
        with ProcessPoolExecutor() as pool:
            rows = list(pool.map(outbreak, *zip(*product(BETAS, seeds), strict=True), chunksize=20))
    pd.DataFrame(rows).to_parquet("results.parquet")


if __name__ == "__main__":
    by_hand(sys.argv[1], float(sys.argv[2]))
