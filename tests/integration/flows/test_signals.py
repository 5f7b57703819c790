"""A command stops although its signal arrives where Python discards exceptions."""

import subprocess
import sys

import pytest

COMMAND = """
import signal, time
from quorumlab.flows.cli import main

class Finalized:
    def __del__(self):
        signal.raise_signal(signal.{name})

def work(**_):
    Finalized()
    time.sleep(30)

signal.signal(signal.SIGINT, signal.default_int_handler)
main.app = work
main.main()
"""


@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM"])
def test_signal_during_a_finalizer_stops_the_command(name):
    command = [sys.executable, "-c", COMMAND.format(name=name)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 130
    assert done.stderr.startswith("quorumlab: interrupted")
