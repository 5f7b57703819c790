"""Decode a file so that encoding it gives the same bytes, and replace parts of its text."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

BOM = "\ufeff"
WIDE_ENCODINGS = ("utf-32-le", "utf-32-be", "utf-16-le", "utf-16-be")


class Text(NamedTuple):
    """The content of a file, and what it takes to write it again."""

    body: str
    encoding: str
    bom: str = ""


def decoded(content: bytes) -> Text:
    """Return a file's text. What is no Unicode is read as Western European, which loses no byte."""
    wide = [each for each in WIDE_ENCODINGS if content.startswith(BOM.encode(each))]
    for encoding in (*wide, "utf-8", "cp1252"):
        try:
            text = content.decode(encoding)
        except UnicodeDecodeError:
            continue
        return Text(text.removeprefix(BOM), encoding, BOM if text.startswith(BOM) else "")
    return Text(content.decode("latin-1"), "latin-1")


def spliced(text: str, replacements: Iterable[tuple[int, int, str]]) -> str:
    """Replace spans that do not overlap.

    >>> spliced("a=1 b=2", [(6, 7, "4"), (2, 3, "30")])
    'a=30 b=4'
    """
    parts = []
    position = 0
    for start, end, new in sorted(replacements):
        parts += [text[position:start], new]
        position = end
    return "".join(parts) + text[position:]
