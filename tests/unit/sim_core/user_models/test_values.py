"""Values on their way into a user's model, and out of it."""

import dataclasses
import datetime as dt
import enum
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from quorumlab.sim_core.model_process.calling.arguments import EMPTY, converted
from quorumlab.sim_core.model_process.protocol import Unusable
from quorumlab.sim_core.model_process.reading.report import Report
from quorumlab.sim_core.model_process.reading.text import parse_file, parse_printed

Result = dataclasses.make_dataclass("Result", ["wait", "busy"])
Rule = enum.Enum("Rule", {"FIRST": "fifo", "LAST": "lifo"})
BOTH = {"wait": 2, "busy": 0.5}


@pytest.mark.parametrize(
    ("value", "default", "annotation", "expected"),
    [
        ("LAST", Rule.FIRST, EMPTY, Rule.LAST),
        (["lifo"], None, list[Rule] | None, [Rule.LAST]),
        ([[1, 2]], EMPTY, set[tuple[int, int]], {(1, 2)}),
        ({"LAST": 3}, {Rule.LAST: 1}, EMPTY, {Rule.LAST: 3}),
        ("a.csv", None, Path | None, Path("a.csv")),
        ("2020-03-01", dt.date.min, EMPTY, dt.date(2020, 3, 1)),
        ({"wait": 3}, Result(2, 0.5), EMPTY, Result(3, 0.5)),
        ([1, 2], np.zeros(2), EMPTY, np.array([1.0, 2.0])),
        (0.5, 1, int, 0.5),
    ],
)
def test_value_takes_the_type_that_the_model_expects(value, default, annotation, expected):
    assert repr(converted(value, default, annotation)) == repr(expected)


def test_counts_by_category_keep_their_names():
    assert Report().flatten(pd.Series([1, 1, 5]).value_counts()) == {"1": 2, "5": 1}


def test_quantiles_and_pairs_keep_their_names():
    assert Report().flatten(pd.Series([0, 4]).quantile([0.5, 0.75])) == {"0.5": 2, "0.75": 3}
    pairs = {("a", 1): 2, "b": {("c", 3): 4}}
    assert Report().flatten(pairs, has_series=True) == {"('a', 1)": 2, "b.c.3": 4}


def test_series_of_pandas_keeps_its_index():
    (report := Report()).flatten(pd.Series({0.5: 1, 7.5: 3}), has_series=True)
    assert report.series == {"result": [1, 3], "result.index": [0.5, 7.5]}


def test_default_object_is_not_rebuilt_from_attributes_that_it_has_transformed():
    class Clinic:
        def __init__(self, rate=60, beds=1):
            self.rate, self.beds = rate / 60, beds

    with pytest.raises(Unusable, match="cannot determine how the default Clinic was created"):
        converted({"beds": 2}, Clinic())


@pytest.mark.parametrize(
    "value",
    [
        Result(np.int64(2), np.float32(0.5)),
        pd.Series(BOTH),
        pd.DataFrame([BOTH]),
        pd.DataFrame([{"wait": 9, "busy": 9}, BOTH]),
        [Result(9, 9), Result(2, 0.5)],
        {"wait": np.array([1, 3, 2]), "busy": 0.5, "grid": np.eye(2)},
    ],
)
def test_returned_value_becomes_metrics(value):
    assert Report().flatten(value, has_series=True) == BOTH


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('load: 1\n{\n "wait": 2,\n "busy": 0.5\n}', BOTH),
        ('{"wait": 2, "busy": 0.5}\nDone.', BOTH),
        ("{'wait': 2, 'busy': np.float64(0.5)}", BOTH),
        ("wait = 2 min, busy = 5e-1", BOTH),
        ("[2020-01-01 10:00:00][main][INFO] - wait=2 busy=.5", BOTH),
        ("Results\nwait 2   busy 0.5", BOTH),
        ("Node 1 wait: 2\nNode 2 wait: 3", {"Node 1 wait": 2, "Node 2 wait": 3}),
        ("A: x=1, y=2\nB: x=3, y=4", {"A: x": 1, "A: y": 2, "B: x": 3, "B: y": 4}),
        ("cost: 1,234\nended: 12:30\nwon: 3/4\nday: 2020-01-02\nlost: 1 234", {}),
        ("took: 900 ms\ntook: 2 kg", {}),
        ("took: 900 ms\ntook: 2 s", {"took": [0.9, 2]}),
    ],
)
def test_printed_number_is_read_whole_or_not_at_all(text, expected):
    assert parse_printed(text, Report()) == expected


@pytest.mark.parametrize(
    "content",
    [
        b"wait,busy\n9,NA\n2,0.5\n\n",
        b"\xef\xbb\xbfwait;busy\r\n2;0,5\r\n",
        b"wait\tbusy\n2\t0.5",
        b'"","wait","busy"\n"1",2,0.5',
        b"# wait,busy\n2.0e+00,5.0e-01",
        b"wait,2\nbusy,0.5",
        b"day,wait,busy\n2020-01-01T00:00Z,1,1\n2020-01-02T00:00Z,2,0.5",
    ],
)
def test_tables_of_common_writers_are_read(content):
    report = Report()
    assert report.flatten(parse_file(content, ".csv", report), has_series=True) == BOTH


def test_labelled_rows_give_cells_and_their_column():
    text = b"# by my model\nmetric,value\nwait,2\nbusy,0.5"
    report = Report()
    assert report.flatten(parse_file(text, ".csv", report), has_series=True).items() >= BOTH.items()
    assert report.series == {"value": [2, 0.5]}


def test_file_with_only_a_header_is_an_empty_table():
    report = Report()
    found = report.flatten(parse_file(b"a,b\n", ".csv", report), has_series=True, has_data=True)
    assert (found, report.empty) == ({}, {""})
    assert report.returned_tables["result"].columns == {"a": [], "b": []}


@pytest.mark.parametrize("content", [b"", b"1,2\n3", b"a,a\n1,2", b"a,b\n1,2\n3"])
def test_incomplete_table_is_refused(content):
    with pytest.raises(ValueError, match="rows"):
        parse_file(content, ".csv", Report())


def test_long_list_of_wide_records_is_kept():
    row = {f"town {n}": n for n in range(250)}
    report = Report()
    assert report.flatten([row] * 4_001, has_series=True) == row
    assert report.series["town 7"] == [7] * 4_001
