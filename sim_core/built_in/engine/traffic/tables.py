# ruff: noqa: S608 - the queries are built from quoted names only
"""Read text, JSON lines, Parquet and npz tables from a file or folder. Text may be gzipped.

DuckDB does the reading. It is restricted to these files and cannot load extensions.
"""

from __future__ import annotations

import glob
import gzip
import io
import math
import re
import shutil
import zipfile
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.system.folders.temporary import TemporaryFolder
from quorumlab.sim_core.text.delimited import (
    SEPARATORS,
    grouped_number,
    is_filled,
    thousands_separator,
)
from quorumlab.sim_core.text.messages import SAVE_AS_UTF_8, did_you_mean, similar_names

NUMBERS = "TINYINT SMALLINT INTEGER BIGINT HUGEINT UTINYINT USMALLINT UINTEGER UBIGINT BIGNUM FLOAT DOUBLE BOOLEAN"
TIMES = ("DATE", "TIME", "TIMESTAMP")
MAX_REJECTED = 0.01
"""Maximum share of malformed lines that may be skipped."""
ALWAYS_TOLERATED_LINES = 3
SHORT_DATE = r"^\s*(\d{1,2})[-/. \\](\d{1,2})[-/. \\](\d{1,4})"
"""Pattern of a date that does not start with a full year."""
HEAD_BYTES = 65_536
NON_DATA_FILES = r"\.|readme|licen[cs]e|.*\.(md|pdf|html)$"
"""Pattern of file names to skip in a folder."""
MAX_EXACT_INTEGER = 2**53
COMPRESSION = 5
"""Approximate compression ratio of gzip and Parquet, relative to text."""


@dataclass
class Table:
    """An open table whose columns are fetched on demand."""

    path: Path
    connection: Any
    """DuckDB connection with the table `flows`."""
    types: dict[str, str]
    """Type of each column, by its name in the file's order."""
    changes: list[str] = field(default_factory=list, kw_only=True)
    """Those of the notes that tell of skipped lines."""
    notes: list[str] = field(default_factory=list)
    """Notes for the user on what was detected or skipped."""
    has_header: bool = False
    """Whether the text file has a header line."""
    n_rows: int = 0
    decimal: str = "."
    """Decimal separator."""
    every: int = 1
    """Subsampling interval: every n-th row is used."""
    _categories: dict[str, tuple[NDArray[np.int64], tuple[str, ...]]] = field(default_factory=dict)

    @property
    def names(self) -> tuple[str, ...]:
        """Names of the columns."""
        return tuple(self.types)

    def some(self, source: str) -> str:
        """Return a query that subsamples a source."""
        if self.every == 1:
            return f"SELECT * FROM {source}"
        numbered = f"SELECT *, row_number() OVER () AS row__ FROM {source}"
        return f"SELECT * EXCLUDE (row__) FROM ({numbered}) WHERE row__ % {self.every} = 0"

    def is_numeric(self, name: str) -> bool:
        """Return whether a column is numeric. A text column is if most of its cells parse as numbers."""
        self.require(name)
        if self.types[name] != "VARCHAR":
            return self.types[name] in NUMBERS.split() or self.types[name].startswith("DECIMAL")
        return bool(self._scalar(f"2 * count({self._number(name)}) > count(*)"))

    def numbers(self, name: str) -> NDArray[np.float64]:
        """Return a column `[n_rows]`, NaN where there is no finite number."""
        self.require(name)
        found = self._column(self._number(name))
        if np.ma.is_masked(found):
            found = found.filled(np.nan)
        values: NDArray[np.float64] = np.asarray(found, dtype=np.float64)
        if not np.isfinite(values.sum()):
            values = np.where(np.isfinite(values), values, np.nan)
        return values

    def categories(self, name: str) -> tuple[NDArray[np.int64], tuple[str, ...]]:
        """Return a column's category codes `[n_rows]` and its sorted distinct values as stripped text.

        A missing value becomes an empty string.
        """
        self.require(name)
        if name in self._categories:
            return self._categories[name]
        column = _quoted(name)
        text = f"CAST({column} AS VARCHAR)"
        if self.types[name] in ("DOUBLE", "FLOAT"):  # 1.0 is 1
            if (self._scalar(f"max(abs({column}))") or 0) >= MAX_EXACT_INTEGER:
                raise DataError(
                    f"{self.path}, column {name}: numbers above {MAX_EXACT_INTEGER} lose precision: save them as text"
                )
            whole = f"CAST(TRY_CAST({column} AS BIGINT) AS VARCHAR)"
            text = f"CASE WHEN TRY_CAST({column} AS BIGINT) = {column} THEN {whole} ELSE {text} END"
        text = f"coalesce(trim({text}, ' \t\r\n'), '')"
        self.connection.execute("DROP TYPE IF EXISTS kind")
        self.connection.execute(
            f"CREATE TYPE kind AS ENUM (SELECT DISTINCT {text} AS t FROM flows ORDER BY t)"
        )
        (names,) = self.connection.execute("SELECT enum_range(NULL::kind)").fetchone()
        codes = self._column(f"enum_code(CAST({text} AS kind))").astype(np.int64)
        self._categories[name] = codes, tuple(names)
        return self._categories[name]

    def times(self, name: str) -> tuple[NDArray[Any], bool]:
        """Return a column to sort rows by `[n_rows]`, and whether it is milliseconds since 1970.

        Numbers are unchanged. Dates without a time zone are UTC. Missing values are NaN.

        Raises:
            DataError: most cells are neither numbers nor dates, or the dates are ambiguous.
        """
        self.require(name)
        if self.is_numeric(name):
            return self.numbers(name), False
        column = _quoted(name)
        is_time = self.types[name].startswith("TIMESTAMP")
        moment = (  # `epoch_ms` takes no nanoseconds
            f"CAST({column} AS {self.types[name].removesuffix('_NS')})"
            if is_time
            else f"TRY_CAST({self._year_first(name)} AS TIMESTAMP)"
        )
        found = np.ma.filled(self._column(f"CAST(epoch_ms({moment}) AS DOUBLE)"), np.nan)
        if 2 * np.isnan(found).sum() > self.n_rows:
            example = self._scalar(f"any_value(CAST({column} AS VARCHAR))")
            raise DataError(
                f"{self.path}, column {name}: {example!r} is not a date (ISO 8601) or number"
            )
        return found, True

    def _year_first(self, name: str) -> str:
        """Return SQL for the dates of a column as text in the order year, month, day.

        DuckDB would take any first number for the year.
        """
        text = f"CAST({_quoted(name)} AS VARCHAR)"
        example = self._scalar(f"first({text}) FILTER (regexp_matches({text}, '{SHORT_DATE}'))")
        if example is None:
            return text
        parts = [f"TRY_CAST(regexp_extract({text}, '{SHORT_DATE}', {k}) AS INT)" for k in (1, 2, 3)]
        is_day_first, is_month_first = (self._scalar(f"max({part}) > 12") for part in parts[:2])
        if is_day_first == is_month_first or self._scalar(f"min({parts[2]}) < 1000"):
            raise DataError(
                f"{self.path}, column {name}: the order of year, month and day in {example!r} is "
                "ambiguous. Save the dates as YYYY-MM-DD (ISO 8601)"
            )
        order = "day/month/year" if is_day_first else "month/day/year"
        self.notes.append(f"dates in {name} are read as {order}")
        iso = r"\3-\2-\1" if is_day_first else r"\3-\1-\2"
        return f"regexp_replace({text}, '{SHORT_DATE}', '{iso}')"

    def require(self, name: str) -> None:
        """Raise a DataError with the nearest match if there is no such column."""
        if name not in self.types:
            known = ", ".join(self.names[:12]) + (", ..." if len(self.names) > 12 else "")
            hint = did_you_mean(similar_names(name, self.names), "; ")
            raise DataError(f"{self.path} has no column {name}; its columns: {known}{hint}")

    def _number(self, name: str) -> str:
        """Return SQL that casts a column to numbers, allowing thousands separators in text."""
        column = _quoted(name)
        if self.types[name] != "VARCHAR":
            return column if self.types[name] == "DOUBLE" else f"TRY_CAST({column} AS DOUBLE)"
        text, group = f"trim({column})", thousands_separator(self.decimal)
        grouped = f"^{grouped_number(self.decimal)}$"
        plain = (
            f"CASE WHEN regexp_matches({text}, '{grouped}') "
            f"THEN regexp_replace({text}, '{group}', '', 'g') ELSE {text} END"
        )
        return f"TRY_CAST(replace({plain}, '{self.decimal}', '.') AS DOUBLE)"

    def _column(self, expression: str) -> Any:
        found = self.connection.execute(f"SELECT {expression} AS c FROM flows").fetchnumpy()
        return found["c"]

    def _scalar(self, expression: str) -> Any:
        return self.connection.execute(f"SELECT {expression} FROM flows").fetchone()[0]


@dataclass(frozen=True)
class _TextRules:
    """The arguments of `open_table` that concern delimited text, and a folder for copies."""

    known: Mapping[int, Sequence[str]]
    is_lenient: Callable[[Sequence[str]], bool]
    folder: Path


@contextmanager
def open_table(
    path: Path,
    known: Mapping[int, Sequence[str]],
    max_mb: int | None = None,
    is_lenient: Callable[[Sequence[str]], bool] = lambda _: False,
) -> Iterator[Table]:
    """Open a file, or all files in a folder, as one table.

    Args:
        path: The file or folder. The format is detected from the content.
        known: Column names for headerless text, by column count.
        max_mb: Maximum megabytes of text to use. Larger tables are subsampled evenly.
        is_lenient: Says for the column names of a text file whether bytes that are not UTF-8 are
            replaced. DuckDB cannot do that, so it then reads a temporary copy.

    Raises:
        DataError: there is no table, or it cannot be read.
    """
    import duckdb

    try:
        paths = files_of(path)
        found = {each: head for each in paths if (head := _head(each))}
    except (OSError, EOFError) as error:
        raise DataError(f"data file {path} cannot be read: {_reason(error)}") from error
    if not found:
        raise DataError(f"{path} is empty" if path.is_file() else f"{path} has no files")
    no_extensions = {"autoinstall_known_extensions": False, "autoload_known_extensions": False}
    with TemporaryFolder() as folder, duckdb.connect(config={**no_extensions}) as connection:
        connection.execute("SET temp_directory = ''")
        connection.execute("SET allowed_directories = ?", [[str(folder)]])
        allowed = [name for each in paths for name in (str(each), glob.escape(str(each)))]
        connection.execute("SET allowed_paths = ?", [allowed])
        connection.execute("SET TimeZone = 'UTC'")
        connection.execute("SET enable_external_access = false")
        connection.execute("SET lock_configuration = true")
        try:
            n_bytes = sum(_text_bytes(each, head) for each, head in found.items())
            every = 1 if max_mb is None else max(1, math.ceil(n_bytes / max_mb / 1e6))
            yield _read(connection, path, found, _TextRules(known, is_lenient, folder), every)
        except duckdb.Error as error:
            raise DataError(f"{path} cannot be read as a table: {_reason(error)}") from error


def files_of(path: Path) -> list[Path]:
    """Return the file itself, or a folder's files except hidden ones and documentation."""
    if not path.is_dir():
        return [path]
    return sorted(
        p for p in path.iterdir() if p.is_file() and not re.match(NON_DATA_FILES, p.name.lower())
    )


def _read(
    connection: Any,
    path: Path,
    found: Mapping[Path, bytes],
    rules: _TextRules,
    every: int,
) -> Table:
    """Read files of one format into the table `flows`. `found` maps each to its first bytes."""
    paths, heads = list(found), list(found.values())
    kinds = set(map(_kind, heads))
    if len(kinds) > 1 or None in kinds:
        raise DataError(
            f"{path}: expected UTF-8 text, JSON lines, Parquet or npz. Unpack any compression but "
            "gzip. All files in a folder must have the same format. "
            f"Is it text in another encoding? {SAVE_AS_UTF_8}"
        )
    (kind,) = kinds
    table = Table(path, connection, {}, every=every)
    if every > 1:
        table.notes.append(f"the files are large: one row in {every} is used, see traffic.max_mb")
    names = [glob.escape(str(each)) for each in paths]
    if kind == "npz":
        if len(paths) > 1:
            raise DataError(f"{path}: give a single npz file, not a folder")
        connection.register("arrays", _read_npz(path))
        connection.execute("CREATE TABLE flows AS SELECT * FROM arrays")
        connection.unregister("arrays")
    elif kind == "parquet":
        connection.execute(
            f"CREATE TABLE flows AS {table.some('read_parquet(?, union_by_name = true, hive_partitioning = false)')}",
            [names],
        )
    elif kind == "json":
        connection.execute(
            "CREATE TABLE flows AS "
            + table.some(
                "read_json(?, format = 'newline_delimited', union_by_name = true, hive_partitioning = false, "
                "sample_size = -1)"
            ),
            [names],
        )
    else:
        for k, (file, head) in enumerate(zip(paths, heads, strict=True)):
            try:
                _read_text(table, k, file, head, rules)
            except UnicodeError:
                raise DataError(f"{file} is not UTF-8 text. {SAVE_AS_UTF_8}") from None
        parts = [f"SELECT * FROM part{k}" for k in range(len(paths))]
        if len(parts) == 1:
            connection.execute("ALTER TABLE part0 RENAME TO flows")
        else:
            connection.execute(f"CREATE TABLE flows AS {' UNION ALL BY NAME '.join(parts)}")
            for k in range(len(parts)):
                connection.execute(f"DROP TABLE part{k}")
    described = "SELECT column_name, column_type FROM (DESCRIBE flows)"
    for index, (name, type_) in enumerate(connection.execute(described).fetchall()):
        plain = name.strip()
        if name == (f"column{index}" if table.has_header else f"C{index}"):
            plain = f"Unnamed: {index}"  # as in pandas; often the row numbers
        if plain != name:
            connection.execute(f"ALTER TABLE flows RENAME {_quoted(name)} TO {_quoted(plain)}")
        table.types[plain] = type_
    (table.n_rows,) = connection.execute("SELECT count(*) FROM flows").fetchone()
    if table.n_rows == 0:
        raise DataError(f"{path} has no rows")
    return table


def _read_text(table: Table, number: int, file: Path, head: bytes, rules: _TextRules) -> None:
    """Read delimited text into the table `partNUMBER`.

    Raises:
        UnicodeError: it is not UTF-8.
        DataError: too many lines are malformed.
    """
    import duckdb

    n_before = _lines_before(head)
    first_line = head.decode("utf-8-sig", errors="replace").splitlines()[n_before : n_before + 1]
    source = file
    if rules.is_lenient(re.split(f'[{SEPARATORS}"]', "".join(first_line))):
        source = _copy_as_utf_8(file, rules.folder / "copy.csv")
        head = _head(source)
    head[: head.rfind(b"\n") + 1].decode("utf-8")  # whole lines: no split characters
    connection, path, hints = table.connection, _literal(glob.escape(str(source))), ""
    names: Sequence[str] | None = _zeek_names(head)
    is_zeek = names is not None
    if names is not None:
        hints = (
            f", delim = '\t', header = false, comment = '#', quote = '', names = {_literal(names)}"
        )
    elif n_before > 0:
        hints = f", skip = {n_before}"
        table.notes.append(f"the table begins in line {n_before + 1}")
    sniff = (
        "SELECT Delimiter, SkipRows, HasHeader, Columns "
        f"FROM sniff_csv({path}, ignore_errors = true{hints}"
    )
    is_strict = True
    try:
        found = connection.execute(f"{sniff})").fetchone()
    except duckdb.InvalidInputException:  # mixed line endings
        is_strict, sniff = False, f"{sniff}, strict_mode = false"
        found = connection.execute(f"{sniff})").fetchone()
    delimiter, skipped, has_header, columns = found
    if delimiter == ";" and _has_decimal_commas(head):
        table.decimal = ","
        table.notes.append("numbers have decimal commas")
        *_, columns = connection.execute(f"{sniff}, decimal_separator = ',')").fetchone()
    if names is None and not has_header:
        if _has_numbered_header(head, delimiter):
            raise DataError(
                f"{file}: its first line looks like a header that numbers the columns, and would be "
                "read as data. Give the columns names, such as x0 and x1, or remove the line"
            )
        names = rules.known.get(len(columns))
        table.notes.append("no header: the first row is data")
    table.has_header = has_header
    types = [column["type"] for column in columns]
    types = ["VARCHAR" if kind in TIMES else kind for kind in types]
    # Read integers as doubles, or a 0.5 after the sniffed sample would be rounded.
    types = ["DOUBLE" if kind in NUMBERS.split()[:-1] else kind for kind in types]
    options = {
        "auto_detect": False,
        "delim": delimiter,
        "quote": "" if is_zeek else '"',
        "escape": "" if is_zeek else '"',
        "skip": skipped,
        "decimal_separator": table.decimal,
        "strict_mode": is_strict,
        "header": has_header,
        "ignore_errors": True,
        "store_rejects": True,
        "hive_partitioning": False,
        "parallel": is_zeek or not _has_quotes(file),  # quoted cells can span lines
    }
    if is_zeek:
        options |= {"comment": "#", "nullstr": ["", "-", "(empty)"]}
    settings = ", ".join(f"{key} = {_literal(value)}" for key, value in options.items())
    header = head.splitlines()[skipped].decode("utf-8-sig").strip() if has_header else None
    while True:
        named = zip(names or [column["name"] for column in columns], types, strict=True)
        schema = ", ".join(f"{_literal(name)}: {_literal(kind)}" for name, kind in named)
        connection.execute(
            f"CREATE OR REPLACE TABLE part{number} AS "
            + table.some(f"read_csv({path}, {settings}, columns = {{{schema}}})")
        )
        rejected = connection.execute(
            "SELECT line, any_value(trim(csv_line, ' \r\n')), any_value(error_message), "
            "list(column_idx) FILTER (error_type = 'CAST'), bool_or(error_type = 'INVALID ENCODING') "
            "FROM reject_errors GROUP BY line ORDER BY line"
        ).fetchall()
        connection.execute("DROP TABLE reject_errors; DROP TABLE reject_scans")
        if any(bad_encoding for *_, bad_encoding in rejected):
            raise UnicodeError
        mixed_columns = {
            k - 1 for _, text, _, wrong, _ in rejected if text != header for k in wrong or ()
        }
        if not mixed_columns:
            break
        types = ["VARCHAR" if k in mixed_columns else kind for k, kind in enumerate(types)]
    if names is not None and "   " in names[-1]:
        _split_last(connection, f"part{number}", names[-1])
    rejected = [each for each in rejected if each[1]]  # ignore blank lines
    if not rejected:
        return
    (n_rows,) = connection.execute(f"SELECT count(*) FROM part{number}").fetchone()
    line, _, why, *_ = rejected[0]
    if len(rejected) > max(ALWAYS_TOLERATED_LINES, MAX_REJECTED * n_rows):
        raise DataError(
            f"{file}, row {line}: {_reason(why)}: {len(rejected):,} lines of {n_rows + len(rejected):,} "
            "are malformed. Check that this is the right file and that it is not damaged"
        )
    table.notes.append(f"malformed lines skipped: {len(rejected):,}, the first is line {line}")
    table.changes.append(table.notes[-1])


def _copy_as_utf_8(file: Path, copy: Path) -> Path:
    """Write and return a decompressed copy in which bytes that are not UTF-8 are U+FFFD."""
    try:
        with (
            io.TextIOWrapper(_opened(file), "utf-8", errors="replace", newline="") as source,
            copy.open("w", encoding="utf-8", newline="") as target,
        ):
            shutil.copyfileobj(source, target)
    except (OSError, EOFError) as error:
        raise DataError(f"{file} cannot be copied to {copy.parent}: {_reason(error)}") from error
    return copy


def _split_last(connection: Any, part: str, name: str) -> None:
    """Split the last column of IoT-23, which contains three fields separated by spaces."""
    column = _quoted(name)
    each = (
        f"trim(string_split_regex({column}, ' {{3,}}')[{k}]) AS {_quoted(own)}"
        for k, own in enumerate(re.split(" {3,}", name), 1)
    )
    connection.execute(
        f"CREATE OR REPLACE TABLE {part} AS SELECT * EXCLUDE ({column}), {', '.join(each)} FROM {part}"
    )


def _has_quotes(file: Path) -> bool:
    """Return whether a text has quotes.

    Raises:
        DataError: a quote is not closed, which would turn the rest of the file into one cell.
    """
    with _opened(file) as opened:
        n = sum(part.count(b'"') for part in iter(lambda: opened.read(2**24), b""))
    if n % 2:
        raise DataError(f"{file} has {n:,} quotes, an odd number: one is not closed. Remove it")
    return n > 0


def _head(path: Path) -> bytes:
    """Return the first bytes of a file, decompressed."""
    with _opened(path) as file:
        return file.read(HEAD_BYTES)


def _text_bytes(path: Path, head: bytes) -> int:
    """Estimate a file's size as uncompressed text."""
    with path.open("rb") as file:
        is_compressed = file.read(2) == b"\x1f\x8b"
    return path.stat().st_size * (COMPRESSION if is_compressed or _kind(head) == "parquet" else 1)


def _opened(path: Path) -> BinaryIO:
    with path.open("rb") as file:
        is_compressed = file.read(2) == b"\x1f\x8b"
    return gzip.open(path) if is_compressed else path.open("rb")  # type: ignore[return-value]


def _kind(head: bytes) -> str | None:
    r"""Detect a file's format from its first bytes. Return None if it is unsupported.

    >>> [_kind(head) for head in (b"PAR1", b"PK\x03\x04", b' {"a": 1}', b"a,b", b"\x00\x01")]
    ['parquet', 'npz', 'json', 'text', None]
    """
    for start, kind in ((b"PAR1", "parquet"), (b"PK\x03\x04", "npz")):
        if head.startswith(start):
            return kind
    if b"\0" in head:
        return None
    return "json" if head.lstrip(b"\xef\xbb\xbf \t\r\n").startswith(b"{") else "text"


def _lines_before(head: bytes) -> int:
    r"""Return the number of lines before a table: titles, dates of an export, empty rows.

    >>> _lines_before(b"Report,,\n,,\na,b,c\n1,2,3\n4,5,6\n"), _lines_before(b"a;b\n1,5;2\n3,5;4\n")
    (2, 0)
    """
    text = re.sub(r'"[^"]*"', "x", head.decode(errors="replace"))
    lines, starts = text.splitlines(), []
    for delimiter in SEPARATORS:
        ((width, n),) = Counter(line.count(delimiter) for line in lines).most_common(1) or [(0, 0)]
        rows = (k for k, line in enumerate(lines) if line.count(delimiter) == width)
        whole = (k for k in rows if is_filled(lines[k].split(delimiter)))
        if width and 2 * n > len(lines):
            starts.append(next(whole, 0))
    return min(starts, default=0)


def _has_numbered_header(head: bytes, delimiter: str) -> bool:
    r"""Return whether the first line is `0,1,...,WORD`, as pandas writes it, and no row has that word.

    >>> [_has_numbered_header(b"0,1,%s\n3,4,dos\n" % word, ",") for word in (b"label", b"dos")]
    [True, False]
    """
    first, _, rest = head.decode("utf-8-sig", errors="replace").partition("\n")
    *numbers, word = first.strip().split(delimiter)
    is_numbered = len(numbers) > 1 and numbers == list(map(str, range(len(numbers))))
    return is_numbered and word.isidentifier() and word not in rest


def _has_decimal_commas(head: bytes) -> bool:
    r"""Return whether semicolon-separated numbers use decimal commas and never decimal points.

    >>> _has_decimal_commas(b"a;b\n1,5;1.133\n"), _has_decimal_commas(b"a;b\n1,133;0.25\n")
    (True, False)
    """
    cells = re.split(r"[;\r\n]", head.decode(errors="replace"))
    commas = any(re.fullmatch(r"[+-]?(\d+|\d{1,3}(\.\d{3})+),\d+", cell) for cell in cells)
    return commas and not any(re.fullmatch(r"[+-]?\d+\.(\d{1,2}|\d{4,})", cell) for cell in cells)


def _zeek_names(head: bytes) -> list[str] | None:
    """Return the column names of a Zeek log, or None for other text."""
    lines = head.decode(errors="replace").splitlines()
    fields = next((line for line in lines if line.startswith("#fields\t")), None)
    return None if fields is None else fields.split("\t")[1:]


def _read_npz(path: Path) -> Any:
    """Read `X` as columns x0, x1, ... and `y` as column y; pickled objects are refused."""
    import pyarrow as pa

    try:
        with path.open("rb") as opened, np.load(opened, allow_pickle=False) as file:
            x, y = file["X"], file["y"]
    except KeyError as error:
        raise DataError(f"{path}: {error.args[0]}: expected the arrays X and y") from error
    except (ValueError, EOFError, zipfile.BadZipFile, AttributeError, TypeError) as error:
        raise DataError(
            f"{path} is damaged or not an npz file of plain arrays: {_reason(error)}"
        ) from error
    if x.ndim != 2 or y.shape != x.shape[:1]:
        raise DataError(
            f"{path}: X is {x.shape} and y is {y.shape}, expected [n_rows, n_features] and [n_rows]"
        )
    if x.dtype.kind not in "biuf":
        raise DataError(f"{path}: X has type {x.dtype}, expected numbers")
    try:
        columns = {f"x{d}": pa.array(x[:, d].copy()) for d in range(x.shape[1])}
        return pa.table(columns | {"y": pa.array(y)})
    except pa.ArrowException as error:
        raise DataError(
            f"{path}: X has type {x.dtype} and y has type {y.dtype}. Save X as plain numbers, and y as numbers or text"
        ) from error


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def _literal(value: Any) -> str:
    """Format a value as an SQL literal.

    >>> _literal(["it's", True, 1])
    "['it''s', true, 1]"
    """
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    if isinstance(value, (list, tuple)):
        return f"[{', '.join(map(_literal, value))}]"
    return str(value).lower()


def _reason(error: object) -> str:
    """Return a library's error message as one short, printable line."""
    text = " ".join(str(getattr(error, "strerror", None) or error).split())
    return "".join(character if character.isprintable() else "?" for character in text[:300])
