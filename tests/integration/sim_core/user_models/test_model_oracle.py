"""Some of the models that `make oracle` tries by the thousand."""

import pytest

from tests.support.model_oracle import cases, holders
from tests.support.model_oracle.stories import try_model

pytestmark = pytest.mark.cold_models

SEEDS = (
    *range(1, 7),
    9,
    10,
    *range(12, 16),
    18,
    47,
    49,
    76,
    129,
    784,
    1075,
    2794,
    2916,
    3224,
    3846,
    12800,
    5200149,
)
"""The later ones have kinds of models that the first ones lack, or a start-up module with `running`."""
LEAVES_GZIP_OPEN = 47
"""This model closes the file only when it exits; see `parts.py`."""


@pytest.mark.nightly_except("1", "2", "3", "4", "47")
@pytest.mark.parametrize("seed", SEEDS)
def test_generated_model_gives_what_it_gives_by_hand_and_no_file_is_harmed(seed, tmp_path):
    # The interventions are in test_interventions.py.
    verdict = try_model(seed, tmp_path, keep=True, parts=["stories", "scripts"])
    if verdict.differences:
        pytest.fail(f"{verdict}\nmake oracle MODELS=1 SEED={seed}", pytrace=False)


def test_seeds_include_each_kind_of_model_and_each_story():
    chosen = [cases.compose(seed) for seed in SEEDS]
    edited = [case for case in chosen if case.holder]
    assert {case.story for case in chosen} == set(cases.STORIES)
    assert {case.ending for case in chosen} == set(cases.ENDINGS)
    assert {case.length for case in chosen} == {"", "own end", *cases.LENGTHS}
    assert {case.collects for case in chosen} >= {"first", "before a reset"}
    assert {case.holder.kind for case in edited} == set(holders.FORMATS)
    assert {case.shape for case in edited} >= set(cases.SHAPES) - {"mesa"}
    assert {case.has_seed_in_file for case in edited if case.is_command} == {True, False}
    assert any(case.holder.is_read_at_import for case in edited)
    assert any(case.story == "script" for case in edited)
    assert "leave_gzip_open" in repr(cases.compose(LEAVES_GZIP_OPEN))
