"""A user's model runs on Ray, through Prefect, into MLflow."""

from __future__ import annotations

import sqlite3
from contextlib import closing

from tests.support.commands.program import Program


def test_model_goes_the_whole_way_on_ray_and_through_prefect(program: Program) -> None:
    """Its odd names of metrics reach MLflow, and its user's expectations put runs into quarantine."""
    (program.folder / "model.py").write_text(
        "def f(x, seed):\n    return {'población': x, '#n': seed, 'state': 1}\n"
    )
    (program.folder / "checks.yaml").write_text(
        "- type: expect_column_values_to_be_between\n  kwargs: {column: población, max_value: 3}\n"
    )
    command = (
        "run", "-m", "--model", "model.py:f", "parameters.x=1,2,4", "experiment.replicates=2",
        "output.plots=false", "validation.expectations=checks.yaml",
    )  # fmt: skip
    done = program.run(*command, "executor.min_nodes=1")
    assert done.returncode == 1
    assert "2 quarantined of 6 runs" in done.stderr
    found = {run["metrics"]["población"] for run in program.summary()["runs"] if run["metrics"]}
    assert found == {1, 2, 4}
    with closing(sqlite3.connect(program.workspace / "mlflow.db")) as tracking:
        keys = {key for (key,) in tracking.execute("SELECT DISTINCT key FROM latest_metrics")}
    assert {"población", "_n", "state"} <= {key.removeprefix("Outcome/") for key in keys}
    wrong = "[{type: expect_column_mean_to_be_between, kwargs: {column: x, min_value: 0}}]"
    done = program.run(*command[:-1], f"validation.expectations={wrong}")
    assert "no column 'x'" in done.stderr
