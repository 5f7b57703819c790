"""Prove an edit of `sim_core/built_in/engine/` with baseline and oracle, and record it in the pin."""

from __future__ import annotations

import argparse
import subprocess
import sys
from pathlib import Path

import yaml

from quorumlab.sim_core.built_in.adapter.identity import FOLDER
from quorumlab.sim_core.built_in.adapter.pin import PIN_FILE, Pin, file_hashes, read_pin
from quorumlab.sim_core.built_in.engine.traffic import DATA_FILES
from quorumlab.sim_core.hashing import content_hash
from tests.support.network.choices import BASELINE

PROOF = (
    "tests/unit/sim_core/built_in/engine/contracts/test_baseline.py::test_result_equals_the_baseline",
    "tests/unit/sim_core/built_in/engine/test_reference.py",
)


def baseline_hash() -> str:
    return content_hash(yaml.safe_load(BASELINE.read_text()))


def updated(pin: Pin, changes: list[str]) -> Pin:
    """Return the pin of today's code."""
    if baseline_hash() != pin.baseline and not changes:
        sys.exit(
            "tests/support/network/baseline.yaml has changed. Say which results differ with --changes"
        )
    files = file_hashes(FOLDER)
    version = pin.version
    readers = pin.readers | {k: pin.readers.get(k, 0) + 1 for k in changes if k in DATA_FILES}
    if "all" in changes:
        version, readers = content_hash(files), {}
    return Pin(version=version, readers=readers, baseline=baseline_hash(), files=files)


def write(pin: Pin) -> None:
    """Write the pin, with blank lines so that Git can merge edits of different files."""
    lines = yaml.safe_dump(pin.model_dump(), sort_keys=False).splitlines()
    PIN_FILE.write_text(
        "\n\n".join(["# Written by `python -m tests.support.network.pin`.", *lines]) + "\n"
    )


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m tests.support.network.pin", description=__doc__
    )
    parser.add_argument(
        "--changes",
        nargs="+",
        default=[],
        choices=["all", *DATA_FILES, "none"],
        help="the runs whose results change on purpose; none if the baseline only gained choices",
    )
    pin = updated(read_pin(), parser.parse_args().changes)
    command = [sys.executable, "-m", "pytest", "-q", "-x", "-rs", *PROOF]
    if subprocess.run(command, cwd=Path(__file__).parents[3], check=False).returncode:
        sys.exit("The results differ, so the pin is unchanged")
    write(pin)


if __name__ == "__main__":
    main()
