"""What live updates in MLflow cost a sweep: `python -m tests.benchmarks.live_updates`.

Each sample is a whole command in a new folder, on all CPUs. The reference is the same command whose
first update is never due. Both publish their results.
"""

import argparse
import os
import sqlite3
import subprocess
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path
from statistics import median

from quorumlab.sim_core.system.machine.operating_system import usable_processors

MODEL = """
import time

def run(size=1, seconds=1.0, seed=0):
    end = time.process_time() + seconds
    while time.process_time() < end:
        sum(range(10_000))
    return {"y": size + seed % 7, "z": seed % 3}
"""
PROGRAM = """
from quorumlab.flows.cli.main import main
from quorumlab.tasks.mlflow.live import updates
updates.EVERY_SECONDS *= {factor}
main()
"""


def measure(options, *, is_live):
    """Return the seconds of a sweep."""
    seconds = options.seconds * usable_processors() / (options.points * options.replicates)
    command = [
        *(sys.executable, "-P", "-c", PROGRAM.format(factor=1 if is_live else 100_000)),
        *("run", "-m", "--model", "model.py:run", f"parameters.size=range({options.points})"),
        *(f"parameters.seconds={seconds}", f"experiment.replicates={options.replicates}"),
    ]
    with tempfile.TemporaryDirectory(prefix="quorumlab-") as folder:
        Path(folder, "model.py").write_text(MODEL)
        environment, began = os.environ | {"QUORUMLAB_WORKSPACE": "workspace"}, time.monotonic()
        subprocess.run(command, cwd=folder, env=environment, stdout=subprocess.DEVNULL, check=True)
        taken = time.monotonic() - began
        with closing(sqlite3.connect(Path(folder, "workspace/mlflow.db"))) as store:
            [(n_values,)] = store.execute("SELECT count(*) FROM metrics WHERE key LIKE 'live/%'")
    print(f"{taken:.1f} s with {n_values:,} live values", flush=True)
    if bool(n_values) != is_live:
        sys.exit("the sweep is too short for live updates")
    return taken


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=40, help="of simulating; default: 40")
    parser.add_argument("--points", type=int, default=10, help="default: 10")
    parser.add_argument("--replicates", type=int, default=40, help="default: 40")
    parser.add_argument("--repeat", type=int, default=3, help="pairs of samples; default: 3")
    options = parser.parse_args()
    pairs = range(options.repeat)
    ratios = [measure(options, is_live=True) / measure(options, is_live=False) for _ in pairs]
    print(f"ratio: {median(ratios):.3f} (from {min(ratios):.3f} to {max(ratios):.3f})")


if __name__ == "__main__":
    main()
