"""Read results from what a model prints, or from a file that it writes."""

from __future__ import annotations

import ast
import csv
import io
import json
import os
import re
from contextlib import suppress
from pathlib import Path
from typing import Any

from . import opened
from .ending import flush_files
from .protocol import Unusable, Values
from .report import MAX_NESTED, Report, is_label

MAX_BYTES = 16 * 2**20
"""Most that is read of printed text or of a result file."""
MAX_LINE = 1_000
NUMBER = r"[-+]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?|(?a:inf(?:inity)?)|nan)"
SEPARATOR = re.compile(r"=|(?<!\d):|:(?!\d\d)")
"""What stands between a name and its value, unlike the colon in 12:30."""
VALUE = re.compile(rf"[$€£]?({NUMBER})(?:\s*%|\.|s)?(?:\s+([^\d:=]*))?", re.IGNORECASE)
END_OF_PAIR = re.compile(
    rf"([:=]\s*{NUMBER}%?)(?:( [^\d:=,;|]*)?[,;|\t]\s*|\s+)(?=[^\W\d][^:=,]*[:=])", re.IGNORECASE
)
"""A value, and its unit, after which the line goes on with another name."""
SPACED_PAIR = re.compile(rf"\s*([^\W\d][\w./-]*(?: [^\W\d][\w./-]*)*)\s+({NUMBER})(?=\s|$)")
PLURAL = re.compile(r"(?<=\w\w)s\b")
NUMPY_SCALAR = re.compile(r"np\.\w+\(([^()]*)\)")
DECORATION = re.compile(r"\x1b\[[\d;]*m|^(?:\[[^\]]*\])+(?: -)? ")
"""Colours, and the prefixes of Hydra's log and R's print."""
MISSING = ("", "NA", "N/A", "null", "None")


def read_printed(descriptor: int, start: int, report: Report) -> Values:
    """Return the values in an open file of printed text, from a position on."""
    size = os.fstat(descriptor).st_size
    first = max(start if start <= size else 0, size - MAX_BYTES)
    text = os.pread(descriptor, size - first, first).decode(errors="replace")
    if first != start:
        report.warn(f"Only the last {MAX_BYTES >> 20} MiB of the model's output were read.")
        text = text.partition("\n")[2]
    return parse_printed(text, report)


def parse_printed(text: str, report: Report) -> Values:
    r"""Return the JSON object that ends a text, or else its last object and `name: value` lines.

    >>> parse_printed("Starting\nMean wait: 2.5 min\nday=1, ill=3\nday=2, ill=4", Report())
    {'Mean wait': 2.5, 'day': [1.0, 2.0], 'ill': [3.0, 4.0]}
    """
    text, found, end = text.strip(), Values(), 0
    for start in [
        match.end() - 1 for match in re.finditer(r'^[ \t]*\{(?=\s*")', text, re.MULTILINE)
    ]:
        if start >= end:
            with suppress(ValueError, RecursionError):  # it only looks like JSON
                found, end = _object_at(text, start)
    if end == len(text):
        return found
    lines = [DECORATION.sub("", line) for line in text.splitlines() if len(line) < MAX_LINE]
    last = DECORATION.sub("", text.rpartition("\n")[2])
    if last.startswith("{'"):  # print() of a dictionary
        with suppress(ValueError, SyntaxError, TypeError, RecursionError, MemoryError):
            return dict(ast.literal_eval(NUMPY_SCALAR.sub(r"\1", last)))
    if re.fullmatch(NUMBER, last, re.IGNORECASE):
        found["result"] = float(last)
    series: dict[str, list[float | None]] = {}
    units: dict[str, set[str]] = {}
    for name, printed in (pair for line in lines for pair in _pairs(line)):
        value = VALUE.fullmatch(printed)
        series.setdefault(name, []).append(float(value[1]) if value else None)
        units.setdefault(name, set()).add(PLURAL.sub("", value[2] or "") if value else "")
    if len(series) > MAX_NESTED:
        report.warn(f"The model prints many named numbers. Only the last {MAX_NESTED} are kept.")
        series = dict(list(series.items())[-MAX_NESTED:])
    for name, values in series.items():
        if set(values) == {None} or len(units[name] - {""}) > 1:
            report.dropped.add(name)
        else:
            found[name] = values if len(values) > 1 else values[0]
    return found or _spaced_pairs(last)


def _object_at(text: str, start: int) -> tuple[Values, int]:
    """Return the JSON object that starts at a position, and its end.

    The decoder gets more lines only while it needs them, because each of its errors counts all
    lines before it.
    """
    size = 1
    while True:
        part = text[start : text.find("\n", start + size) + 1 or len(text)]
        try:
            found, length = json.JSONDecoder().raw_decode(part)
        except json.JSONDecodeError as error:
            if error.pos < len(part) or start + len(part) == len(text):
                raise
            size = 2 * len(part)
        else:
            return found, start + length


def _pairs(line: str) -> list[tuple[str, str]]:
    """Return the names and values in a line."""
    if ":" not in line and "=" not in line:
        return []
    parts = END_OF_PAIR.sub(r"\1\2\n", line).splitlines()
    pairs = []
    for part in parts:
        if separators := list(SEPARATOR.finditer(part)):
            name, value = part[: separators[-1].start()], part[separators[-1].end() :]
            if any(map(str.isalpha, name)) and value.strip() and name.count("(") == name.count(")"):
                pairs.append((name.strip("-*= \t"), value.strip()))
    # In "Ward A: wait=1, busy=2", the heading belongs to both names.
    heading = "".join(pairs[0][0].rpartition(": ")[:2]) if pairs else ""
    return pairs[:1] + [(heading + name, value) for name, value in pairs[1:]]


def _spaced_pairs(line: str) -> Values:
    """Return the values of a line that has nothing but names and numbers: `hits 58 misses 142`."""
    if len(line) > MAX_LINE or SPACED_PAIR.sub("", line):
        return {}
    return {name: float(value) for name, value in SPACED_PAIR.findall(line)}


class ResultFile:
    """The file that `collect.file` names. Make this before the run, to tell new files from old."""

    def __init__(self, pattern: str) -> None:
        if Path(pattern).is_absolute():
            raise Unusable(f"collect.file={pattern} must be relative, or runs would share the file")
        self.pattern, self.folder = pattern, Path.cwd()
        self.before = self._matches()
        self.old_content = b""
        if (self.folder / pattern).is_file():
            with opened.unnoticed(), (self.folder / pattern).open("rb") as file:
                self.old_content = file.read(MAX_BYTES)

    def _matches(self) -> set[tuple[str, int]]:
        return {(str(path), path.stat().st_mtime_ns) for path in self.folder.glob(self.pattern)}

    def read(self, report: Report) -> Any:
        """Return the values in the file.

        Raises:
            Unusable: the run has not written exactly one such file, or it cannot be read.
        """
        flush_files()
        written = [Path(path) for path, _ in self._matches() - self.before]
        key = f"collect.file={self.pattern}"
        if len(written) != 1:
            raise Unusable(
                f"{key}: the run wrote {len(written) or 'no'} such files. Name one, starting from "
                "the project's folder; * and ** match names and folders that vary"
            )
        (path,) = written
        if path.stat().st_size > MAX_BYTES:
            raise Unusable(f"{key} is larger than {MAX_BYTES >> 20} MiB: write a summary")
        if not self._may_be_extended(path):
            opened.note_output(path)
        try:
            return parse_file(path.read_bytes(), path.suffix.lower(), report)
        except RecursionError:
            raise Unusable(f"{key} is nested too deeply: write names with numbers") from None
        except (ValueError, csv.Error) as error:
            raise Unusable(f"{key} cannot be read: {error}") from error

    def _may_be_extended(self, path: Path) -> bool:
        """Return whether the file may still have the user's earlier rows, which makes it an input."""
        if str(path) not in dict(self.before):
            return False
        with opened.unnoticed():
            content = path.read_bytes()
        return content.startswith(self.old_content) and content != self.old_content


def parse_file(content: bytes, suffix: str, report: Report) -> Any:
    """Return the values in a JSON, CSV or text file."""
    try:
        text = content.decode(json.detect_encoding(content))
    except UnicodeDecodeError:
        text = content.decode("cp1252")
    if suffix == ".json":
        return json.loads(text)
    if suffix == ".jsonl":
        return [json.loads(line) for line in re.split(r"[\r\n]", text) if line.strip()]
    return _table(text) if suffix in (".csv", ".tsv") else parse_printed(text, report)


def _table(text: str) -> Values:
    """Return the columns of a CSV file. If the first one has names, it names the rows."""
    text = re.sub(r"\A# (?=.*\n[-\d])", "", text)  # the header of numpy.savetxt
    text = re.sub(r"\A(?:\s*# .*\n)*\s*?(?=[\S\t])", "", text)
    delimiter = max("\t;,", key=re.sub(r'"[^"]*"', "", text.partition("\n")[0]).count)
    reader = csv.reader(io.StringIO(text, newline=""), delimiter=delimiter, skipinitialspace=True)
    lines = [[cell.strip() for cell in row] for row in reader if "".join(row).strip()]
    if not lines or any(len(row) != len(lines[0]) for row in lines):
        raise ValueError("it is empty, or its rows differ in length")
    header, rows = lines[0], [[_cell(cell, delimiter) for cell in row] for row in lines]
    labels = [row[0] for row in rows[1:]]
    has_labels = all(map(is_label, labels)) and len(set(labels)) == len(labels) <= MAX_NESTED
    if has_labels and len(header) == 2 and is_label(header[0]) and isinstance(rows[0][1], float):
        return {row[0]: row[1] for row in rows}
    if (
        all(isinstance(cell, float) for cell in rows[0])
        or len(set(header)) < len(header)
        or not labels
    ):
        raise ValueError("it needs a first row of different names, and rows of values")
    columns = dict(zip(header, map(list, zip(*rows[1:]))))
    if has_labels and len(labels) > 1:
        named = {name: dict(zip(labels, columns[name])) for name in header[1:]}
        return named[header[1]] if len(named) == 1 else named
    return {name: values for name, values in columns.items() if name}


def _cell(text: str, delimiter: str) -> Any:
    if text in MISSING:
        return None
    number = text.replace(",", ".") if delimiter == ";" else text
    if re.fullmatch(NUMBER, number, re.IGNORECASE):
        return float(number)
    return {"true": 1.0, "false": 0.0}.get(text.lower(), text)
