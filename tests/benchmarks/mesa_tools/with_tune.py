"""Ray Tune with a trial per run. Arguments: REPLICATES STEPS WIDTH...

Actors are reused, a trial reports once, and one Parquet file replaces the log files of each trial.
"""

import os
import sys
from pathlib import Path

import pandas as pd


def trial(config):
    from wealth import simulate

    return {"series": simulate(**config)}


def keep_ray_quiet():
    """Without this file in its home, Ray asks the metadata addresses of clouds."""
    home = Path("home").absolute()
    home.mkdir()
    (home / "ray_bootstrap_config.yaml").write_text("{}\n")
    os.environ["HOME"] = str(home)
    os.environ["RAY_USAGE_STATS_ENABLED"] = "0"
    os.environ["RAY_USAGE_STATS_REPORT_URL"] = "http://127.0.0.1:9"
    os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # use 127.0.0.1, on Linux too


def main(replicates, steps, *widths):
    keep_ray_quiet()
    os.environ["TUNE_DISABLE_AUTO_CALLBACK_LOGGERS"] = "1"
    import ray
    from ray import tune

    no_tpu = {"TPU": 0}  # Ray would ask a metadata address about one
    ray.init(address="local", resources=no_tpu, include_dashboard=False, log_to_driver=False)
    seeds = tune.grid_search(list(range(replicates)))
    results = tune.Tuner(
        trial,
        param_space={"width": tune.grid_search(list(widths)), "seed": seeds, "steps": steps},
        tune_config=tune.TuneConfig(reuse_actors=True),
        run_config=tune.RunConfig(storage_path=str(Path("tune").absolute()), verbose=0),
    ).fit()
    tables = [pd.DataFrame(result.metrics["series"] | result.config) for result in results]
    pd.concat(tables).to_parquet("steps.parquet")
    ray.shutdown()


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
