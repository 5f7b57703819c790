"""What `quorumlab up` saves a small experiment: `python -m tests.benchmarks.warm_start`.

Each sample is a sweep of Mesa's Schelling example as a command, timed until it prints its verdict. One workspace has its
services running and the other has none. They take turns, with new seeds, so that no run is reused.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

from tests.support.services.ports import free_port

QUORUMLAB = (sys.executable, "-P", "-m", "quorumlab.flows.cli.main")
SWEEP = (
    *("run", "-m", "--model", "mesa.examples:Schelling", "simulation.steps=20"),
    *("parameters.homophily=0.2,0.4,0.6,0.8,1", "parameters.density=0.5,0.7,0.9"),
)
VERDICT = "•"
ENVIRONMENT = os.environ | {"QUORUMLAB_WORKSPACE": "workspace", "COLUMNS": "200"}


def measure(folder, seed, *, is_warm):
    """Return the seconds until the verdict, and until the end."""
    command, began = [*QUORUMLAB, *SWEEP, f"experiment.seed={seed}"], time.monotonic()
    with subprocess.Popen(
        command, cwd=folder, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True
    ) as process:
        lines = [(time.monotonic() - began, line) for line in process.stdout]
    whole = time.monotonic() - began
    if process.returncode:
        sys.exit("".join(line for _, line in lines))
    verdict = next(seconds for seconds, line in lines if line.startswith(VERDICT))
    print(f"{'with' if is_warm else 'without'} up: {verdict:.1f} s of {whole:.1f} s", flush=True)
    return verdict, whole


def services(folder, *arguments):
    command = [*QUORUMLAB, *arguments]
    subprocess.run(command, cwd=folder, env=ENVIRONMENT, stdout=subprocess.DEVNULL, check=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--repeat", type=int, default=5, help="pairs of samples; default: 5")
    options = parser.parse_args()
    ports = [f"--{name}-port={free_port()}" for name in ("prefect", "mlflow", "dashboard", "ray")]
    with tempfile.TemporaryDirectory(prefix="quorumlab-") as folder:
        warm, cold = Path(folder, "warm"), Path(folder, "cold")
        warm.mkdir()
        cold.mkdir()
        services(warm, "up", *ports)
        try:
            _, *pairs = [  # the first pair creates the ledgers, while the services settle
                (measure(warm, seed, is_warm=True), measure(cold, seed, is_warm=False))
                for seed in range(options.repeat + 1)
            ]
        finally:
            services(warm, "down")
    for index, name in enumerate(("until the verdict", "whole command")):
        ratios = [with_up[index] / without[index] for with_up, without in pairs]
        print(f"{name}: {median(ratios):.2f} (from {min(ratios):.2f} to {max(ratios):.2f})")


if __name__ == "__main__":
    main()
