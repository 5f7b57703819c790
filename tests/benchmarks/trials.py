"""1,200,000 tiny trials at 8 points, beside a process pool: `python -m tests.benchmarks.trials`.

quorumlab makes 30 runs of 5,000 trials at each point with `experiment.trials`, and with all its defaults.
The pool sends the same function in chunks of that size. Both store every trial. The target is a ratio of
1.4. Further arguments are overrides.
"""

import subprocess
import sys
import tempfile
import time
from pathlib import Path

MODEL = '''
import random


def decode(noise=0.1, seed=0):
    """Send 20 bits, each repeated 15 times, and decode them by majority."""
    rng = random.Random(seed)
    wrong = sum(sum(rng.random() < noise for _ in range(15)) > 7 for _ in range(20))
    return {"failed": wrong > 0, "wrong": wrong}
'''
NOISES = [round(0.08 + number / 50, 2) for number in range(8)]
REPLICATES = 30
TRIALS = 5_000
POOL = f"""
from concurrent.futures import ProcessPoolExecutor

from channel import decode

if __name__ == "__main__":
    import pandas as pd

    seeds = range({REPLICATES * TRIALS})
    noises = [noise for noise in {NOISES} for _ in seeds]
    with ProcessPoolExecutor() as pool:
        rows = list(pool.map(decode, noises, [*seeds] * {len(NOISES)}, chunksize={TRIALS}))
    pd.DataFrame(rows).to_parquet("results.parquet")
"""


def seconds_of(*arguments: str) -> float:
    """Return the time of a Python command in a new folder that has the model."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "channel.py").write_text(MODEL)
        Path(folder, "pool.py").write_text(POOL)
        began = time.perf_counter()
        command = [sys.executable, *arguments]
        subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)
        return time.perf_counter() - began


def main(*overrides: str) -> None:
    command = ["-m", "quorumlab", "run", "-m", "--model", "channel.py:decode"]
    sizes = [f"experiment.replicates={REPLICATES}", f"experiment.trials={TRIALS}"]
    sweep = f"parameters.noise={','.join(map(str, NOISES))}"
    ours = seconds_of(*command, sweep, *sizes, *overrides)
    theirs = seconds_of("pool.py")
    print(f"trials: quorumlab {ours:.1f} s, the pool {theirs:.1f} s, ratio {ours / theirs:.2f}")


if __name__ == "__main__":
    main(*sys.argv[1:])
