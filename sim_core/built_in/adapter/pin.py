"""The pin: which code of `engine/` is proved to give the results of which version.

`python -m tests.support.network.pin` runs the proof and writes `pin.yaml`. Any other code is a version of its own.
"""

from __future__ import annotations

from functools import cache
from os.path import relpath
from pathlib import Path

import yaml  # type: ignore[import-untyped]

from quorumlab.sim_core.hashing import code_hash
from quorumlab.sim_core.schema import Frozen

PIN_FILE = Path(__file__).with_name("pin.yaml")
SHARED_RULES = "text/delimited.py"
"""It lies outside `engine/`, but decides how traffic is read."""


class Pin(Frozen):
    """The content of `pin.yaml`."""

    version: str
    """Stands for the code in run keys."""
    readers: dict[str, int]
    """By `traffic.kind`: how often the way its files are read has changed since that version."""
    baseline: str
    """Hash of the results that the proof compared with."""
    files: dict[str, str]
    """The proved code, see `file_hashes`."""


@cache
def read_pin() -> Pin:
    """Return the pin."""
    return Pin.model_validate(yaml.safe_load(PIN_FILE.read_text("utf-8")))


def file_hashes(folder: Path) -> dict[str, str]:
    """Return the hash of each file's code. Caches and the files of editors do not count."""
    return {
        relpath(path, folder): code_hash(path)[:32]
        for path in sorted([*folder.rglob("[!.]*[!~]"), folder.parents[1] / SHARED_RULES])
        if path.is_file() and "__pycache__" not in path.parts
    }
