"""What limits 64 logical CPUs of Ray on a small machine: `python -m tests.benchmarks.many_slots`.

Each run sleeps for a second, so only quorumlab and Ray need the processors.
"""

import argparse
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pandas as pd
import psutil

MODEL = """
import time

def nap(seed=0):
    began = time.time()
    time.sleep(1)
    return {"began": began, "ended": time.time()}
"""
SECONDS = 20


def watched(process):
    """Yield the time, the share of the machine and of one core for the driver, and the memory in use."""
    driver = psutil.Process(process.pid)
    driver.cpu_percent()
    psutil.cpu_percent()
    while process.poll() is None:
        began = time.time()
        time.sleep(SECONDS)
        used = psutil.virtual_memory().used / 1e6
        yield began, psutil.cpu_percent(), driver.cpu_percent(), used


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--slots", type=int, default=64, help="default: 64")
    parser.add_argument("--runs", type=int, default=10_000, help="default: 10000")
    options = parser.parse_args()
    command = [
        *(sys.executable, "-m", "quorumlab.flows.cli.main", "run", "--model", "nap.py:nap"),
        *("executor=ray_local", f"executor.num_cpus={options.slots}", "check_seed=false"),
        *(f"experiment.replicates={options.runs}", "experiment.name=e", "output.plots=false"),
    ]
    with tempfile.TemporaryDirectory(prefix="quorumlab-") as folder:
        Path(folder, "nap.py").write_text(MODEL)
        before = psutil.virtual_memory().used / 1e6
        with subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as process:
            samples = list(watched(process))
        runs = pd.read_parquet(Path(folder, "workspace/experiments/e/runs.parquet"))
    print("second  slots busy  machine  driver  MB per slot")
    for began, machine, driver, used in samples:
        inside = runs["ended"].clip(upper=began + SECONDS) - runs["began"].clip(lower=began)
        busy = 100 * inside.clip(lower=0).sum() / SECONDS / options.slots
        memory = (used - before) / options.slots
        print(
            f"{began - samples[0][0]:6.0f} {busy:9.0f} % {machine:6.0f} % {driver:5.0f} % {memory:12.0f}"
        )


if __name__ == "__main__":
    main()
