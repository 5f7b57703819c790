"""Print the error message of a failed command."""

from __future__ import annotations

import re
import shutil
import sys
from collections.abc import Iterator

WORD = re.compile(
    r"`[^`]*`\S*|'[^']*'\S*|(?:quorumlab|pip|python|sbatch|scancel) .*?(?:\.(?= )|$)|\S+"
)
"""Matches a word for line wrapping.

A command or a quoted string is matched as one word, so that it stays on one line for copying.
"""


def show_error(text: str) -> None:
    """Print to stderr. In a terminal, lines break between words."""
    if sys.stderr.isatty():
        width = shutil.get_terminal_size().columns
        text = "\n".join(part for line in text.split("\n") for part in wrapped(line, width))
    print(text, file=sys.stderr, flush=True)


def wrapped(line: str, width: int) -> Iterator[str]:
    """Yield the wrapped parts of a line. An indented line is source code, and is not wrapped."""
    start = 0
    words = [] if line.startswith(" ") else WORD.finditer(line)
    for word in words:
        if word.end() - start > width and word.start() > start:
            yield line[start : word.start()].rstrip()
            start = word.start()
    yield line[start:]
