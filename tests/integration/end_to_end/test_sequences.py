"""A few random sequences of commands in one workspace. `make sequences` tries thousands."""

import sys

from tests.support.commands.warm import run_process
from tests.support.docs.pages import ROOT

ORACLE = """
import os, sys
sys.path[0] = os.getcwd()  # as with `python -m`, since the sequences change the folder
from tests.support.command_oracle.__main__ import main
sys.exit(main())
"""


def test_finished_results_stay_and_commands_answer_as_in_an_empty_workspace():
    done = run_process([sys.executable, "-c", ORACLE, "2", "1", "--processes", "1"], cwd=ROOT)
    assert done.returncode == 0, done.stdout[-20_000:] + done.stderr
