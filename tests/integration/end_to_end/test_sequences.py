"""A few random sequences of commands in one workspace. `make sequences` tries thousands."""

import subprocess
import sys

from tests.support.docs.pages import ROOT


def test_finished_results_stay_and_commands_answer_as_in_an_empty_workspace():
    command = [sys.executable, "-m", "tests.support.command_oracle", "8", "1", "--processes", "1"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-20_000:] + done.stderr
