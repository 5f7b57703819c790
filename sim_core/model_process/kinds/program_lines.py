"""Exchange lines of JSON with a program, without holding a large checkpoint in memory.

A program sends its state as Base64 within a line, as in `{"step": 50, "checkpoint": "AAEC..."}`,
and gets it back in the request's `resume`. That text can have a gigabyte. So a long line is never
parsed as a whole: the checkpoint is decoded piece by piece into the file of
`checkpoints/state_file.py`, and only the rest of the line is read as JSON.
"""

from __future__ import annotations

import base64
import json
import re
import string
from collections.abc import Iterator
from typing import IO, NamedTuple

from ..checkpoints.obstacles import Obstacle
from ..checkpoints.state_file import (
    MAX_SMALL_BYTES,
    PIECE_BYTES,
    StateWriter,
    discard,
    open_unnoticed,
)
from ..messages import Request
from ..protocol import MAX_LINE_BYTES, Unusable, valid_json
from ..reading.text import program_text

REQUEST_KEYS = ("parameters", "seed", "replicate", "steps", "checkpoint_every", "resume")
CHECKPOINT = re.compile(rb'"checkpoint"\s*:\s*"')
NOT_BASE64 = bytes(set(range(256)) - set(f"{string.ascii_letters}{string.digits}+/=".encode()))
LONGEST_ESCAPE = len(r"\u002b")


class Line(NamedTuple):
    """A line that a program has printed."""

    text: bytes
    has_file: bool = False
    """Whether its checkpoint was taken out of the text, and is in the state's file."""
    obstacle: Obstacle | None = None
    """Why its checkpoint was dropped."""


def request_line(request: Request) -> Iterator[bytes]:
    """Yield the line for a request in pieces."""
    told = {key: request.get(key) for key in REQUEST_KEYS}
    resume = request["resume"]
    if resume is None or "file" not in resume:
        yield valid_json(told).encode() + b"\n"
        return
    told["resume"] = {"step": resume["step"], "state": ""}
    before, quote, after = valid_json(told).encode().rpartition(b'"')  # the state comes last
    yield before
    with open_unnoticed(resume["file"], "rb") as file:
        while piece := file.read(3 * PIECE_BYTES):
            yield base64.b64encode(piece)
    yield quote + after + b"\n"


def read_line(output: IO[bytes]) -> Line | None:
    """Return a program's next line, or None at the end of its output.

    Raises:
        Unusable: a large checkpoint is incomplete, or no Base64.
    """
    text = output.readline(MAX_SMALL_BYTES)
    if len(text) < MAX_SMALL_BYTES or text.endswith(b"\n"):
        return Line(text) if text else None
    if (begin := _begin_of_checkpoint(text)) is None:
        return Line(text + output.readline(MAX_LINE_BYTES))
    value = _Base64Value(text[begin:], output)
    writer = StateWriter()
    pieces = value.pieces()
    small = None
    obstacle = None
    try:
        for piece in pieces:
            writer.write(piece)
        small = writer.finish()
    except Obstacle as error:
        obstacle = error
        discard()
        for _ in pieces:  # the rest of the line may have metrics
            pass
    text = text[:begin] + base64.b64encode(small or b"") + value.rest_of_line
    return Line(text, small is None and obstacle is None, obstacle)


def _begin_of_checkpoint(text: bytes) -> int | None:
    for match in CHECKPOINT.finditer(text):
        try:
            json.loads(program_text(text[: match.end()]) + '"}')
        except ValueError:  # the key of an inner object
            continue
        return match.end()
    return None


class _Base64Value:
    """A string in JSON, whose beginning has been read. Libraries escape `/`, `+`, `=` and line ends."""

    def __init__(self, beginning: bytes, output: IO[bytes]) -> None:
        self._beginning = beginning
        self._output = output
        self.rest_of_line = b""
        """From the closing quote on, once all pieces are read."""

    def pieces(self) -> Iterator[bytes]:
        digits = b""
        try:
            for text in self._texts():
                plain = json.loads(b'"%s"' % text).encode() if b"\\" in text else text
                digits += plain.translate(None, NOT_BASE64)
                whole = len(digits) - len(digits) % 4
                yield base64.b64decode(digits[:whole])
                digits = digits[whole:]
            yield base64.b64decode(digits)
        except ValueError as error:
            raise Unusable(f"the program's checkpoint is not Base64: {error}") from error

    def _texts(self) -> Iterator[bytes]:
        """Yield the string in pieces that do not end within an escape."""
        text = self._beginning
        while (end := text.find(b'"')) < 0:
            if text.endswith(b"\n") or not (more := self._output.readline(PIECE_BYTES)):
                raise Unusable("the program's line ended within its checkpoint")
            escape = text.rfind(b"\\", -LONGEST_ESCAPE)
            end = len(text) if escape < 0 else escape
            yield text[:end]
            text = text[end:] + more
        yield text[:end]
        self.rest_of_line = text[end:]
        if not text.endswith(b"\n"):
            self.rest_of_line += self._output.readline(MAX_LINE_BYTES)
