"""The types of result that agree with pandas at every size: see `tests/support/results_oracle`."""

import pytest

from tests.support.results_oracle.cases import drawn_case
from tests.support.results_oracle.comparison import differences


@pytest.mark.parametrize(("name", "seed"), [("records", 11), ("masked grid", 14)])
def test_result_has_the_values_that_pandas_gives(name, seed, tmp_path):
    assert differences(drawn_case(seed, name), tmp_path) == []
