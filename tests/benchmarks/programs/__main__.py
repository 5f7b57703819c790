"""Measure the named cases. The exit code is 1 if one has failed or is slower than the baseline."""

import argparse
import sys
from pathlib import Path

from rich.console import Console

from quorumlab.flows.environment import workspace_folder
from quorumlab.flows.speed.benchmarks.running import benchmark
from tests.benchmarks.programs.cases import Studies


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.benchmarks.programs")
    parser.add_argument("words", nargs="+", metavar="CASE|KEY=VALUE")
    parser.add_argument("--scale", type=float, default=1, help="of the runs, points or steps")
    parser.add_argument("--repeat", type=int, default=5, help="samples of each case")
    parser.add_argument("--output", type=Path, help="a .json or .csv file")
    parser.add_argument("--baseline", type=Path, help="an earlier .json file")
    given = parser.parse_args()
    known = Studies(given.scale, tuple(word for word in given.words if "=" in word)).cases()
    names = [word for word in given.words if "=" not in word]
    if not names or set(names) - known.keys():
        parser.error(f"choose among the cases {', '.join(known)}")
    options = {"repeat": given.repeat, "output": given.output, "baseline": given.baseline}
    cases = [known[name] for name in names]
    return bool(benchmark(cases, workspace_folder(), Console(), **options))


if __name__ == "__main__":
    sys.exit(main())
