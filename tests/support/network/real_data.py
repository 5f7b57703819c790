"""Real data is not in the repository. A test skips if it lacks a file, or fails if REQUIRE_DATA=true."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from quorumlab.sim_core.built_in.engine.traffic.datasets import DATASETS

FOLDER = Path(
    os.environ.get("QUORUMLAB_DATA") or Path(__file__).resolve().parents[4] / "shared" / "data"
).absolute()


def data_file(name: str) -> Path:
    """Return the path of a file in the folder of the real data."""
    if not (FOLDER / name).is_file():
        reason = f"no {name} in {FOLDER}: set QUORUMLAB_DATA to a folder that has it"
        if os.environ.get("REQUIRE_DATA") == "true":
            pytest.fail(reason)
        pytest.skip(reason)
    return FOLDER / name


def data_set(name: str) -> Path:
    """Return the folder with all files that `quorumlab data fetch NAME` downloads."""
    for file in DATASETS[name].files:
        data_file(f"{DATASETS[name].folder}/{file}")
    return FOLDER / DATASETS[name].folder
