"""Write JSON files that have a part for every run."""

from __future__ import annotations

import codecs
import json
from pathlib import Path
from typing import Any

import msgspec

from quorumlab.sim_core.folders.workspace import writing_whole
from quorumlab.sim_core.text.escaping import for_json

ESCAPE = "quorumlab.json"
"""Name of the handler that spells out what ASCII lacks."""


def _escaped(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeEncodeError)
    return json.dumps(error.object[error.start : error.end])[1:-1], error.end


codecs.register_error(ESCAPE, _escaped)


def read_json(path: Path) -> Any:
    """Return the content of a file that `write_json` wrote."""
    text = path.read_bytes()
    try:
        return msgspec.json.decode(text)
    except msgspec.DecodeError:  # only Python's decoder takes invalid Unicode
        return json.loads(text)


def write_json(path: Path, content: object) -> None:
    """Write a JSON file atomically, in ASCII, with null for the numbers that JSON does not have."""
    try:  # ten times as fast as Python's encoder
        text = msgspec.json.encode(content, enc_hook=_as_float)
        if not text.isascii():
            text = text.decode().encode("ascii", ESCAPE)
        text = msgspec.json.format(text, indent=2)
    except UnicodeEncodeError:  # a file name, for instance, need not be valid Unicode
        text = json.dumps(for_json(content), indent=2, allow_nan=False).encode()
    with writing_whole(path) as file:
        file.writelines([text, b"\n"])


def _as_float(value: object) -> float:
    """Return NumPy's float as Python's."""
    if not isinstance(value, float):
        raise TypeError(f"JSON has no type for {value!r}")
    return float(value)
