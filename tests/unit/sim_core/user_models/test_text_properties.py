"""What Python's own functions print or write is read back, and no other text breaks the reader."""

from __future__ import annotations

import csv
import io
import json
from pathlib import Path
from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from quorumlab.sim_core.model_process.protocol import Unusable
from quorumlab.sim_core.model_process.reading.report import Report
from quorumlab.sim_core.model_process.reading.text import (
    ResultFile,
    parse_file,
    parse_printed,
)

NAMES = st.sampled_from(["wait", "mean wait", "f1", "p95_ms", "größe", "e", "info", "a.b"])
NUMBERS = st.floats(allow_nan=False, allow_infinity=False) | st.integers(-(10**9), 10**9)
METRICS = st.dictionaries(NAMES, NUMBERS, min_size=1)
NESTED = st.dictionaries(st.text(), NUMBERS | METRICS | st.lists(METRICS, max_size=2), min_size=1)
PIECES = ["{", "}", '"', "'", "[", "]", ":", "=", ",", " ", "\n", "\r", "a", "1", ".", "-", "inf"]
NOISE = st.lists(st.sampled_from([*PIECES, '{"a":', "{'a':", "%", "#", "\x1b[0m"])).map("".join)


@given(NOISE, NESTED, st.sampled_from([None, 0, 2]))
def test_json_at_the_end_is_the_result(noise: str, metrics: Any, indent: int | None) -> None:
    assert (
        parse_printed(f"{noise}\ndone\n{json.dumps(metrics, indent=indent)}", Report()) == metrics
    )


@given(METRICS, st.sampled_from([": ", "=", " = "]), st.sampled_from(["\n", "\r\n", ", ", "\t"]))
def test_names_with_numbers_are_read(metrics: Any, sign: str, between: str) -> None:
    text = between.join(f"{name}{sign}{value}" for name, value in metrics.items())
    assert parse_printed(text, Report()) == metrics


@given(METRICS)
def test_printed_dictionary_is_read(metrics: Any) -> None:
    assert parse_printed(f"Starting\n{metrics}\n", Report()) == metrics


@given(st.lists(NESTED, max_size=3))
@example([{"a\u2028b": 1}])
def test_json_lines_are_read(rows: Any) -> None:
    text = "\n".join(json.dumps(row, ensure_ascii=False) for row in rows)
    assert parse_file(text.encode(), ".jsonl", Report()) == rows


@given(METRICS, st.sampled_from(",;\t"), st.sampled_from(["utf-8", "utf-8-sig", "latin-1"]))
def test_csv_file_is_read(metrics: Any, delimiter: str, encoding: str) -> None:
    text = io.StringIO()
    csv.writer(text, delimiter=delimiter).writerows([metrics, metrics.values(), metrics.values()])
    found = parse_file(text.getvalue().encode(encoding), ".csv", Report())
    assert found == {name: [value, value] for name, value in metrics.items()}


@settings(max_examples=2 * settings().max_examples)
@given(NOISE)
@example('{"a":' * 5_000)
@example("{'a':" + "-" * 20_000 + "1}")
@example("a: \u0131nf")
def test_any_printed_text_gives_names_and_values(text: str) -> None:
    assert isinstance(parse_printed(text, Report()), dict)


def test_deeply_nested_file_is_refused_by_its_key(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    file = ResultFile("out.json")
    Path("out.json").write_text("[" * 100_000 + "]" * 100_000)
    with pytest.raises(Unusable, match=r"collect\.file=out\.json is nested too deeply"):
        file.metrics(Report())
