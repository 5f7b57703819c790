"""A very large sweep with all services, killed once: `python -m tests.benchmarks.million`.

The model is a quick function of 100 points whose true means are known. The command is killed at about
two fifths of its runs, and then resumed. It is also ended, as a failure, if its own process exceeds 4 GB.
Every run is then compared with the function by hand, and the answer and the report with the truth.
"""

import argparse
import hashlib
import re
import runpy
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

import numpy as np
import pandas as pd
import psutil

from quorumlab.sim_core.system.folders.temporary import TemporaryFolder

MODEL = """
import random

def queue(load=1, servers=1, seed=0):
    chance = random.Random(seed * 1000 + load * 20 + servers)
    return {"wait": load + chance.gauss(0, 1), "idle": -servers + chance.gauss(0, 1), "noise": chance.random()}
"""
SWEEP = ("run", "-m", "--model", "model.py:queue", "isolation=none", "experiment.name=large")
GRID = ("parameters.load=range(1,11)", "parameters.servers=range(1,11)")
MOST_BYTES = 4e9


def command(folder, words, kill_at=None):
    """Run a command, and print its seconds and the peak memory of its own process. Return its output."""
    began, lines, peak, spent = time.monotonic(), [], 0, {}
    argv = [sys.executable, "-P", "-m", "quorumlab.flows.cli.main", *words]
    with subprocess.Popen(argv, cwd=folder, stdout=subprocess.PIPE, text=True) as process:

        def watch():
            nonlocal peak
            with suppress(psutil.Error, OSError, TypeError):  # it has ended
                driver = psutil.Process(process.pid)
                while True:
                    status = Path(f"/proc/{process.pid}/status").read_text()
                    peak = 1024 * int(re.search(r"VmHWM:\s*(\d+)", status)[1])
                    if peak > MOST_BYTES:
                        process.kill()
                    for each in (driver, *driver.children(recursive=True)):
                        with suppress(psutil.NoSuchProcess):
                            spent[each.pid] = sum(each.cpu_times()[:2])
                    time.sleep(1)

        threading.Thread(target=watch, daemon=True).start()
        for line in process.stdout:
            lines.append(line)
            if len(lines) < 120:
                print(f"{time.monotonic() - began:7.0f} s  {line}", end="", flush=True)
            if kill_at and line.strip().startswith(kill_at):
                process.kill()
    print(
        f"{words[0]}: {time.monotonic() - began:.0f} s; {sum(spent.values()):.0f} processor seconds, "
        f"{spent[process.pid]:.0f} of them in its own process, which had {peak / 1e9:.2f} GB",
        flush=True,
    )
    assert process.returncode == (-9 if kill_at else 0)
    return "".join(lines)


def check(folder, replicates, output):
    results = folder / "workspace/experiments/large"
    runs = pd.read_parquet(results / "runs.parquet")
    load, servers = (next(c for c in runs if c.endswith(name)) for name in ("load", "servers"))
    assert len(runs) == runs["run_id"].nunique() == 100 * replicates
    queue, names = runpy.run_path(str(folder / "model.py"))["queue"], ["wait", "idle", "noise"]
    seed = int(re.search(r"(?m)^  seed: (\d+)", (results / "config.yaml").read_text())[1])
    digests = (hashlib.sha256(f"{seed}:{n}".encode()).digest() for n in range(replicates))
    seeds = [int.from_bytes(digest[:4], "little") for digest in digests]
    given = zip(runs[load], runs[servers], runs["replicate"], strict=True)
    by_hand = [list(queue(a, b, seeds[n]).values()) for a, b, n in given]
    assert np.array_equal(runs[names].to_numpy(), by_hand)
    answer, page = " ".join(output.split()), (results / "report.html").read_text()
    for sentence in ("wait rises with load", "idle falls with servers"):
        assert sentence in answer
        assert sentence in page
    print(
        f"all {len(runs):,} runs equal the function by hand; the report has {len(page):,} characters"
    )


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--replicates", type=int, default=10_000, help="for each of 100 points")
    parser.add_argument("--folder", type=Path, help="where to keep the workspace")
    options = parser.parse_args()
    with TemporaryFolder() as temporary:
        folder = options.folder or temporary
        folder.mkdir(exist_ok=True)
        (folder / "model.py").write_text(MODEL)
        sweep = [*SWEEP, *GRID, f"experiment.replicates={options.replicates}"]
        command(folder, sweep, kill_at="40 %")
        check(folder, options.replicates, command(folder, ["resume", "large"]))


if __name__ == "__main__":
    main()
