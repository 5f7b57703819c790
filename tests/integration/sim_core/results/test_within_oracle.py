"""Some of the studies that `python -m tests.support.statistics.within` tries by the dozen."""

import pytest

from tests.support.statistics.within import try_study


@pytest.mark.parametrize("seed", [4, 5])
def test_random_studies_with_lacking_rows_give_right_numbers_and_claims(seed, tmp_path):
    wrong, false, answer = try_study(seed, tmp_path)
    assert (wrong, false) == ([], []), answer
