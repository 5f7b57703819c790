"""Show where two recordings differ."""

import re
import sys
from difflib import SequenceMatcher
from itertools import zip_longest

LONG_NUMBER = re.compile(r"(?<![\w.])\d+\.\d{8,}(?:e[-+]\d+)?")
DIGITS = 9
"""Significant digits that count. A sum in another order may change the later ones."""
WIDTH = 170


def compare(old, new, n_lines):
    """Print the differences of each case in the folder `new`, and return how many cases differ."""
    files = sorted(new.glob("*.txt"))
    if not files:
        sys.exit(f"{new} has no recording")
    n_different = 0
    for file in files:
        before = old / file.name
        found = differences(_read(before), _read(file)) if before.exists() else [f"not in {old}"]
        if found:
            n_different += 1
            print(f"{file.stem}:", *found[:n_lines], sep="\n  ")
        if len(found) > n_lines:
            print(f"  and {len(found) - n_lines} more lines")
    n_left_out = sum(not (new / file.name).exists() for file in old.glob("*.txt"))
    print(f"{n_different} of {len(files)} cases differ; {n_left_out} more are only in {old}")
    return n_different


def differences(old, new):
    """Return the lines that differ, under the headings of their sections.

    >>> differences(["## means", "a: 1", "b: 2"], ["## means", "a: 1", "b: 3", "c: 4"])
    ['## means', '- b: 2', '+ b: 3', '+ c: 4']
    """
    found, last_heading = [], None
    for kind, start, end, new_start, new_end in SequenceMatcher(None, old, new).get_opcodes():
        if kind == "equal":
            continue
        heading = next((line for line in reversed(new[:new_start]) if line[:3] == "## "), "")
        if heading != last_heading:
            found.append(heading[:WIDTH])
            last_heading = heading
        for pair in zip_longest(old[start:end], new[new_start:new_end]):
            is_equal = [a == b for a, b in zip(*(line or "" for line in pair), strict=False)]
            n_equal = [*is_equal, False].index(False)
            signed = zip("-+", pair, strict=True)
            found += [f"{sign} {_cut(line, n_equal)}" for sign, line in signed if line is not None]
    return found


def _cut(line, place):
    """Return the beginning of a long line, and its part around a place."""
    if place < WIDTH - 40:
        return line[:WIDTH]
    return f"{line[:40]} ... {line[place - 30 :]}"[:WIDTH]


def _read(file):
    text = file.read_text("utf-8")
    return LONG_NUMBER.sub(lambda number: f"{float(number[0]):.{DIGITS}g}", text).splitlines()
