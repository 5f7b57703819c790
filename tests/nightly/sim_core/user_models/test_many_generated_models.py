"""Generated models, others every day, by hand and through quorumlab."""

import subprocess
import sys

import pytest

from tests.support.docs.pages import ROOT
from tests.support.nightly import seed_of_today


@pytest.mark.timeout(1_800)
@pytest.mark.parametrize("first", [0, 40, 80])
def test_generated_models_give_what_they_give_by_hand_and_no_file_is_harmed(first):
    command = [
        sys.executable,
        "-m",
        "tests.support.model_oracle",
        "40",
        str(seed_of_today() + first),
    ]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-20_000:] + done.stderr
