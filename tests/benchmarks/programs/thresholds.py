"""A threshold from a process pool on an even grid, which a user would run without quorumlab.

Run it with `python -m THIS_MODULE CURVE SECONDS [RUNS]`, where SECONDS is the time of a run, and RUNS limits
it to the first runs of the grid. The grid's spacing is the half-width; twice that needs as many runs.
With its replicates, the same rule gives as narrow an interval in almost half of all trials, if the
threshold lies anywhere. No user would know that number in advance, so the grid is as small as it can be.

The whole grid takes ten minutes on two cores. All runs take equally long, so the benchmark times a part
of it, and extrapolates. A smaller half-width would favour the search.
"""

from __future__ import annotations

import sys
from concurrent.futures import ProcessPoolExecutor
from typing import NamedTuple

from tests.benchmarks.programs import workloads

SECONDS = 0.5
HALF_WIDTH = 0.02
N_VALUES = round(1 / HALF_WIDTH) + 1
TIMED_RUNS_PER_CORE = 20


class Curve(NamedTuple):
    """A model of `workloads.py` whose result passes 0.5 between 0 and 1."""

    model: str
    replicates_of_grid: int

    @property
    def runs_of_grid(self) -> int:
        return N_VALUES * self.replicates_of_grid


CURVES = {"steep": Curve("steep", 45), "gentle": Curve("gentle", 60)}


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


def run_in_pool(curve: Curve, seconds: float, n_runs: int | None = None) -> None:
    """Execute the first runs of the grid, or all, and write `results.parquet`."""
    import pandas as pd  # not in workers, which import this module again on macOS

    jobs = [
        (curve.model, index * HALF_WIDTH, seconds, seed)
        for index in range(N_VALUES)
        for seed in range(curve.replicates_of_grid)
    ]
    with ProcessPoolExecutor() as pool:
        pd.DataFrame(pool.map(one_run, jobs[:n_runs])).to_parquet("results.parquet")


if __name__ == "__main__":
    run_in_pool(CURVES[sys.argv[1]], float(sys.argv[2]), *map(int, sys.argv[3:]))
