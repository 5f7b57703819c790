"""More seeds of tests/integration/flows/test_names_are_text.py."""

import pytest

from tests.support.own_models.arbitrary_model import check_every_output


@pytest.mark.parametrize("seed", range(3, 13))
def test_names_and_numbers_reach_every_output(seed, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    check_every_output(seed, tmp_path)
