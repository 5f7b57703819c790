"""The commands `record` and `compare`."""

import argparse
import sys
import time
from pathlib import Path

import yaml

from tests.support.recording.differences import compare


def chosen_cases(words):
    cases = yaml.safe_load(Path(__file__).with_name("cases.yaml").read_text("utf-8"))["cases"]
    words_of = {name: {name, *case["groups"]} for name, case in cases.items()}
    if unknown := set(words).difference(*words_of.values()):
        sys.exit(f"no case or group is called {', '.join(sorted(unknown))}")
    return {name: case for name, case in cases.items() if not words or words_of[name] & {*words}}


def record(folder, cases):
    """Write a file for each case, and return how many cases have gone wrong."""
    from tests.support.recording.steps import Recorder

    recorder = Recorder()
    print(f"recording {recorder.installation}")
    folder.mkdir(parents=True, exist_ok=True)
    n_failed = 0
    for name, case in cases.items():
        start = time.monotonic()
        lines, failures = recorder.record(case)
        (folder / f"{name}.txt").write_text("\n".join(lines) + "\n", "utf-8")
        print(f"{time.monotonic() - start:5.1f} s  {name}", *failures, sep="\n    ", flush=True)
        n_failed += bool(failures)
    return n_failed


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.support.recording")
    commands = parser.add_subparsers(dest="command", required=True)
    recording = commands.add_parser("record", help="run the cases, and write a file for each")
    recording.add_argument("folder", type=Path)
    recording.add_argument("--only", nargs="+", action="extend", default=[], metavar="WORD")
    comparing = commands.add_parser("compare", help="compare each case of NEW with that of OLD")
    comparing.add_argument("old", type=Path)
    comparing.add_argument("new", type=Path)
    comparing.add_argument("--lines", type=int, default=12, help="most lines to show of a case")
    options = parser.parse_args()
    if options.command == "record":
        return bool(record(options.folder, chosen_cases(options.only)))
    return bool(compare(options.old, options.new, options.lines))


if __name__ == "__main__":
    sys.exit(main())
