"""Samples of what the machine and the program's processes use."""

from __future__ import annotations

import os
import subprocess
import sys
import time

import pytest

from quorumlab.tasks.monitoring import sampling
from quorumlab.tasks.monitoring.sampling import OTHERS, Resources, ResourceUsage, resource_samples

USE_60_MB = "held = bytearray(60_000_000); print('ready', flush=True); input()"


def test_child_processes_count() -> None:
    usage = ResourceUsage()
    before = usage.read()
    child = subprocess.Popen(
        [sys.executable, "-c", USE_60_MB], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    with child:
        assert child.stdout is not None
        child.stdout.readline()
        found = usage.read()
        child.kill()
    processes, memory = "process_tree_processes", "process_tree_rss_megabytes"
    assert found[processes] == before[processes] + 1
    assert found[memory] > before[memory] + 50


def test_own_use_of_the_processors_is_not_that_of_other_programs() -> None:
    usage = ResourceUsage()
    end = time.process_time() + 0.5
    while time.process_time() < end:
        pass
    found = usage.read()
    of_all = found["process_tree_cpu_percentage"] / (os.cpu_count() or 1)
    assert found[OTHERS] <= found["cpu_utilization_percentage"] - of_all + 3


def test_children_that_have_ended_count_once() -> None:
    burn = "import time\nwhile time.process_time() < 0.4: pass\nprint(flush=True)\ninput()"
    command = [sys.executable, "-S", "-c", burn]

    def seconds_since(usage: ResourceUsage, began: float) -> float:
        time.sleep(0.06)
        return usage.read()["process_tree_cpu_percentage"] / 100 * (time.monotonic() - began)

    usage, began = ResourceUsage(), time.monotonic()
    subprocess.run(command, input=b"\n", capture_output=True, check=True)
    assert seconds_since(usage, began) >= 0.35
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        usage.read()
        began = time.monotonic()
        child.communicate(b"\n")
    assert seconds_since(usage, began) < 0.3


def test_sample_that_fails_does_not_stop_the_work(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(path: str) -> None:
        raise PermissionError(path)

    samples: list[Resources] = []
    with resource_samples(60, keep=samples.append):
        monkeypatch.setattr(sampling.psutil, "disk_usage", refuse)
    assert len(samples) == 1
