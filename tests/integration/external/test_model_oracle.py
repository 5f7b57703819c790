"""Some of the models that `make oracle` tries by the thousand."""

import pytest

from tests.model_oracle.stories import try_model


@pytest.mark.parametrize("seed", range(1, 37))
def test_generated_model_gives_what_it_gives_by_hand_and_no_file_is_harmed(seed, tmp_path):
    verdict = try_model(seed, tmp_path, keep=True)
    if verdict.differences:
        pytest.fail(f"{verdict}\nmake oracle MODELS=1 SEED={seed}", pytrace=False)
