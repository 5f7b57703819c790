"""Designs: the rows of values that factors give."""

from __future__ import annotations

from typing import Any

import pytest
from pydantic import TypeAdapter, ValidationError

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.points.designs import Design, make_design
from quorumlab.sim_core.settings.design import DesignConfig

UNIT = {"low": 0, "high": 1}


def made(kind: str, factors: Any, *, seed: int = 1, **settings: Any) -> Design:
    values = {"kind": kind, "factors": factors, **settings}
    return make_design(TypeAdapter(DesignConfig).validate_python(values), seed)


@pytest.mark.parametrize("kind", ["random", "latin_hypercube", "sobol", "morris", "saltelli"])
def test_rows_follow_from_the_seed(kind: str):
    factors = {"a": UNIT, "b": {"low": 0.001, "high": 1, "log": True}, "c": ["x", "y"]}
    once = made(kind, factors, samples=8)
    assert once.rows == made(kind, factors, samples=8).rows
    assert once.rows != made(kind, factors, samples=8, seed=2).rows
    values = [row[1] for row in once.rows]
    assert min(values) >= 0.001
    assert max(values) <= 1
    assert {row[2] for row in once.rows} == {"x", "y"}


@pytest.mark.parametrize("kind", ["random", "sobol", "morris", "saltelli"])
def test_more_samples_keep_the_first_rows(kind: str):
    few, many = (made(kind, {"a": UNIT, "b": UNIT}, samples=n) for n in (6, 12))
    assert many.rows[: len(few.rows)] == few.rows
    assert len(many.rows) > len(few.rows)


def test_latin_hypercube_has_one_value_in_each_stratum():
    rows = made("latin_hypercube", {"a": UNIT, "b": UNIT}, samples=10).rows
    for column in zip(*rows, strict=True):
        assert sorted(int(value * 10) for value in column) == list(range(10))


@pytest.mark.parametrize(
    ("kind", "factors", "message"),
    [
        ("random", None, "needs factors"),
        ("random", {"a": 3}, "a range .*, a list"),
        ("random", {"a": [1, 1]}, "twice"),
        ("sobol", {"a": {"low": 2, "high": 1}}, "low=2"),
        ("sobol", {"a": {"low": 0, "high": 1, "log": True}}, "above 0"),
        ("sobol", {"a": {"low": 0, "hihg": 1}}, "hihg"),
    ],
)
def test_wrong_factors_are_an_error(kind: str, factors: Any, message: str):
    with pytest.raises(ValidationError, match=message):
        made(kind, factors)


@pytest.mark.parametrize(("kind", "n_rows"), [("random", 8), ("morris", 24), ("saltelli", 32)])
def test_limit_counts_the_rows_that_a_design_has(kind, n_rows, monkeypatch):
    monkeypatch.setattr("quorumlab.sim_core.runs.points.designs.MAX_ROWS", n_rows)
    assert len(made(kind, {"a": UNIT, "b": UNIT}, samples=8).unit) == n_rows
    monkeypatch.setattr("quorumlab.sim_core.runs.points.designs.MAX_ROWS", n_rows - 1)
    with pytest.raises(ConfigurationError, match=f"up to {n_rows} points"):
        made(kind, {"a": UNIT, "b": UNIT}, samples=8)
