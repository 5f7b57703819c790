"""How often `benchmark --against` is right on this machine: `python -m tests.benchmarks.speed_verdicts`."""

import argparse
import tempfile
from collections import Counter
from contextlib import chdir
from pathlib import Path

from tests.support.own_models.planted_speed import benchmark, commit

MODEL = """\
import random

def crowding(birds):
    return sum(abs(x - y) < 0.01 for x in birds for y in birds)

def simulate(n=400, seed=0):
    rng = random.Random(seed)
    birds = [rng.random() for _ in range(n)]
    return {{"crowding": min(crowding(birds) for _ in range({times}))}}

def linear(n=400, seed=0):
    rng = random.Random(seed)
    return {{"mean": sum(rng.random() for _ in range(50 * n)) / n}}
"""


def main():
    """Print the verdicts on an unchanged model and on one with half as much work again, and exponents."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--trials", type=int, default=40)
    trials = parser.parse_args().trials
    with tempfile.TemporaryDirectory() as folder:
        (project := Path(folder, "project")).mkdir()
        with chdir(project):
            commit({"flock.py": MODEL.format(times=2)})
            for title, times in (("unchanged", 2), ("50 % more work", 3)):
                Path("flock.py").write_text(MODEL.format(times=times))
                found = [against(seed) for seed in range(trials)]
                pairs = sorted(each["n"] for each in found)
                verdicts = dict(Counter(each["verdict"] for each in found))
                n_covered = sum(
                    e["time_ratio_low"] < times / 2 < e["time_ratio_high"] for e in found
                )
                print(f"{title}: {verdicts}; {pairs[0]} to {pairs[-1]} pairs", flush=True)
                print(f"  {n_covered} of {trials} intervals contain {times / 2:g}", flush=True)
            for name in ("linear", "simulate"):
                done, _ = benchmark("--model", f"flock.py:{name}", "parameters.n=100,200,400,800")
                print(name, *(line for line in done.out.splitlines() if "power" in line))


def against(seed):
    """Return the comparison of one trial, which has seeds of its own."""
    _, report = benchmark(
        "--model", "flock.py:simulate", f"experiment.seed={seed}", "--against", "HEAD"
    )
    return report["results"][0]["against"]


if __name__ == "__main__":
    main()
