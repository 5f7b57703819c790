"""A table of runs is the same in every layout, and no other content breaks the reader."""

from __future__ import annotations

import gzip
import io
import json
from pathlib import Path

import pandas as pd
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.tables.formats import read_cells
from quorumlab.sim_core.tables.numbers import numbers_of
from quorumlab.tasks.read_table import read_table

METHODS = st.sampled_from(["a", "new one", "größer", "a,b", "c;d", 'say "x"', "v1.2"])
SCORES = st.integers(-(10**9), 10**9).map(lambda n: n / 10**5 + 1 / 64)
FRAMES = st.lists(st.tuples(METHODS, st.integers(0, 99), SCORES), min_size=2, max_size=8).map(
    lambda rows: pd.DataFrame(rows, columns=["method", "seed", "score"])
)
DIALECTS = st.sampled_from(
    [(",", "."), (";", ","), (";", "."), ("\t", "."), ("\t", ","), ("|", ".")]
)
KEYS = st.sampled_from(["a", "0", "data", "columns", "command", "times", "exit_codes"])
DOCUMENTS = st.recursive(
    st.none() | st.booleans() | st.integers(0, 9) | KEYS,
    lambda parts: st.lists(parts, max_size=3) | st.dictionaries(KEYS, parts, max_size=3),
    max_leaves=8,
)
TIMINGS = st.lists(st.fixed_dictionaries({"command": DOCUMENTS, "times": DOCUMENTS}), max_size=2)
PIECES = [b"a", b"1", b",", b";", b"\n", b"\r", b'"', b" ", b"# ", b"---", b"total", b"\xff", b"\0"]
STARTS = [b"", b"a,b\n", b"sep=", b"PAR1", b"PK\x03\x04", b"\x1f\x8b", b"\xff\xfe"]
NOISE = st.builds(
    lambda start, pieces: start + b"".join(pieces),
    st.sampled_from(STARTS),
    st.lists(st.sampled_from(PIECES)),
)


def expect_table(content: bytes, frame: pd.DataFrame) -> None:
    cells = read_cells(content)
    assert cells.names == list(frame)
    assert cells.frame["method"].tolist() == frame["method"].tolist()
    for name in ("seed", "score"):
        numbers = numbers_of(cells.frame[name], cells.decimal)
        assert numbers.tolist() == pytest.approx(frame[name].tolist())


@given(
    FRAMES,
    DIALECTS,
    st.sampled_from(["", "Results\n\n", "# made on Monday\n"]),
    st.sampled_from(["\n", "\r\n", "\r"]),
    st.sampled_from(["utf-8", "utf-8-sig"]),
    st.booleans(),
)
def test_text_is_read_in_any_dialect(
    frame: pd.DataFrame,
    dialect: tuple[str, str],
    title: str,
    newline: str,
    encoding: str,
    is_packed: bool,
) -> None:
    text = title + frame.to_csv(index=False, sep=dialect[0], decimal=dialect[1])
    content = text.replace("\n", newline).encode(encoding)
    expect_table(gzip.compress(content) if is_packed else content, frame)


@given(FRAMES, st.sampled_from(["records", "columns", "split", "lines"]))
def test_json_is_read_in_any_orientation(frame: pd.DataFrame, orient: str) -> None:
    options = {"orient": "records", "lines": True} if orient == "lines" else {"orient": orient}
    expect_table(frame.to_json(**options).encode(), frame)


@given(st.lists(st.sampled_from(["a", "b", "c"]), min_size=2, max_size=8))
def test_repeated_headings_are_named_as_pandas_names_them(names: list[str]) -> None:
    text = f"{','.join(names)}\n{','.join('1' * len(names))}\n"
    assert read_cells(text.encode()).names == list(pd.read_csv(io.StringIO(text)))


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("table") / "results.csv"


@settings(max_examples=3 * settings().max_examples)
@given(NOISE | (DOCUMENTS | TIMINGS).map(lambda document: json.dumps(document).encode()))
def test_any_content_is_a_table_of_text_or_is_refused(file: Path, content: bytes) -> None:
    file.write_bytes(content)
    try:
        frame = read_table(str(file), (), file.parent).frame
    except DataError as error:
        said = str(error)
    else:
        assert frame.columns.is_unique
        assert {type(cell) for cell in frame.to_numpy().flat} == {str}
        return
    assert said.startswith(f"{file}: ")
