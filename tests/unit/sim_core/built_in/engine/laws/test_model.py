"""The model reproduces laws of theory in small parts of some studies; see also `tests/nightly/sim_core/built_in/engine/test_laws.py`.

Intervals have 99.9 % confidence, and the seed is fixed. Intervals that are too wide fail as well.
"""

from __future__ import annotations

import pytest

from tests.support.network.laws import LAWS, rows_of


@pytest.mark.parametrize(
    ("name", "point", "replicates", "widest"),
    [
        ("condorcet", 13, 8, 0.2),
        ("reed_frost", 1, 15, 0.1),
        ("cusum", 3, 6, 0.1),
        ("auroc", 4, 6, 0.005),
        ("precision", 0, 4, 0.005),
    ],
)
def test_model_reproduces_the_law(name: str, point: int, replicates: int, widest: float) -> None:
    (row,) = rows_of(LAWS[name], [list(LAWS[name].points())[point]], replicates)
    assert row.agrees, row
    assert row.high - row.low <= 2 * widest * row.exact, row
