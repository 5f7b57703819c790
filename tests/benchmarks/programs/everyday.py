"""Everyday sweeps, and the scripts that a user would write for them without quorumlab.

Run a script with `python -m THIS_MODULE SHAPE SCALE`, where SHAPE is the name of a sweep in
`SHAPES`.
"""

from __future__ import annotations

import sys
from concurrent.futures import ProcessPoolExecutor
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from tests.benchmarks.programs.shapes import scaled

if TYPE_CHECKING:
    import pandas as pd

MODELS = Path(__file__).with_name("everyday_models.py")
BETAS = [round(0.12 + i / 50, 2) for i in range(20)]
GRID = {
    "homophily": [round(0.3 + i / 20, 2) for i in range(10)],
    "density": [round(0.5 + i / 25, 2) for i in range(10)],
}


class Sweep(NamedTuple):
    """A grid of parameter values for one of the models in `everyday_models`."""

    model: str
    grid: dict[str, list[float]]
    replicates: int
    steps: int | None = None
    """None if the model is a function."""


SHAPES = {
    "mesa": Sweep("Town", GRID, 10, 50),
    "numpy": Sweep("outbreak", {"beta": BETAS}, 200),
    "start": Sweep(
        "Town", {"homophily": [0.2, 0.4, 0.6, 0.8, 1], "density": [0.5, 0.7, 0.9]}, 5, 20
    ),
    "seconds": Sweep(
        "Market", {"agents": [1000], "share": [0.1, 0.2, 0.3, 0.4, 0.5, 0.6]}, 20, 200
    ),
    "long": Sweep("Market", {"agents": [4000], "share": [0.1, 0.3, 0.5]}, 4, 500),
}
"""On a slow core, one run takes about 2 s in the sweep `seconds`, and about 30 s in the sweep
`long`."""


def arguments(shape: str, scale: float) -> list[str]:
    """Return a sweep as arguments of `quorumlab run`. `scale` multiplies the replicates."""
    model, grid, replicates, steps = SHAPES[shape]
    words = ["-m", "--model", f"{MODELS.name}:{model}"]
    words += [f"parameters.{name}={','.join(map(str, values))}" for name, values in grid.items()]
    words.append(f"experiment.replicates={scaled(replicates, scale)}")
    return words if steps is None else [*words, f"simulation.steps={steps}"]


def batch_run(shape: str, scale: float) -> pd.DataFrame:
    """Run a sweep with Mesa's `batch_run` on all processors, and return the rows."""
    import mesa
    import pandas as pd

    from tests.benchmarks.programs import everyday_models

    model, grid, replicates, steps = SHAPES[shape]
    assert steps is not None
    rows = mesa.batch_run(
        getattr(everyday_models, model),
        {**grid, "seed": range(scaled(replicates, scale))},
        number_processes=None,
        max_steps=steps - 1,  # `batch_run` takes one step more than requested
        data_collection_period=-1 if shape == "mesa" else 1,
        display_progress=False,
    )
    return pd.DataFrame(rows)


def by_hand(shape: str, scale: float) -> None:
    """Run a sweep with `batch_run` or a process pool, and write `results.parquet`."""
    import pandas as pd

    from tests.benchmarks.programs.everyday_models import outbreak

    if shape != "numpy":
        results = batch_run(shape, scale)
    else:
        jobs = product(BETAS, range(scaled(SHAPES[shape].replicates, scale)))
        with ProcessPoolExecutor() as pool:
            results = pd.DataFrame(list(pool.map(outbreak, *zip(*jobs, strict=True), chunksize=20)))
    results.to_parquet("results.parquet")


if __name__ == "__main__":
    by_hand(sys.argv[1], float(sys.argv[2]))
