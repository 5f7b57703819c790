"""Keep every agent at every step, with quorumlab and with `batch_run`: `python -m tests.benchmarks.agent_tables`.

Each is a whole program in a new folder. `batch_run` needs about 7 GB of memory for 240 runs.
"""

import argparse
import shutil
import sys
import tempfile
from pathlib import Path
from statistics import median

from pyarrow.dataset import dataset

from quorumlab.flows.speed.benchmarks.samples import measure_program

MODEL = Path(__file__).with_name("mesa_tools") / "traders.py"
AGENTS, STEPS = 500, 100
RESULTS = {"quorumlab": "workspace/experiments/e/tables/agents", "batch_run": "agents.parquet"}


def command(tool, runs):
    if tool == "batch_run":
        return [sys.executable, MODEL.name, str(runs), str(STEPS)]
    return [
        *(sys.executable, "-m", "quorumlab.flows.cli.main", "run", "experiment.name=e"),
        *("--model", f"{MODEL.name}:Market", "seed_parameter=stream", "collect.every=1"),
        *(f"experiment.replicates={runs}", f"simulation.steps={STEPS}"),
    ]


def measure(tool, runs):
    """Run the sweep, and check that all rows were kept."""
    with tempfile.TemporaryDirectory(prefix="quorumlab-") as folder:
        shutil.copy(MODEL, folder)
        sample = measure_program(command(tool, runs), Path(folder))
        rows = dataset(Path(folder, RESULTS[tool])).count_rows()
    if rows != runs * AGENTS * (STEPS + 1):
        sys.exit(f"{tool} kept {rows:,} rows of {runs} runs")
    print(f"{tool}, {runs} runs: {sample.value:.1f} s, {sample.peak_rss_mb:.0f} MiB", flush=True)
    return sample


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=240, help="default: 240")
    parser.add_argument("--repeat", type=int, default=3, help="pairs of samples; default: 3")
    parser.add_argument("--tenfold", action="store_true", help="also measure ten times the runs")
    options = parser.parse_args()
    pairs = [[measure(tool, options.runs) for tool in RESULTS] for _ in range(options.repeat)]
    time = median(ours.value / theirs.value for ours, theirs in pairs)
    memory = median(ours.peak_rss_mb / theirs.peak_rss_mb for ours, theirs in pairs)
    print(f"ratios to batch_run: time {time:.2f}, memory of the main process {memory:.2f}")
    if options.tenfold:
        larger = measure("quorumlab", 10 * options.runs)
        growth = larger.peak_rss_mb / median(ours.peak_rss_mb for ours, _ in pairs)
        print(f"ten times the runs need {growth:.2f} times the memory")


if __name__ == "__main__":
    main()
