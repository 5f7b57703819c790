"""Arrays and other collections get a form in which a run can store them."""

import copy
import io
from collections import Counter

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from scipy import sparse

from quorumlab.sim_core.model_process.protocol import Unusable
from quorumlab.sim_core.model_process.reading.arrays import array_of
from quorumlab.sim_core.model_process.reading.kept_data import keep_data
from quorumlab.sim_core.model_process.reading.report import Report
from quorumlab.sim_core.model_process.reading.returned import metrics_of
from quorumlab.sim_core.runs.records.arrow import table_of

CUBE = np.arange(24).reshape(2, 3, 4)
SAME = [
    CUBE.astype(np.uint8),
    CUBE.astype(">f4"),
    CUBE.T,
    CUBE[:, ::2, ::-1],
    CUBE > 7,
    CUBE * 1j,
    CUBE.astype("datetime64[D]"),
    np.zeros((0, 3)),
    np.zeros((2, 2), [("age", "i2"), ("größe", "f8")]),
    np.array([["S", "I"], ["R", "tötet"]]),
]
HIDDEN = [[False, True]]
CONVERTED = [
    (np.ma.masked_equal([[1, 2], [3, 4]], 2), [[1, np.nan], [3, 4]]),
    (np.ma.array([["S", "I"]], mask=HIDDEN), [["S", ""]]),
    (np.ma.array([[1, 2]], "m8[s]", mask=HIDDEN), np.array([[1, "NaT"]], "m8[s]")),
]


class Labelled:
    """An array that has `to_dict` and `items` too, as that of xarray does."""

    shape = CUBE.shape

    def __array__(self, dtype=None, copy=None):
        return CUBE

    def __getitem__(self, place):
        return CUBE[place]

    def to_dict(self):
        return {"data": CUBE.tolist()}


class InMetres(Labelled):
    units = "m"


@pytest.mark.parametrize(("value", "expected"), [*zip(SAME, SAME, strict=True), *CONVERTED])
def test_numpy_reads_the_array_back(value, expected, tmp_path):
    with (tmp_path / "a.npy").open("wb") as file:
        array_of(value).write(file)
    found = np.load(io.BytesIO((tmp_path / "a.npy").read_bytes()), allow_pickle=False)
    np.testing.assert_array_equal(found, np.array(expected), strict=True)


def tried(value, keep=None):
    """Return the last response of a trial in which a function has returned a value."""
    report = Report()
    metrics = metrics_of({"n": 1, **value}, None, [], [], report)
    request = {"task": "short_run", "collect": {"attributes": [], "keep": keep}}
    data = keep_data(report, metrics, request)
    return report.done(metrics) | data


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ({3: 0.5}, {"key": 3, "value": 0.5}),
        (Counter(range(300)), {"key": 299, "value": 1}),
        ({(i, -i): i for i in range(300)}, {"key": [299, -299], "value": 299}),
        (
            pd.Series(range(300), [f"town{i}" for i in range(300)]),
            {"index": "town299", "value": 299},
        ),
        (sparse.csr_array([[0, 0], [7, 0]]), {"row": 1, "column": 0, "value": 7}),
        (sparse.dok_array([[0, 0], [7, 0]]), {"row": 1, "column": 0, "value": 7}),
        (sparse.coo_array([[[0, 7]]]), {"row": 0, "column": 0, "axis_2": 1, "value": 7}),
        ([[1, 2], [3, None]], {"value": [3, None]}),
        (CUBE.astype(object), {"value": CUBE[1].tolist()}),
        ([[1], [2, 3]], {"value": [2, 3]}),
        ([[2**70, 1], [2, 3]], None),
        ({"b", "a"}, {"value": "b"}),
    ],
)
def test_other_data_become_tables(value, expected):
    done = tried({"x": value})
    last = table_of(done["records"]["x"]["columns"], 0).to_pylist()[-1]
    if expected is None:
        assert [each["code"] for each in done["warnings"]] == ["kept-as-text"]
    else:
        assert (last, done["warnings"]) == ({"replicate": 0, **expected}, [])


def test_only_objects_are_not_kept():
    done = tried({"graph": nx.path_graph(3), "cells": np.array([[object()]]), "grid": CUBE})
    assert done["data_bytes"] == {"grid": 24 * 8}
    assert [each["subjects"] for each in done["warnings"]] == [["cells", "graph"]]


def test_column_of_a_table_is_not_stored_twice_but_its_namesake_is_stored():
    trips = [{"start": (0, 1), "van": "a"}, {"start": (2, 3), "van": "b"}]
    done = tried({"trips": trips, "start": CUBE})
    assert (list(done["records"]), list(done["data_bytes"])) == (["trips"], ["start"])


def test_array_is_recognised_before_a_record_and_keeps_its_unit_or_is_not_stored():
    done = tried({"heat": Labelled(), "depth": InMetres()})
    assert (done["metrics"], done["data_bytes"]) == ({"n": 1}, {"heat": CUBE.nbytes})
    assert [each["subjects"] for each in done["warnings"]] == [["depth"]]


@pytest.mark.parametrize(
    ("value", "limit"),
    [(np.zeros(1_000_001), "1,000,000"), (dict.fromkeys(map(str, range(10_001)), 1), "10,000")],
)
def test_run_fails_beyond_a_limit(value, limit):
    with pytest.raises(Unusable, match=f"may have at most {limit}"):
        tried({"x": value})


@pytest.mark.parametrize(
    ("keep", "expected"),
    [([], []), (["fields"], ["fields.heat"]), (["grid", "n"], ["grid"])],
)
def test_what_the_user_leaves_out_gets_no_warning(keep, expected):
    done = tried({"grid": CUBE, "fields": {"heat": CUBE}}, keep)
    assert (list(done["data_bytes"]), done["warnings"]) == (expected, [])


def test_misspelt_name_loses_nothing():
    with pytest.raises(Unusable, match=r"collect\.keep: the run has no gird\. Choose among: grid"):
        tried({"grid": CUBE}, ["gird"])


def test_checkpoint_does_not_hold_the_data():
    report = Report()
    report.flatten({"open": (n for n in range(3))}, has_data=True)
    assert copy.deepcopy(report).data == {}
