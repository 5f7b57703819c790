"""The process pool script that a user would write without quorumlab.

Run it with `python -m tests.benchmarks.programs.pool SHAPE SCALE`. The script keeps every
value and writes one Parquet file. It does no validation, and cannot recover from a crash.
"""

from __future__ import annotations

import sys
from concurrent.futures import ProcessPoolExecutor

from tests.benchmarks.programs import workloads
from tests.benchmarks.programs.shapes import Shape, shapes

CHUNKS = 200


def one_run(job: tuple[str, dict[str, float], int, int | None]) -> list[dict[str, float]]:
    """Return the metrics of one run: one row for a function, or one row per step for a class."""
    model, parameters, seed, steps = job
    result = getattr(workloads, model)(**parameters, seed=seed)
    if steps is None:
        return [result]
    rows = []
    for _ in range(steps):
        result.step()
        rows.append(result.metrics())
    return rows


def run_in_pool(shape: Shape) -> None:
    """Execute all runs of a sweep, and write `results.parquet`."""
    import pandas as pd  # not in workers, which import this module again on macOS

    jobs = [
        (shape.model, {shape.parameter: value}, seed, shape.steps)
        for value in shape.values
        for seed in range(shape.replicates)
    ]
    with ProcessPoolExecutor() as pool:
        runs = list(pool.map(one_run, jobs, chunksize=max(1, len(jobs) // CHUNKS)))
    pd.DataFrame([row for rows in runs for row in rows]).to_parquet("results.parquet")


if __name__ == "__main__":
    run_in_pool(shapes(float(sys.argv[2]))[sys.argv[1]])
