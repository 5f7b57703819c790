"""Units, lines without a colon, tables without a header, and objects that answer anything."""

import io
import pickle  # noqa: TID251 - checkpoints hold a report

import numpy as np
import pandas as pd
import pytest

from quorumlab.sim_core.model_process.protocol import Unusable
from quorumlab.sim_core.model_process.reading.report import Report
from quorumlab.sim_core.model_process.reading.returned import metrics_of, unpacked
from quorumlab.sim_core.model_process.reading.text import (
    ResultFile,
    parse_file,
    parse_printed,
)
from quorumlab.sim_core.model_process.reading.units import factors

DAYS, ILL = [1, 2, 3], [0.5, 30, 7]
BY_POSITION, BY_NAME = {"result.0": DAYS, "result.1": ILL}, {"day": DAYS, "ill": ILL}


def response(value, report=None):
    report = report or Report()
    return report.done(report.flatten(value, has_series=True))


@pytest.mark.parametrize(
    ("printed", "number", "unit"),
    [
        ("x: 500 ms", 500, "ms"),
        ("x=1.5GB, y=2", 1.5, "GB"),
        ("x: 2.0s", 2, "s"),
        ("x: 45 %", 45, "%"),
        ("x: $5 in total", 5, "$"),
        ("x: 3 km per hour (mean)", 3, "km/hour"),
        ("x: 3 [min]", 3, "min"),
        ("x 2.5 min", 2.5, "min"),
        ("x: 5 (ok)", 5, None),
        ("x: 5 are left", 5, None),
        ("x: 5.", 5, None),
    ],
)
def test_printed_value_keeps_its_number_and_reports_its_unit(printed, number, unit):
    done = response(parse_printed(printed, Report()))
    assert (done["metrics"]["x"], done["units"].get("x")) == (number, unit)


@pytest.mark.parametrize(
    ("unit", "target", "factor"),
    [
        ("Hours", "min", 60),
        ("m", "s", 60),
        ("km", "m", 1000),
        ("MiB", "B", 2**20),
        ("B", "M", 1000),
        ("m/s", "km/h", 3.6),
        ("MB/s", "Mbps", 8),
        ("patients/h", "patient/day", 24),
        *((many, one, 1) for one, many in [("box", "boxes"), ("city", "cities"), ("bus", "buses")]),
        *((many, one, 1) for one, many in [("life", "lives"), ("case", "cases"), ("man", "men")]),
        ("people", "person", 1),
        ("it/s", "s/it", None),
        ("°C", "°F", None),
        ("boxes", "crates", None),
    ],
)
def test_units_of_one_family_convert(unit, target, factor):
    found = factors([unit], target)
    assert (found and float(found[unit])) == factor


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        (["900 ms", "0", "2 s"], [0.9, 0, 2]),
        (["900", "1.5 k"], [0.9, 1.5]),
        (["5", "6 min"], [5, 6]),
        (["5 (ok)", "6 (slow)"], [5, 6]),
        (["1 person", "6 people"], [1, 6]),
        (["5 kg", "6 km"], None),
        (["5", "6 ms", "7 s"], None),
    ],
)
def test_printed_series_has_its_last_unit(values, expected):
    text = "\n".join(f"x: {value}" for value in values)
    assert parse_printed(text, Report()).get("x") == expected


def test_returned_texts_that_are_numbers_are_read():
    done = response({"a": "0.15", "b": ["500 ms", "2 s"], "street": "2 Main Street", "n": "1,234"})
    assert (done["metrics"], done["series"]) == ({"a": 0.15, "b": 2}, {"b": [0.5, 2]})
    assert done["units"] == {"b": "s"}


def test_steps_keep_the_unit_of_the_first_across_a_checkpoint():
    report = Report()
    assert report.flatten({"x": "500 ms"}) == {"x": 500}
    report = pickle.loads(pickle.dumps(report))
    assert report.flatten({"x": "2 s"}) == {"x": 2000}
    with pytest.raises(Unusable, match="x is in kg in one step, and in ms"):
        report.flatten({"x": "2 kg"})


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("patients treated 93 \nsent away 4\nDone in 3 s\n", {"patients treated": 93, "sent away": 4}),
        ("day 1 ill 3\nday 2 ill 4", {"day": [1, 2], "ill": [3, 4]}),
        ("mean 3 min 1 max 5", {"mean": 3, "min": 1, "max": 5}),
        ("starting run 1\nwait: 2.5\nfinished run 1", {"wait": 2.5}),
        ("[1] 2.5", {"result": 2.5}),
        ('[1] "wait: 2.5"\n[1] "busy:" "0.5"', {"wait": 2.5, "busy": 0.5}),
        ('[1] "wait 2.5"\r\n[1] "busy 0.5"\r\n', {"wait": 2.5, "busy": 0.5}),
        ("$wait\n[1] 2.5\n\n$busy\n[1] 0.5\n\n", {"wait": 2.5, "busy": 0.5, "result": 0.5}),
        ("wait busy \n 2.5  0.5 \n", {"wait": [2.5], "busy": [0.5]}),
        (" [1] 1.5 2.5\n [3]  NA 4.0\n", {"result": [1.5, 2.5, None, 4]}),
        ("  day  ill\n1   1  0.5\n2   2 30.0\n3   3  7.0\n", BY_NAME),
    ],
)  # fmt: skip
def test_lines_without_a_colon_and_prints_of_r_are_read(text, expected):
    assert parse_printed(text, Report()) == expected


@pytest.mark.parametrize("suffix", [".txt", ".csv"])
@pytest.mark.parametrize("delimiter", [" ", "\t", ",", ", ", ";"])
@pytest.mark.parametrize("has_header", [False, True])
def test_what_numpy_saves_is_read(suffix, delimiter, has_header):
    file, header = io.BytesIO(), delimiter.join(BY_NAME) * has_header
    np.savetxt(file, np.transpose([DAYS, ILL]), delimiter=delimiter, header=header)
    assert parse_file(file.getvalue(), suffix, Report()) == (BY_NAME if header else BY_POSITION)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("1 \t 0.5\t \n2 \t 30\t \n3 \t 7\t \n", BY_POSITION),
        ("1,0.5\n2,30\n3,7\n", BY_POSITION),
        ("1;0,5\n2;30\n3;7\n", BY_POSITION),
        ("Ill by day in town\n\nday   ill\n---   ---\n1 0.5\n2 30\n3 7", BY_NAME),
        ('"day" "ill"\n"1" 1 0.5\n"2" 2 30\n"3" 3 7\n', BY_NAME),
        (pd.DataFrame(BY_NAME).to_string(), BY_NAME),
        ("ward wait busy\nnorth 1 2\nsouth 3 4", {"ward": ["north", "south"], "wait": [1, 3], "busy": [2, 4]}),
        ("0.5\n30\n7\n", {"result": ILL}),
        ("Result\n7\n", {"result": 7}),
        ("Simulation results\nwait 2.5\n", {"wait": 2.5}),
        ("1 2\n3 4\n5 6 7", {}),
    ],
)  # fmt: skip
def test_table_in_a_text_file_is_read(text, expected):
    assert parse_file(text.encode(), ".dat", Report()) == expected


def test_names_are_for_the_columns_of_a_table_without_a_header(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    right, wrong = ResultFile("out.txt", ["day", "ill"]), ResultFile("out.txt", ["ill"])
    np.savetxt("out.txt", np.transpose([DAYS, ILL]))
    right.metrics(report := Report())
    assert report.series == BY_NAME
    with pytest.raises(Unusable, match=r"2 columns, but collect\.names has 1"):
        wrong.metrics(Report())
    assert parse_file(b"1\n2\n", ".txt", Report(), ["ill"]) == {"ill": [1, 2]}


class Raises:
    __slots__ = ()

    def __getattr__(self, name):
        raise KeyError(name)


class Answers:
    def __getattr__(self, name):
        return self

    def __call__(self, *_):
        return self


class Gamma:
    def __init__(self):
        self.shape = 2.0


@pytest.mark.parametrize("kind", [Raises, Answers, Gamma])
def test_objects_that_answer_oddly_do_not_break_reading(kind):
    class Model(kind):
        def __init__(self):
            self.part, self.parts, self.total = kind(), [kind()], 15

    assert metrics_of(Model(), None, (), (), Report()) == {"total": 15}
    assert metrics_of({"part": kind(), "total": 15}, None, (), (), Report()) == {"total": 15}
    assert list(unpacked(kind(), ["only"], ())) == ["only"]


def test_a_returned_text_does_not_hide_the_attributes_of_a_model():
    assert metrics_of("3", Gamma(), (), (), Report()) == {"shape": 2, "result": 3}


def test_patterns_find_numbers_in_any_text():
    text = '[1] "21 high SD populations have crashed"\r\ncost of 1,200.5 in A\r\ncost of 7 in B\r\n'
    patterns = {"crashed": r"(\d+) high", "cost": r"of (\S+) in \w$", "absent": r"never (\d)"}
    assert parse_printed(text, Report(), patterns) == {
        "crashed": 21,
        "cost": [1200.5, 7],
        "absent": None,
    }
    assert parse_file(b"| wait | 2.5 |", ".md", Report(), (), {"wait": r"wait \| (\S+)"}) == {
        "wait": 2.5
    }
    with pytest.raises(Unusable, match="nothing matches"):
        parse_printed(text, Report(), {"absent": r"never (\d)"})


def test_warnings_progress_bars_and_words_are_no_metrics():
    report = Report()
    text = (
        "/a/sim.py:105: FutureWarning: append is deprecated\n  n = 3\n"
        "Runs: 100%|##########| 300/300 [00:01<00:00, 250.00it/s]\n"
        "gcc -std=c11 sim.c\nstatus: ok\nwait: 2.5\nended: 12:30\n"
    )
    assert parse_printed(text, report) == {"wait": 2.5}
    assert report.dropped == {"ended"}


def test_table_after_named_values_is_read_too():
    text = "# size: 64\n# T\tM\n1.5\t0.9\n3.0\t0.1\n"
    assert parse_printed(text, Report()) == {"# size": 64, "T": [1.5, 3], "M": [0.9, 0.1]}


def test_json_list_of_lists_takes_names():
    found = parse_file(b"[[1, 2], [3]]", ".json", Report(), ["ill", "dead"])
    assert found == {"ill": [1, 2], "dead": [3]}
