"""The model reproduces every law of theory, with all points of each."""

from __future__ import annotations

import pytest

from tests.support.network.laws import LAWS, rows_of


@pytest.mark.timeout(3_600)
@pytest.mark.parametrize("name", LAWS)
def test_model_reproduces_the_law(name: str) -> None:
    assert [row for row in rows_of(LAWS[name]) if not row.agrees] == []
