"""What a user would write without quorumlab: `python -m quorumlab.flows.speed.benchmarks.pool SHAPE SCALE`.

The script keeps every value and writes one Parquet file. It validates nothing and survives no crash.
"""

from __future__ import annotations

import sys
from concurrent.futures import ProcessPoolExecutor

from quorumlab.flows.speed.benchmarks import workloads
from quorumlab.flows.speed.benchmarks.shapes import Shape, shapes

CHUNKS = 200


def one_run(job: tuple[str, dict[str, float], int, int | None]) -> list[dict[str, float]]:
    """Return the metrics of a function, or those of each step of a class."""
    model, parameters, seed, steps = job
    made = getattr(workloads, model)(**parameters, seed=seed)
    if steps is None:
        return [made]
    rows = []
    for _ in range(steps):
        made.step()
        rows.append(made.metrics())
    return rows


def run_in_pool(shape: Shape) -> None:
    """Execute all runs of a shape, and write `results.parquet`."""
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
