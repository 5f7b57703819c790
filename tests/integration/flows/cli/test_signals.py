"""A command stops although its signal arrives where Python discards exceptions."""

import subprocess
import sys

import pytest

COMMAND = """
import signal, threading, time
from quorumlab.flows.cli import main

class Finalized:
    def __del__(self):
        signal.raise_signal(signal.{name})

def work(**_):
    Finalized()
    time.sleep(30)

def start_on_a_busy_machine(timer):
    threading.Thread.start(timer)
    del threading.Timer.start
    time.sleep({delay})

threading.Timer.start = start_on_a_busy_machine
signal.signal(signal.SIGINT, signal.default_int_handler)
main.application = lambda: work
main.main()
"""


@pytest.mark.parametrize(("name", "delay"), [("SIGINT", 0.5), ("SIGTERM", 0)])
def test_signal_during_a_finalizer_stops_the_command(name, delay):
    command = [sys.executable, "-c", COMMAND.format(name=name, delay=delay)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 130
    assert done.stderr.startswith("quorumlab: interrupted")
