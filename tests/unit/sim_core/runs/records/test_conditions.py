"""Which returned tables are no courses in time."""

from datetime import date

import pytest

from quorumlab.sim_core.model_process.reading.kept_tables import keep, tables_in
from quorumlab.sim_core.model_process.reading.report import Report
from quorumlab.sim_core.runs.records.conditions import tables_of_conditions

RULES = ["a", "b", "a", "b"]


def noted(value):
    report = Report()
    keep(report, tables_in(value))
    report.flatten(value, has_series=True)
    return tables_of_conditions(report.records, report.series)


@pytest.mark.parametrize(
    ("columns", "is_course"),
    [
        ({"rule": RULES}, False),
        ({"rule": RULES, "id": [1, 2, 3, 4]}, False),
        ({"rule": RULES, "wait_time": [3, 1, 4, 2]}, False),
        ({"rule": RULES, "day": [1, 1, 2, 2]}, False),
        ({"rule": RULES, "day": [1, 2, 3, 4]}, True),
        ({"rule": RULES, "Time (s)": [0.1, 0.5, 0.5, 2]}, True),
        ({"rule": RULES, "when": [date(2020, 1, n) for n in range(1, 5)]}, True),
        ({"rule": RULES, "month": ["Jan", "Feb", "Mar", "Apr"]}, True),
        ({"rule": ["a"] * 4}, True),
        ({}, True),
    ],
)
def test_varying_strings_without_a_clock_are_conditions(columns, is_course):
    assert (noted({**columns, "wait": [5, 6, 7, 8]}) == {}) == is_course


def test_only_the_series_of_that_table_are_noted():
    value = {"rows": {"rule": RULES, "cost": [1, 2, 3, 4]}, "queue": [1, 2], "cost": [3, 4]}
    assert noted(value) == {"rows": {"strings": ["rule"], "series": ["rows.cost"]}}
