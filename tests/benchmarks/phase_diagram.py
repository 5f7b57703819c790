"""The cost of short runs: `python -m tests.benchmarks.phase_diagram pool|draws|growth [OVERRIDE ...]`.

`pool` times a map of 40 x 40 points with three replicates, in turns with a process pool that draws it.
`draws` does the same for a Monte Carlo study of 10 points with 2,000 replicates.
`growth` times 2,000 and 20,000 points of a trivial model, and 2,000 points with ten times the runs.
"""

import argparse
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

import numpy as np
import psutil

MODELS = """
import numpy as np


def vote(noise=0.1, zealots=0.0, seed=0):
    rng = np.random.default_rng(seed)
    is_fixed = rng.random((32, 32)) < zealots
    votes = np.where(is_fixed, rng.choice([-1, 1], is_fixed.shape), 1)
    order = []
    for _ in range(200):
        around = sum(np.roll(votes, shift, axis) for shift in (-1, 1) for axis in (0, 1))
        wanted = np.sign(around + 0.5 * votes).astype(int)
        votes = np.where(is_fixed, votes, np.where(rng.random(votes.shape) < noise, -wanted, wanted))
        order.append(abs(votes.mean()))
    return {"order": float(np.mean(order[100:])), "spread": float(np.std(order[100:]))}


def interval(n=50, skew=0.5, seed=0):
    rng = np.random.default_rng(seed)
    sample = rng.lognormal(0, skew, n)
    truth = np.exp(skew**2 / 2)
    low, high = np.quantile(rng.choice(sample, (2000, n)).mean(axis=1), [0.025, 0.975])
    return {"error": sample.mean() - truth, "covered": float(low <= truth <= high), "width": high - low}


def trivial(noise=0.1, zealots=0.0, seed=0):
    return {"order": 1 - noise - zealots + np.random.default_rng(seed).normal(0, 0.01)}
"""
POOL = """
from concurrent.futures import ProcessPoolExecutor
from itertools import product

import matplotlib.pyplot as plt
import pandas as pd
from models import vote

runs = pd.DataFrame(product({}, {}, range(3)), columns=["noise", "zealots", "seed"])
with ProcessPoolExecutor() as pool:
    table = runs.join(pd.DataFrame(pool.map(vote, runs.noise, runs.zealots, runs.seed, chunksize=20)))
table.to_parquet("results.parquet")
plt.imshow(table.pivot_table("order", "zealots", "noise"), origin="lower")
plt.savefig("order.png")
"""
POOL_OF_DRAWS = """
from concurrent.futures import ProcessPoolExecutor
from itertools import product

import matplotlib.pyplot as plt
import pandas as pd
from models import interval

runs = pd.DataFrame(product([20, 50, 100, 200, 400], [0.5, 1.0], range(2000)), columns=["n", "skew", "seed"])
with ProcessPoolExecutor() as pool:
    table = runs.join(pd.DataFrame(pool.map(interval, runs["n"], runs["skew"], runs["seed"], chunksize=250)))
table.to_parquet("results.parquet")
table.pivot_table("covered", "n", "skew").plot()
plt.savefig("coverage.png")
"""
DRAWS = [
    *(Path(sys.executable).with_name("quorumlab"), "run", "-m", "--model=models.py:interval"),
    *("parameters.n=20,50,100,200,400", "parameters.skew=0.5,1.0", "experiment.replicates=2000"),
]
STAGES = ("simulating", "validating", "analysing", "writing results", "publishing")
"""The beginnings of the lines with which a command announces its stages."""


def axes(rows, columns):
    noise = [round(0.02 + 0.4 * n / rows, 4) for n in range(rows)]
    return noise, [round(0.3 * n / columns, 4) for n in range(columns)]


def sweep(model, rows, columns, replicates, overrides):
    noise, zealots = (",".join(map(str, values)) for values in axes(rows, columns))
    return [
        *(Path(sys.executable).with_name("quorumlab"), "run", "-m", f"--model=models.py:{model}"),
        *(f"parameters.noise={noise}", f"parameters.zealots={zealots}"),
        *(f"experiment.replicates={replicates}", *overrides),
    ]


def measure(title, command):
    """Print the stages and the peak memory of a command's own process. Return its seconds."""
    starts = {"start": 0.0}
    megabytes = 0
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "models.py").write_text(MODELS, "utf-8")
        began = time.monotonic()
        with psutil.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
            for line in process.stdout:
                for stage in filter(line.startswith, STAGES):
                    starts.setdefault(stage, time.monotonic() - began)
                megabytes = max(megabytes, peak_megabytes(process.pid))
        seconds = time.monotonic() - began
    if process.returncode:
        sys.exit(f"{title} has failed")
    lengths = zip(starts, np.diff([*starts.values(), seconds]), strict=True)
    stages = ", ".join(f"{stage} {length:.1f}" for stage, length in lengths)
    print(f"{title}: {seconds:.1f} s ({stages}), {megabytes} MB", flush=True)
    return seconds


def peak_megabytes(pid):
    """Return the peak memory of a process so far, or 0 once it has ended."""
    status = Path(f"/proc/{pid}/status").read_text("ascii").splitlines()
    return sum(int(line.split()[1]) // 1024 for line in status if line.startswith("VmHWM"))


def beside_pool(options):
    script = POOL_OF_DRAWS if options.case == "draws" else POOL.format(*axes(40, 40))
    command = DRAWS if options.case == "draws" else sweep("vote", 40, 40, 3, ())
    ratios = []
    for _ in range(options.repeat):
        theirs = measure("pool", [sys.executable, "-c", script])
        ratios.append(measure("quorumlab", [*command, *options.overrides]) / theirs)
    print(f"ratio {median(ratios):.2f} (from {min(ratios):.2f} to {max(ratios):.2f})")


def growth(options):
    sizes = [(50, 40, 1), (200, 100, 1), (50, 40, 10)]
    for size in sizes[:2]:
        measure(f"dry run of {size}", sweep("vote", *size, [*options.overrides, "--dry-run"]))
    for size in sizes:
        measure(str(size), sweep("trivial", *size, options.overrides))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("case", choices=("pool", "draws", "growth"))
    parser.add_argument("overrides", nargs="*")
    parser.add_argument(
        "--repeat", type=int, default=3, help="pairs of `pool` or `draws`; default: 3"
    )
    options = parser.parse_args()
    (growth if options.case == "growth" else beside_pool)(options)


if __name__ == "__main__":
    main()
