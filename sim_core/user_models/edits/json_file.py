"""Edit the values of a JSON file."""

from __future__ import annotations

import json
import re
from typing import Any

from quorumlab.sim_core.model_process.protocol import valid_json
from quorumlab.sim_core.text.infinity import has_nan
from quorumlab.sim_core.user_models.edits.defaults import Path
from quorumlab.sim_core.user_models.edits.document import (
    Document,
    Edits,
    unreadable,
    without_markers,
)
from quorumlab.sim_core.user_models.edits.text import decoded, spliced

DECODER = json.JSONDecoder()
TOKEN = re.compile(r"[^\s,:]")


class JsonFile(Document):
    """A JSON object. Of a key that is there twice, the last counts."""

    def __init__(self, name: str, content: bytes) -> None:
        text = decoded(content)
        try:
            values = json.loads(text.body)
        except json.JSONDecodeError as error:
            raise unreadable(f"{name}, line {error.lineno}", f"invalid JSON: {error.msg}") from None
        super().__init__(name, text, values)
        self._spans: dict[Path, tuple[int, int]] = {}
        self._scan(self._next(0), ())

    def _next(self, position: int) -> int:
        token = TOKEN.search(self._text.body, position)
        assert token  # the text is valid JSON
        return token.start()

    def _scan(self, start: int, path: Path) -> int:
        """Note the spans of the value at `start` and of those in it. Return its end."""
        body = self._text.body
        if body[start] == "{":
            position = self._next(start + 1)
            while body[position] != "}":
                key, position = DECODER.raw_decode(body, position)
                position = self._next(self._scan(self._next(position), (*path, key)))
            end = position + 1
        else:
            end = DECODER.raw_decode(body, start)[1]
        self._spans[path] = start, end
        return end

    def _converted(self, value: Any, default: Any) -> Any:  # noqa: ARG002
        if has_nan(value):
            raise ValueError("JSON has no nan")
        json.dumps(value)  # raises for other values that JSON does not have
        return without_markers(value)

    def _written(self, edits: Edits) -> str:
        new = [(*self._spans[path], valid_json(value)) for path, value in edits.items()]
        body = spliced(self._text.body, new)
        self._expect(edits, json.loads(body))
        return body
