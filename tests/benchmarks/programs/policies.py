"""Eight taxes that begin after 400 of 500 steps, and a process pool that simulates each run whole.

Run the pool with `python -m THIS_MODULE SCALE`, where SCALE multiplies the steps.
"""

from __future__ import annotations

import sys
from concurrent.futures import ProcessPoolExecutor
from itertools import product
from typing import TYPE_CHECKING

from tests.benchmarks.programs.everyday import MODELS
from tests.benchmarks.programs.shapes import scaled

if TYPE_CHECKING:
    import pandas as pd

TAXES = (0, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1)
REPLICATES = 8


def lengths(scale: float) -> tuple[int, int]:
    """Return the steps before the tax, and those of a whole run."""
    with_tax = scaled(100, scale)
    return 4 * with_tax, 5 * with_tax


def arguments(scale: float) -> list[str]:
    """Return the study as arguments of `quorumlab run`."""
    warm_up, steps = lengths(scale)
    return [
        *("-m", "--model", f"{MODELS.name}:Market"),
        *(f"intervention.step={warm_up}", f"intervention.tax={','.join(map(str, TAXES))}"),
        *(f"experiment.replicates={REPLICATES}", f"simulation.steps={steps}"),
    ]


def one_run(job: tuple[float, int, float]) -> pd.DataFrame:
    """Return the steps of one run with a tax, a seed and a scale."""
    from tests.benchmarks.programs.everyday_models import Market

    tax, seed, scale = job
    warm_up, steps = lengths(scale)
    model = Market(seed=seed)
    for step in range(steps):
        if step == warm_up:
            model.tax = tax
        model.step()
    table: pd.DataFrame = model.datacollector.get_model_vars_dataframe()
    return table.assign(tax=tax, seed=seed)


def run_in_pool(scale: float) -> None:
    """Execute all runs, and write `results.parquet`."""
    import pandas as pd

    with ProcessPoolExecutor() as pool:
        tables = pool.map(one_run, product(TAXES, range(REPLICATES), [scale]))
        pd.concat(tables).to_parquet("results.parquet")


if __name__ == "__main__":
    run_in_pool(float(sys.argv[1]))
