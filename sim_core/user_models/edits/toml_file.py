"""Edit the values of a TOML file.

tomlkit keeps comments and layout, so this format needs no spans of its own. The result is checked with
another parser, the standard library's.
"""

from __future__ import annotations

import datetime as dt
import json
import re
import tomllib
from typing import Any

import tomlkit
from tomlkit.exceptions import TOMLKitError
from tomlkit.items import AoT, Table

from quorumlab.sim_core.user_models.edits.document import (
    USE_TEMPLATE,
    Document,
    Edits,
    is_same,
    unreadable,
    without_markers,
)
from quorumlab.sim_core.user_models.edits.text import decoded


class TomlFile(Document):
    """A TOML document."""

    def __init__(self, name: str, content: bytes) -> None:
        text = decoded(content)
        try:
            values = tomllib.loads(text.body)
            is_kept = tomlkit.parse(text.body).as_string() == text.body
        except (tomllib.TOMLDecodeError, TOMLKitError) as error:
            raise unreadable(name, f"invalid TOML: {error}") from None
        if not is_kept:
            raise unreadable(
                name,
                "editing would move tables. The tables of each [[list]] must be next to each other",
            )
        super().__init__(name, text, values)

    def _converted(self, value: Any, default: Any) -> Any:
        if isinstance(value, str) and isinstance(default, dt.date | dt.time):
            return type(default).fromisoformat(value)
        value = without_markers(value)
        _toml(value)  # raises for what TOML does not have
        return value

    def _written(self, edits: Edits) -> str:
        document = tomlkit.parse(self._text.body)  # copying a parsed one would take as long
        wanted = tomllib.loads(self._text.body)
        for (*tables, key), value in edits.items():
            table: Any = document
            plain = wanted
            for name in tables:
                table = table[name]
                plain = plain[name]
            table[key] = _item(value, table[key])
            plain[key] = value
        body = document.as_string()
        if "\r\n" in self._text.body and not re.search("(?<!\r)\n", self._text.body):
            body = re.sub("\r?\n", "\r\n", body)  # tomlkit ends new lines with LF
        try:
            is_right = is_same(tomllib.loads(body), wanted)
        except tomllib.TOMLDecodeError:
            is_right = False
        if not is_right:
            names = ", ".join(map(".".join, edits))
            raise self._refusal(
                (),
                f"{names} would be read back from the file with other values. Set single keys, or {USE_TEMPLATE}",
            )
        return body


def _item(value: Any, old: Any) -> Any:
    """Return a value for tomlkit. Tables with headers stay such, and all else is one line."""
    if isinstance(old, Table) and isinstance(value, dict):
        return {key: _item(part, None) for key, part in value.items()}
    is_tables = isinstance(value, list) and value and all(isinstance(each, dict) for each in value)
    if isinstance(old, AoT) and is_tables:
        return [{key: _item(part, None) for key, part in each.items()} for each in value]
    return tomlkit.value(_toml(value))


def _toml(value: Any) -> str:
    """Return a value in TOML 1.0. tomlkit would write escapes that older readers do not know."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_toml(k)} = {_toml(part)}" for k, part in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(_toml, value))}]"
    if isinstance(value, str | bool):
        return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")
    if value is None:
        raise ValueError("TOML has no null")
    return value.isoformat() if isinstance(value, dt.date | dt.time) else repr(value)
