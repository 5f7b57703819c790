"""Hydra's joblib launcher with an MLflow run per job. Arguments: REPLICATES STEPS WIDTH...

Workers are reused, joblib batches jobs, a run is logged in one call, and Hydra writes no files per job.
"""

import sys
import time
from pathlib import Path

import hydra
from mlflow import MlflowClient
from mlflow.entities import Metric, Param

SETTINGS = (
    "hydra/launcher=joblib",
    "hydra.launcher.n_jobs=-1",
    "hydra.launcher.batch_size=auto",
    "hydra.output_subdir=null",
    "hydra.sweep.subdir=.",
    "hydra/job_logging=disabled",
    "hydra/hydra_logging=disabled",
)


def connect():
    return MlflowClient(f"sqlite:///{Path('mlflow.db').absolute()}")


@hydra.main(version_base=None)
def job(config):
    from wealth import simulate

    client, now = connect(), int(1e3 * time.time())
    run = client.create_run(str(config.experiment)).info.run_id
    series = simulate(config.width, config.seed, config.steps)
    metrics = [
        Metric(name, value, now, step)
        for name, values in series.items()
        for step, value in enumerate(values)
    ]
    client.log_batch(run, metrics, [Param(key, str(config[key])) for key in ("width", "seed")])
    client.set_terminated(run)


if __name__ == "__main__":
    replicates, steps, *widths = sys.argv[1:]
    sweep = [f"+width={','.join(widths)}", f"+seed=range({replicates})", f"+steps={steps}"]
    experiment = connect().create_experiment("wealth")
    sys.argv[1:] = ["--multirun", *SETTINGS, *sweep, f"+experiment={experiment}"]
    job()
