"""A threshold from a process pool on an even grid, which a user would run without quorumlab.

Run it with `python -m THIS_MODULE CURVE SECONDS`, where SECONDS is the time of a run. The grid's spacing
is the half-width. Its replicates are the fewest for which the same rule gives as narrow an interval in
half of all trials, although no user would know that number in advance.
"""

from __future__ import annotations

import sys
from concurrent.futures import ProcessPoolExecutor
from typing import NamedTuple

from tests.benchmarks.programs import workloads

SECONDS = 0.5
HALF_WIDTH = 0.01


class Curve(NamedTuple):
    """A model of `workloads.py` whose result passes 0.5 between 0 and 1."""

    model: str
    replicates_of_grid: int


CURVES = {"steep": Curve("steep", 200), "gentle": Curve("gentle", 280)}


def arguments(curve: str, seconds: float) -> list[str]:
    """Return the arguments of `quorumlab run` that find the threshold."""
    return [
        *("-m", "--model", f"workloads.py:{CURVES[curve].model}"),
        *("parameters.x=0,0.2,0.4,0.6,0.8,1", f"parameters.seconds={seconds}"),
        f"thresholds.critical={{x: x, y: y, level: 0.5, half_width: {HALF_WIDTH}}}",
    ]


def one_run(job: tuple[str, float, float, int]) -> dict[str, float]:
    """Return the value of `x` and the result of one run."""
    model, x, seconds, seed = job
    return {"x": x, **getattr(workloads, model)(x, seconds, seed)}


def run_in_pool(curve: Curve, seconds: float) -> None:
    """Execute all runs of the grid, and write `results.parquet`."""
    import pandas as pd  # not in workers, which import this module again on macOS

    jobs = [
        (curve.model, index * HALF_WIDTH, seconds, seed)
        for index in range(round(1 / HALF_WIDTH) + 1)
        for seed in range(curve.replicates_of_grid)
    ]
    with ProcessPoolExecutor() as pool:
        pd.DataFrame(pool.map(one_run, jobs, chunksize=4)).to_parquet("results.parquet")


if __name__ == "__main__":
    run_in_pool(CURVES[sys.argv[1]], float(sys.argv[2]))
