"""Try many sequences of commands: `python -m tests.support.command_oracle COUNT FIRST_SEED`."""

import argparse
import os
import sys
import tempfile
import time
from collections import Counter, defaultdict
from concurrent.futures import ProcessPoolExecutor
from functools import partial

from tests.support.command_oracle.machine import STARTS, try_sequence
from tests.support.command_oracle.terminal import FORKS
from tests.support.command_oracle.warm_process import warm_up
from tests.support.commands import warm
from tests.support.commands.inline import own_environment
from tests.support.commands.warm_models import warm_models

IN_MEMORY = "/dev/shm"


def read_options():
    parser = argparse.ArgumentParser(
        prog="python -m tests.support.command_oracle", description=__doc__
    )
    parser.add_argument("count", type=int)
    parser.add_argument("first_seed", type=int)
    parser.add_argument("--processes", type=int, default=3, help="each waits part of its time")
    parser.add_argument("--length", type=int, default=4, help="rules in a sequence")
    parser.add_argument("--kind", choices=STARTS, help="by default, it follows from the seed")
    parser.add_argument("--show", action="store_true", help="also print the sequences that pass")
    return parser.parse_args()


def report(verdicts, options):
    """Print failures and progress as they come, then a summary. Return whether all have passed."""
    failed, seen, n_commands, began = defaultdict(list), Counter(), 0, time.monotonic()
    for n, verdict in enumerate(verdicts, 1):
        seen.update(verdict.seen)
        n_commands += verdict.n_commands
        if verdict.problem:
            failed[verdict.problem].append(verdict.seed)
        if verdict.problem or options.show:
            print(verdict, flush=True)
        if n % 25 == 0 or n == options.count:
            progress = f"{n} of {options.count} sequences, {sum(map(len, failed.values()))} failed"
            print(
                f"{progress}, {n_commands} commands, {time.monotonic() - began:.0f} s", flush=True
            )
    print("sequences with:", ", ".join(f"{what} {n}" for what, n in seen.most_common()))
    for problem, seeds in sorted(failed.items(), key=lambda item: -len(item[1])):
        print(f"{len(seeds):5}  {problem}: seeds {', '.join(map(str, seeds[:10]))}")
    return not failed


def main():
    options = read_options()
    seeds = range(options.first_seed, options.first_seed + options.count)
    parent = IN_MEMORY if os.access(IN_MEMORY, os.W_OK) else None
    warm.USUAL.update(os.environ)
    with (
        own_environment(),
        warm_models(),
        tempfile.TemporaryDirectory(prefix="sequences-", dir=parent) as scratch,
    ):
        os.environ["TMPDIR"] = tempfile.tempdir = scratch  # killed commands leave copies
        os.environ["HYPOTHESIS_STORAGE_DIRECTORY"] = scratch
        warm_up()
        with ProcessPoolExecutor(options.processes, FORKS) as pool:
            verdicts = pool.map(
                partial(try_sequence, length=options.length, kind=options.kind), seeds
            )
            return 0 if report(verdicts, options) else 1


if __name__ == "__main__":
    sys.exit(main())
