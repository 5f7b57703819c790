"""The sweep `start`, written without quorumlab in the way that each library's guide recommends.

Run it with `python -m THIS_MODULE SCALE`. The script simulates in a process pool, stores the steps
in SQLite, checks them with Great Expectations, draws four heat maps and logs each point to MLflow.
These stages are tasks of a Prefect flow. The runs are so short that most of the time goes into
starting these libraries, which makes the script a fair reference for quorumlab's start-up time.
"""

from __future__ import annotations

import os
import sys
from concurrent.futures import ProcessPoolExecutor
from importlib import import_module
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING

from quorumlab.flows.environment import SETTINGS
from quorumlab.flows.services.prefect.database import provide_database
from tests.benchmarks.programs.everyday import SHAPES
from tests.benchmarks.programs.shapes import scaled

if TYPE_CHECKING:
    import pandas as pd

METRICS = ["happy", "pct_happy", "population", "minority_pct"]
FACTORS = list(SHAPES["start"].grid)
STEPS = "sqlite:///steps.db"


def simulate(homophily: float, density: float, seed: int) -> pd.DataFrame:
    """Return the steps of one run."""
    from tests.benchmarks.programs.everyday_models import Town

    town = Town(homophily, density, seed)
    while town.running and town.steps < SHAPES["start"].steps:
        town.step()
    table: pd.DataFrame = town.datacollector.get_model_vars_dataframe().reset_index(names="step")
    return table.assign(homophily=homophily, density=density, seed=seed)


def simulate_all(scale: float) -> pd.DataFrame:
    """Return the steps of all runs."""
    import pandas as pd

    import_module("mesa")  # once, for all processes of the pool
    jobs = product(*SHAPES["start"].grid.values(), range(scaled(SHAPES["start"].replicates, scale)))
    with ProcessPoolExecutor() as pool:
        return pd.concat(pool.map(simulate, *zip(*jobs, strict=True)))


def store(steps: pd.DataFrame) -> pd.DataFrame:
    """Write the steps to a database, and return the mean of the last values at each point."""
    steps.to_sql("steps", STEPS, index=False)
    return steps.groupby([*FACTORS, "seed"]).last().groupby(FACTORS)[METRICS].mean()


def validate() -> None:
    """Check with Great Expectations that no value is missing.

    Raises:
        ValueError: a value is missing.
    """
    import great_expectations as gx
    from great_expectations.expectations.core.expect_column_values_to_not_be_null import (
        ExpectColumnValuesToNotBeNull,
    )

    context = gx.get_context(mode="ephemeral")
    table = context.data_sources.add_sqlite("db", connection_string=STEPS).add_table_asset("steps")
    checks = [ExpectColumnValuesToNotBeNull(column=name) for name in METRICS]
    batch = table.add_batch_definition_whole_table("all").get_batch()
    if not batch.validate(gx.ExpectationSuite("steps", checks)).success:
        raise ValueError("a value is missing")


def draw(means: pd.DataFrame) -> None:
    """Save a heat map of each metric."""
    import altair as alt

    across, up = (f"{name}:O" for name in FACTORS)
    for metric in METRICS:
        chart = alt.Chart(means.reset_index()).mark_rect().encode(x=across, y=up, color=metric)
        chart.save(f"{metric}.png", scale_factor=2)


def publish(steps: pd.DataFrame) -> None:
    """Log the mean curves of each point as an MLflow run."""
    from mlflow import MlflowClient
    from mlflow.entities import Metric, Param

    client = MlflowClient("sqlite:///mlflow.db")
    experiment = client.create_experiment("start")
    for point, rows in steps.groupby(FACTORS):
        run = client.create_run(experiment).info.run_id
        curves = rows.groupby("step")[METRICS].mean().to_dict("index")
        metrics = [
            Metric(str(name), value, 0, int(str(step)))
            for step, values in curves.items()
            for name, value in values.items()
        ]
        parameters = [Param(name, str(value)) for name, value in zip(FACTORS, point, strict=True)]
        client.log_batch(run, metrics, parameters)
        client.set_terminated(run)


def main(scale: float) -> None:
    """Run all stages of the script in the current folder.

    The databases of Prefect and MLflow start as copies of templates, as they do in quorumlab.
    """
    from quorumlab.tasks.mlflow.store import database

    folder = Path.cwd()
    os.environ.update(SETTINGS | {"PREFECT_HOME": str(folder)})
    provide_database(folder / "prefect.db")
    database.provide_database(folder)
    steps = simulate_all(scale)  # before Prefect has threads, which a pool must not inherit
    from prefect import flow, task

    @flow
    def sweep() -> None:
        means = task(store)(steps)
        task(validate)()
        task(draw)(means)
        task(publish)(steps)

    sweep()


if __name__ == "__main__":
    main(float(sys.argv[1]))
