"""The vectorised model equals the plain one on thousands of random networks, others every night."""

from __future__ import annotations

from collections import Counter

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.network.reference.comparison import compare
from tests.support.network.reference.coverage import REQUIRED
from tests.support.network.reference.settings import (
    Groups,
    configurations,
    mostly,
    outbreaks,
    slow_links,
)


@pytest.mark.timeout(7_200)
def test_models_agree_and_everything_occurs(tmp_path_factory: pytest.TempPathFactory):
    seen = Counter()

    @settings(max_examples=3_000, derandomize=False)
    @given(groups=configurations() | mostly(outbreaks(), slow_links()), seed=st.integers(0, 2**32))
    def agree(groups: Groups, seed: int) -> None:
        seen.update(compare(groups, seed, tmp_path_factory.getbasetemp()))

    agree()
    print("rarest:", sorted((seen[event], event) for event in REQUIRED)[:5])
    assert REQUIRED - seen.keys() == set()
