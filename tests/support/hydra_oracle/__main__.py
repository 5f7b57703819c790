"""Try many generated applications: `python -m tests.support.hydra_oracle COUNT FIRST_SEED`."""

import argparse
import sys
import tempfile
from pathlib import Path

from tests.support.commands.library_caches import install_caches
from tests.support.hydra_oracle.applications import drawn_sweep
from tests.support.hydra_oracle.comparison import by_hydra, by_quorumlab


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("count", type=int)
    parser.add_argument("first_seed", type=int)
    options = parser.parse_args()
    install_caches()
    n_runs, failed = 0, []
    for seed in range(options.first_seed, options.first_seed + options.count):
        sweep = drawn_sweep(seed)
        with tempfile.TemporaryDirectory() as ours, tempfile.TemporaryDirectory() as theirs:
            expected, found = by_hydra(sweep, Path(theirs)), by_quorumlab(sweep, Path(ours))
        n_runs += len(expected)
        if found != expected:
            failed.append(seed)
        print(seed, "same" if found == expected else f"differs: {sweep.words}\n{found}", flush=True)
    print(f"{options.count} applications, {n_runs} runs; differences at the seeds {failed}")
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
