"""Try many generated models: `python -m tests.support.model_oracle COUNT FIRST_SEED`."""

import argparse
import multiprocessing
import os
import sys
import tempfile
from collections import Counter, defaultdict
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path

from tests.support.commands.library_caches import install_caches
from tests.support.model_oracle.compiled import NUMBAS_KEY
from tests.support.model_oracle.stories import ON_REQUEST, PARTS, try_model
from tests.support.model_oracle.through_quorumlab import ISOLATION

MODELS_PER_POOL = 250
"""A command never frees its garbage, because it expects its process to end."""


def verdicts(seeds, attempt, n_processes):
    """Yield the verdict on each seed."""
    context = multiprocessing.get_context("spawn")
    for start in range(0, len(seeds), MODELS_PER_POOL):
        with ProcessPoolExecutor(n_processes, context, install_caches) as pool:
            yield from pool.map(attempt, seeds[start : start + MODELS_PER_POOL])


def main():
    parser = argparse.ArgumentParser(
        prog="python -m tests.support.model_oracle", description=__doc__
    )
    parser.add_argument("count", type=int)
    parser.add_argument("first_seed", type=int)
    parser.add_argument("--processes", type=int, default=2)
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep failing cases there")
    parser.add_argument("--only", choices=PARTS + ON_REQUEST, help="leave out the other parts")
    parser.add_argument("--isolation", choices=("fork", "reimport", "process"))
    parser.add_argument(
        "--numbas-key", action="store_true", help="with --only compiled: use Numba's unsafe key"
    )
    options = parser.parse_args()
    if options.numbas_key:
        os.environ[NUMBAS_KEY] = "1"
    if options.isolation:
        os.environ[ISOLATION] = options.isolation
    seeds = range(options.first_seed, options.first_seed + options.count)
    broken, reached, n_failed, seconds = defaultdict(list), Counter(), 0, 0.0
    with tempfile.TemporaryDirectory(prefix="oracle-") as scratch:
        os.environ["TMPDIR"] = scratch  # for the copies that killed commands leave
        parent = (options.keep or Path(scratch, "cases")).resolve()
        parent.mkdir(parents=True, exist_ok=True)
        attempt = partial(
            try_model,
            parent=parent,
            keep=options.keep is not None,
            parts=[options.only] if options.only else PARTS,
        )
        for n, verdict in enumerate(verdicts(seeds, attempt, options.processes), 1):
            seconds += verdict.wall_seconds
            reached.update(filter(None, [verdict.reached]))
            for rule in {difference.rule for difference in verdict.differences}:
                broken[rule].append(verdict.seed)
            if verdict.differences:
                n_failed += 1
                print(verdict, flush=True)
            if n % 50 == 0 or n == len(seeds):
                progress = f"{n} of {len(seeds)} models, {n_failed} failed"
                print(f"{progress}, {seconds / n:.2f} s each", flush=True)
    print("interrupted at:", ", ".join(f"{p} {n}" for p, n in sorted(reached.items())) or "none")
    for rule, failed in sorted(broken.items(), key=lambda item: -len(item[1])):
        print(f"{len(failed):5}  {rule}: seeds {', '.join(map(str, failed[:6]))}")
    return int(n_failed > 0)


if __name__ == "__main__":
    sys.exit(main())
