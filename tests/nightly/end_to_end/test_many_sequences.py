"""Many random sequences of commands in one workspace, and some long ones."""

import subprocess
import sys

import pytest

from tests.support.docs.pages import ROOT


@pytest.mark.timeout(7_200)
@pytest.mark.parametrize("arguments", ["1000 2001", "100 5001 --length 12"])
def test_finished_results_stay_and_commands_answer_as_in_an_empty_workspace(arguments):
    command = [sys.executable, "-m", "tests.support.command_oracle", *arguments.split()]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-20_000:] + done.stderr
