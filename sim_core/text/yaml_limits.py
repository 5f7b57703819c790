"""Limits on the YAML that users supply, checked before a library builds its values.

A few hundred bytes of aliases can stand for billions of values, so aliases count as if written out.
"""

from __future__ import annotations

import io
import json
import re
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

MAX_BYTES = 10 * 2**20
MAX_VALUES = 100_000
MAX_DEPTH = 50
UNKNOWN = "\ufffd"
MISTAKES = (
    (
        "[\xa0\u2000-\u200b\u202f\u3000]",
        " ",
        "has a no-break or other special space, as in text from a web page. Type a plain one",
    ),
    (r"^( *)\t+", r"\1  ", "is indented with a tab. Use spaces"),
    (r"^( *[\w.]+:)(?=[^\s:/])", r"\1 ", "lacks a space after its colon"),
    (
        r"\$\{(?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*\}",
        "value",
        'has a `${...}` that needs quotes, as in {back: "${parameters.out}"}',
    ),
)
"""What makes the parser fail, often in a later line and in words of its own: pattern, repair, advice."""


@dataclass
class Extent:
    """The size of a value with all its parts."""

    values: int = 1
    characters: int = 0
    depth: int = 0

    def add(self, part: Extent) -> None:
        """Count a part.

        Raises:
            ValueError: the whole is now beyond a limit.
        """
        self.values += part.values
        self.characters += part.characters
        self.depth = max(self.depth, part.depth + 1)
        if self.values > MAX_VALUES or self.characters > MAX_BYTES:
            raise ValueError(
                f"more than {MAX_VALUES:,} values or {MAX_BYTES >> 20} MiB after references are "
                "expanded. Use fewer references, and keep data in a file of its own"
            )


def decoded(content: bytes) -> str:
    """Return the text of a file in UTF-8, UTF-16 or UTF-32. Other bytes become `UNKNOWN`.

    One Windows code page cannot be told from another, and a wrong guess would silently change a value.
    But such bytes do no harm in a comment, so `open_yaml` refuses them only elsewhere.
    """
    return content.decode(json.detect_encoding(content), errors="replace")


def _expect_unicode(event: Any, content: bytes) -> None:
    if not isinstance(event, yaml.ScalarEvent) or UNKNOWN not in event.value:
        return
    try:
        content.decode(json.detect_encoding(content))
    except UnicodeDecodeError:
        raise ValueError(
            "has a character that is not UTF-8, as from a Windows code page. Save the file as UTF-8"
        ) from None


def open_yaml(file: Path) -> io.StringIO:
    """Return the text of a YAML file that is within the limits, for a loader to read.

    Raises:
        OSError: it cannot be read.
        ValueError: it is beyond a limit, or a key or a value is not Unicode.
        YAMLError: it is not YAML.
    """
    with file.open("rb") as opened:
        content = opened.read(MAX_BYTES + 1)
    if len(content) > MAX_BYTES:
        raise ValueError(f"larger than {MAX_BYTES >> 20} MiB. Keep data in a file of its own")
    stream = io.StringIO(decoded(content), newline=None)
    stream.name = str(file)  # for the parser's messages
    tally = _Tally()
    for event in _events(stream):
        try:
            _expect_unicode(event, content)
            tally.count(event)
        except ValueError as error:
            raise ValueError(f"line {event.start_mark.line + 1}: {error}") from None
    stream.seek(0)
    return stream


def _events(stream: io.StringIO) -> Iterator[Any]:
    """Yield what the parser finds. If repairing a usual mistake removes its error, name that instead."""
    try:
        yield from yaml.parse(stream, yaml.SafeLoader)
    except yaml.MarkedYAMLError as error:
        last = error.problem_mark.line
        lines = stream.getvalue().splitlines(keepends=True)
        for number in range(min(last, len(lines) - 1), max(-1, last - 3), -1):
            for pattern, repair, advice in MISTAKES:
                line = re.sub(pattern, repair, lines[number])
                repaired = "".join([*lines[:number], line, *lines[number + 1 :]])
                if line != lines[number] and _problem_of(repaired) != (last, error.problem):
                    raise ValueError(f"line {number + 1} {advice}") from error
        raise


def _problem_of(text: str) -> tuple[int, str] | None:
    """Return the line and the words of the parser's error, if it has one within the limit of values."""
    try:
        deque(islice(yaml.parse(text, yaml.SafeLoader), 2 * MAX_VALUES), maxlen=0)
    except yaml.MarkedYAMLError as error:
        return error.problem_mark.line, error.problem
    return None


class _Tally:
    """Measures a document from the parser's events, which need neither recursion nor copies."""

    def __init__(self) -> None:
        self._open = [Extent(values=0)]
        """The document, and the lists and mappings in it that have not ended yet."""
        self._anchors: dict[str, Extent] = {}

    def count(self, event: Any) -> None:
        if isinstance(event, yaml.CollectionStartEvent):
            self._refuse_depth(1)
            self._open.append(self._anchored(event, Extent(depth=1)))
        elif isinstance(event, yaml.CollectionEndEvent):
            self._add(self._open.pop())
        elif isinstance(event, yaml.ScalarEvent):
            if event.style and len(self._open) == 1:  # OmegaConf would parse the text again
                raise ValueError("the whole file is a single string. Remove the quotes around it")
            self._add(self._anchored(event, Extent(characters=len(event.value))))
        elif isinstance(event, yaml.AliasEvent):
            named = self._anchors.get(event.anchor, Extent())  # the loader reports unknown ones
            if any(named is each for each in self._open):
                raise ValueError(f"*{event.anchor} refers to itself. Remove the reference")
            self._refuse_depth(named.depth)
            self._add(named)

    def _anchored(self, event: Any, extent: Extent) -> Extent:
        if event.anchor is not None:
            self._anchors[event.anchor] = extent
        return extent

    def _add(self, part: Extent) -> None:
        self._open[-1].add(part)

    def _refuse_depth(self, more: int) -> None:
        if len(self._open) - 1 + more > MAX_DEPTH:
            raise ValueError(f"nested more than {MAX_DEPTH} deep. Use fewer levels")
