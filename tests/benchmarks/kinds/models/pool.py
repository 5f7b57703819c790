"""The runs of one kind in a process pool: `python pool.py KIND WORK RUNS`."""

import importlib
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path


def one_run(kind, work, seed):
    if kind == "command":
        command = [sys.executable, "command.py", str(work), str(seed)]
        return subprocess.check_output(command)
    if kind in ("script", "notebook"):
        source = Path("script.py").read_text("utf-8").replace("WORK = 10", f"WORK = {work}")
        return exec(source.replace("SEED = 0", f"SEED = {seed}"), {})
    return importlib.import_module(f"with_{kind}").run(work, seed)


if __name__ == "__main__":
    with ProcessPoolExecutor() as pool:
        list(pool.map(partial(one_run, sys.argv[1], int(sys.argv[2])), range(int(sys.argv[3]))))
