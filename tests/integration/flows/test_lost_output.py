"""Output to a terminal or pipe that has gone is dropped, and the process goes on."""

import os
import subprocess
import sys

import pytest

SCRIPT = """
import os, sys
from rich.console import Console
from quorumlab.flows.environment import CallersOutput, prepare_process

console = Console(file={}, force_terminal=True)
with console.status("working"):
    input()
    console.print("lost")
print("of a library", file=sys.__stdout__, flush=True)
"""


@pytest.mark.parametrize("ends", [os.openpty, os.pipe])
@pytest.mark.parametrize("output", ["prepare_process()", "CallersOutput()"])
def test_output_goes_during_a_progress_display(ends, output):
    ours, theirs = ends()
    command, variables = (
        [sys.executable, "-c", SCRIPT.format(output)],
        os.environ | {"TERM": "xterm"},
    )
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=theirs, stderr=theirs, env=variables
    ) as process:
        os.close(theirs)
        os.read(ours, 1)
        os.close(ours)
        process.communicate(b"\n")
    assert process.returncode == 0
