"""Random sequences of commands in one workspace: others every day, and those that have failed before."""

import subprocess
import sys

import pytest

from tests.support.docs.pages import ROOT
from tests.support.nightly import seed_of_today

SEQUENCES = {
    "short": f"15 {seed_of_today()}",
    "more short ones": f"15 {seed_of_today() + 15}",
    "long": f"4 {seed_of_today() + 500} --length 12",
    "a sweep of one point": "1 61231010",
}


@pytest.mark.timeout(1_800)
@pytest.mark.parametrize("kind", SEQUENCES)
def test_finished_results_stay_and_commands_answer_as_in_an_empty_workspace(kind):
    command = [sys.executable, "-m", "tests.support.command_oracle", *SEQUENCES[kind].split()]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-20_000:] + done.stderr
