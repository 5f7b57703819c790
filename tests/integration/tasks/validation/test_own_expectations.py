"""A user's expectation that fails names runs, also where Great Expectations names none."""

from types import SimpleNamespace

import pytest

from quorumlab.sim_core.config.experiment import OwnExpectation
from quorumlab.tasks.validation.user_expectations import check_results


@pytest.mark.parametrize(("type_", "failing"), [("float64", []), ("str", ["a", "b"])])
def test_column_of_another_type_fails_every_run(type_, failing):
    runs = [SimpleNamespace(run_key=key, metrics={"y": 0.5}) for key in "ab"]
    rule = OwnExpectation(
        type="expect_column_values_to_be_of_type", kwargs={"column": "y", "type_": type_}
    )
    assert [failure.run_id for failure in check_results(runs, [rule])] == failing
