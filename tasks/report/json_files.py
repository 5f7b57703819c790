"""Write JSON files that have a part for every run."""

from __future__ import annotations

import codecs
import json
import re
from pathlib import Path
from typing import Any

import msgspec

from quorumlab.sim_core.folders.workspace import writing_whole
from quorumlab.sim_core.text.escaping import for_json
from quorumlab.sim_core.text.infinity import with_raw_infinity

NULL_PARAMETER = re.compile(rb'"parameters\.(?:[^"\\]|\\.)*":null')
"""It may have been infinite. Few documents have one, so the others need no second look."""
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
    """Write a JSON file atomically, in ASCII.

    A result that JSON has no number for is null. An infinite parameter is 1e999, since it can also be None.
    """
    try:  # ten times as fast as Python's encoder
        text = msgspec.json.encode(content, enc_hook=_as_float)
        if NULL_PARAMETER.search(text):
            text = msgspec.json.encode(_keeping_parameters(content), enc_hook=_as_float)
        if not text.isascii():
            text = text.decode().encode("ascii", ESCAPE)
        text = msgspec.json.format(text, indent=2)
    except UnicodeEncodeError:  # a file name, for instance, need not be valid Unicode
        text = json.dumps(for_json(content), indent=2, allow_nan=False).encode()
    with writing_whole(path) as file:
        file.writelines([text, b"\n"])


def _keeping_parameters(value: object) -> object:
    """Return a document in which msgspec keeps the infinite values of keys such as `parameters.beds`."""
    if isinstance(value, list | tuple):
        return list(map(_keeping_parameters, value))
    if not isinstance(value, dict):
        return value
    kept = {}
    for key, part in value.items():
        is_parameter = isinstance(key, str) and key.startswith("parameters.")
        kept[key] = with_raw_infinity(part) if is_parameter else _keeping_parameters(part)
    return kept


def _as_float(value: object) -> float:
    """Return NumPy's float as Python's."""
    if not isinstance(value, float):
        raise TypeError(f"JSON has no type for {value!r}")
    return float(value)
