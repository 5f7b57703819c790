"""A Hydra application that logs to MLflow: `python -m tests.benchmarks.tracked PYTHON`.

It makes 8 x 30 runs of about 0.1 s, once with Hydra's joblib launcher and once unedited with quorumlab.
The launcher's MLflow database exists already. The case `batch` sends each run's values in one call of
`log_batch`, which is the quickest way to use that database.

PYTHON has hydra-core, hydra-joblib-launcher and mlflow. Hydra 1.3 needs Python 3.13 or older to start by
itself.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

APPLICATION = '''
import random
import time

import hydra
import mlflow
from mlflow.entities import Metric


def queue(speed, seed):
    """The mean wait in each of 50 hours."""
    rng = random.Random(seed)
    wait = 0.0
    hours = []
    for _ in range(50):
        total = 0.0
        for _ in range(3000):
            wait = max(0.0, wait + rng.expovariate(speed) - rng.expovariate(1))
            total += wait
        hours.append(total / 3000)
    return hours


@hydra.main(version_base=None)
def main(config):
    with mlflow.start_run() as run:
        mlflow.log_params(dict(config))
        hours = enumerate(queue(**config))
        {logging}


if __name__ == "__main__":
    main()
'''
LOGGING = {
    "single": "for hour, wait in hours: mlflow.log_metric('wait', wait, step=hour)",
    "batch": "mlflow.MlflowClient().log_batch(run.info.run_id, "
    "[Metric('wait', wait, int(1000 * time.time()), hour) for hour, wait in hours])",
}
SPEEDS = "1.1,1.2,1.3,1.4,1.5,1.6,1.8,2.0"


def seconds_of(command: list[str], application: str, **variables: str) -> float:
    """Return the time of a command in a new folder that has the application."""
    environment = os.environ | {"MLFLOW_DISABLE_TELEMETRY": "true"} | variables
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "app.py").write_text(application)
        began = time.perf_counter()
        subprocess.run(command, cwd=folder, env=environment, check=True, stdout=subprocess.DEVNULL)
        return time.perf_counter() - began


def compare(case: str, python: str, replicates: int) -> None:
    application = APPLICATION.format(logging=LOGGING[case])
    with tempfile.TemporaryDirectory() as folder:
        store = {"MLFLOW_TRACKING_URI": f"sqlite:///{folder}/mlflow.db"}
        seconds_of([python, "app.py", "+speed=2", "+seed=0"], application, **store)
        sweep = ["-m", "hydra/launcher=joblib", f"+speed={SPEEDS}", f"+seed=range({replicates})"]
        theirs = seconds_of([python, "app.py", *sweep], application, **store)
    command = [sys.executable, "-m", "quorumlab", "run", "-m", "--model", "app.py"]
    settings = [f"parameters.speed={SPEEDS}", f"experiment.replicates={replicates}"]
    ours = seconds_of([*command, "seed_parameter=seed", *settings], application)
    print(f"{case}: quorumlab {ours:.1f} s, the launcher {theirs:.1f} s, ratio {ours / theirs:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("python")
    parser.add_argument("--case", choices=LOGGING, action="append")
    parser.add_argument("--replicates", type=int, default=30)
    arguments = parser.parse_args()
    for case in arguments.case or LOGGING:
        compare(case, arguments.python, arguments.replicates)


if __name__ == "__main__":
    main()
