"""Write JSON files that have a part for every run."""

from __future__ import annotations

import json
import re
from pathlib import Path

import msgspec

from quorumlab.sim_core.escaping import for_json
from quorumlab.sim_core.workspace import writing_whole

NOT_ASCII = re.compile(rb"[^\x00-\x7f]+")


def write_json(path: Path, content: object) -> None:
    """Write a JSON file atomically, in ASCII, with null for the numbers that JSON does not have."""
    try:  # ten times as fast as Python's encoder
        text = msgspec.json.format(msgspec.json.encode(content, enc_hook=_as_float), indent=2)
    except UnicodeEncodeError:  # a file name, for instance, need not be valid Unicode
        text = json.dumps(for_json(content), indent=2, allow_nan=False).encode()
    if not text.isascii():
        text = NOT_ASCII.sub(lambda found: json.dumps(found[0].decode())[1:-1].encode(), text)
    with writing_whole(path) as file:
        file.writelines([text, b"\n"])


def _as_float(value: object) -> float:
    """Return NumPy's float as Python's."""
    if not isinstance(value, float):
        raise TypeError(f"JSON has no type for {value!r}")
    return float(value)
