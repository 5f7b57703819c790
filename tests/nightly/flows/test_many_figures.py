"""Random figures, others every day, against a plain loop."""

import subprocess
import sys

import pytest

from tests.support.docs.pages import ROOT
from tests.support.nightly import seed_of_today


@pytest.mark.timeout(1_800)
@pytest.mark.parametrize("first", [0, 6])
def test_random_figures_show_what_a_plain_loop_computes(first):
    command = [
        sys.executable,
        "-m",
        "tests.support.figure_oracle",
        "6",
        str(seed_of_today() + first),
    ]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-20_000:] + done.stderr
