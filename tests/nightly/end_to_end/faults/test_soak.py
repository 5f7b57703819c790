"""Random faults in one experiment, again and again: nothing is lost or doubled.

    make soak MINUTES=10

The number of a round is the seed of its faults: `QUORUMLAB_SOAK_SEED=7` begins with that one.
"""

from __future__ import annotations

import os
import random
import time
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from tests.nightly.end_to_end.faults.conftest import MakeProgram
from tests.support.faults.experiment import end_with, resume

MINUTES = float(os.environ.get("QUORUMLAB_SOAK_MINUTES", "4"))
"""For both databases together."""
FIRST_SEED = int(os.environ.get("QUORUMLAB_SOAK_SEED", "0"))
MAX_FAULTS = 6
MAX_CALL = 12
DISK = ("checkpoint.write", "checkpoint.rename")
COMMIT = ("commit.begin", "commit.rows", "commit.after")
FAULTS = [
    *((point, "kill") for point in ("step", *DISK, *COMMIT)),
    *((point, action) for point in DISK for action in ("full", "broken")),
]


@pytest.mark.timeout(0)
def test_random_faults_lose_and_double_nothing(
    make_program: MakeProgram,
    undisturbed: dict[str, Any],
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
) -> None:
    end = time.monotonic() + 60 * MINUTES / 2
    n_faults = 0
    for seed in count(FIRST_SEED):
        numbers, folder = random.Random(seed), tmp_path / f"seed{seed}"
        folder.mkdir()
        program = make_program(folder)
        for number in range(numbers.randint(1, MAX_FAULTS)):
            point, action = numbers.choice(FAULTS)
            once = folder / f"fault{number}"
            end_with(program, f"{point}:{numbers.randint(1, MAX_CALL)}:{action}:{once}")
            n_faults += once.exists()
        resume(program, undisturbed)
        if time.monotonic() > end:
            break
    with capsys.disabled():
        print(f"\n{seed + 1 - FIRST_SEED} experiments, {n_faults} faults: nothing lost or doubled")
