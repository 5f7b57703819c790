"""Try the figures of many studies: `python -m tests.support.figure_oracle COUNT FIRST_SEED`."""

import argparse
import gc
import sys
import tempfile
import time
from collections import Counter, defaultdict
from pathlib import Path

from tests.support.commands.inline import own_environment
from tests.support.commands.library_caches import install_caches
from tests.support.figure_oracle.models import source_of
from tests.support.figure_oracle.trying import try_study


def read_options():
    parser = argparse.ArgumentParser(
        prog="python -m tests.support.figure_oracle", description=__doc__
    )
    parser.add_argument("count", type=int, help="the number of studies, each with 19 or 20 figures")
    parser.add_argument("first_seed", type=int, nargs="?", default=1)
    parser.add_argument("--figure", type=int, action="append", help="try only this figure")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep failing pictures there")
    parser.add_argument("--no-csv", action="store_true", help="judge only the pictures")
    return parser.parse_args()


def keep(verdict, folder):
    folder.mkdir(parents=True, exist_ok=True)
    (folder / f"model_{verdict.study.seed}.py").write_text(source_of(verdict.study))
    name = f"{verdict.study.seed}-{verdict.number}"
    if "Altair" in verdict.drawn:
        (folder / f"{name}.svg").write_text(verdict.drawn["Altair"])
    if "Matplotlib" in verdict.drawn:
        figure, caption = verdict.drawn["Matplotlib"]
        figure.savefig(folder / f"{name}.png")
        (folder / f"{name}.txt").write_text(caption)


def main():
    options = read_options()
    install_caches()
    broken = defaultdict(list)
    counts = Counter()
    start = time.monotonic()
    for n, seed in enumerate(range(options.first_seed, options.first_seed + options.count), 1):
        with tempfile.TemporaryDirectory(prefix="oracle-") as scratch, own_environment():
            folder = Path(scratch, "project").resolve()
            folder.mkdir()
            verdicts = try_study(seed, folder, numbers=options.figure, with_csv=not options.no_csv)
        failed = [verdict for verdict in verdicts if verdict.mismatches]
        n_refused = sum(not verdict.drawn and not verdict.mismatches for verdict in verdicts)
        counts.update(figures=len(verdicts), failed=len(failed), refused=n_refused)
        if failed:
            print(f"\nseed {seed}: {failed[0].study}", *failed, sep="\n", flush=True)
        for verdict in failed:
            for rule in {mismatch.rule for mismatch in verdict.mismatches}:
                broken[rule].append(f"{seed}-{verdict.number}")
            if options.keep:
                keep(verdict, options.keep)
        if n % 10 == 0 or n == options.count:
            gc.unfreeze()  # a command keeps its garbage, because it expects its process to end
            print(
                f"{n} of {options.count} studies, {counts['figures']} figures, "
                f"{counts['refused']} rightly refused, {counts['failed']} failed, "
                f"{time.monotonic() - start:.0f} s",
                flush=True,
            )
    for rule, figures in sorted(broken.items(), key=lambda item: -len(item[1])):
        print(f"{len(figures):5}  {rule}: {', '.join(figures[:6])}")
    return int(counts["failed"] > 0)


if __name__ == "__main__":
    sys.exit(main())
