"""Every type of result agrees with pandas at every size: see `tests/support/results_oracle`."""

import pytest

from tests.support.results_oracle.cases import KINDS, drawn_case
from tests.support.results_oracle.comparison import differences


@pytest.mark.nightly_except("records", "masked grid")
@pytest.mark.parametrize("name", KINDS)
def test_result_has_the_values_that_pandas_gives(name, tmp_path):
    assert differences(drawn_case(11, name), tmp_path) == []
