"""Replicates until intervals are narrow: the rule, and the coverage that it leaves them."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest
from pydantic import ValidationError

from quorumlab.sim_core.methods.until.stopping import counts_so_far, stops_of
from quorumlab.sim_core.results.means.intervals import interval
from quorumlab.sim_core.settings.design import UntilConfig
from tests.support.statistics.run_records import as_runs, record

F1 = UntilConfig(metrics=("f1",), half_width=0.1, maximum=9)
BATCH = 3


def rows(values: list[float | None], point: int = 0):
    """Return runs as the ledger gives them; None is a run without a result."""
    return [
        record("ab"[point], r, {}, point_index=point, state="pending")
        if v is None
        else record("ab"[point], r, {"f1": v}, point_index=point)
        for r, v in enumerate(values)
    ]


def stopping_count(values: list[float], until: UntilConfig = F1, batch: int = BATCH) -> int:
    """Return with how many replicates a point stops, of which `maximum` are given."""
    return counts_so_far(as_runs(rows(values)), 1, until, batch)[0]


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({}, "half_width or relative"),
        ({"half_width": 0}, "greater than 0"),
    ],
)
def test_rule_without_an_end_is_an_error(settings: dict[str, Any], message: str):
    with pytest.raises(ValidationError, match=message):
        UntilConfig.model_validate({"metrics": ["f1"], **settings})


def test_rule_is_checked_after_whole_steps_until_the_maximum():
    assert stopping_count([0.0, 1.0] * 5) == 9
    narrow_from_4 = [0.4, 0.6, *[0.5] * 7]
    assert stopping_count(narrow_from_4) == 6, "checked after 3 and 6, not after 4"


@pytest.mark.parametrize(("name", "n_replicates"), [("f1", 3), ("observed(f1)", 6)])
def test_point_without_a_mean_gets_no_more_replicates_and_is_not_precise(name, n_replicates):
    until = UntilConfig(metrics=(name,), half_width=0.1, maximum=9)
    values = [None, 0.45, 0.55, 0.5, 0.5, 0.5][:n_replicates]
    runs = as_runs(record("a", r, {name: value, "other": 1.0}) for r, value in enumerate(values))
    assert counts_so_far(runs, 1, until, BATCH) == [n_replicates]
    assert stops_of(runs, ["a"], until, BATCH)["a"].reached == (name != "f1")


def test_every_metric_has_to_be_narrow():
    both = F1.model_copy(update={"metrics": ("f1", "recall")})
    found = as_runs(record("a", r, {"f1": 0.5, "recall": r % 2}) for r in range(9))
    assert counts_so_far(found, 1, both, BATCH) == [9]


def test_decision_ignores_the_order_of_completion_and_later_replicates():
    found = rows([0.0, 1.0, 0.5, 0.5, 0.5])
    runs = as_runs(found)
    assert counts_so_far(runs, 1, F1, BATCH) == counts_so_far(runs[::-1], 1, F1, BATCH) == [6]
    later = [record("a", r, {"f1": 0.5}) for r in (6, 7)]
    runs = as_runs(found + later)
    assert counts_so_far(runs, 1, F1, BATCH) == [6], "replicate 5 has no result yet"


def test_interruption_does_not_change_the_number_of_replicates():
    values: list[float | None] = [0.3, 0.7, 0.5, 0.45, 0.5, 0.5, 0.5, 0.5, 0.5]
    whole = stopping_count(values)
    for done in range(len(values) + 1):
        n = 0
        known = rows(values[:done])
        while (more := counts_so_far(as_runs(known), 1, F1, BATCH)[0]) != n:
            n = more
            known = rows(values[:n])
        assert n == whole


def test_run_without_a_result_delays_its_point_only():
    found = [*rows([0.0, None, 1.0]), *rows([0.0, 1.0, 0.5], 1)]
    assert counts_so_far(as_runs(found), 2, F1, BATCH) == [3, 6]


@pytest.mark.parametrize(
    ("batch", "least", "most"), [(2, 0.86, 0.92), (5, 0.915, 0.95), (10, 0.93, 0.96)]
)
def test_coverage_after_stopping_is_as_documented(batch: int, least: float, most: float):
    """2,000 points with a known mean; half widths where stopping early hurts most (sd 1.5 to 2)."""
    until = UntilConfig(metrics=("f1",), half_width=0.6, maximum=100)
    rng = np.random.default_rng(20_26)
    covered = 0
    for _ in range(2_000):
        values = rng.normal(7.0, 1.0, size=until.maximum).tolist()
        n = stopping_count(values[:30], until, batch)  # making all 100 runs would take longest
        found = interval(values[: n if n <= 30 else stopping_count(values, until, batch)])
        covered += found.ci_low <= 7.0 <= found.ci_high
    assert least <= covered / 2_000 <= most
