"""As many workers as this process may use processors, not as the machine has."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from quorumlab.sim_core.settings import ExecutorConfig
from quorumlab.sim_core.system.machine.operating_system import usable_processors
from quorumlab.tasks.executors import open_executor, process_executor
from quorumlab.tasks.executors.capacity import n_workers
from quorumlab.tasks.executors.ray import start as ray_start


def test_affinity_limits_every_executor(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: {5})
    monkeypatch.setattr(os, "cpu_count", lambda: 64)
    started = []

    class Pool:
        def __init__(self, n_workers: int, *_: object) -> None:
            started.append(n_workers)

        def close(self) -> None:
            pass

    monkeypatch.setattr(process_executor, "ProcessExecutor", Pool)
    with open_executor.open_executor(ExecutorConfig(kind="processes")):
        assert started == [1]
    assert ray_start.n_cpus(ExecutorConfig(kind="ray_local")) == 1
    assert n_workers(ExecutorConfig(kind="ray_local")) == 1


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({}, 8),
        ({"cpu.max": "max 100000"}, 8),
        ({"cpu.max": "150000 100000"}, 2),
        ({"cpu.max": "5000000 100000"}, 8),
        ({"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"}, 8),
        ({"cpu/cpu.cfs_quota_us": "50000", "cpu/cpu.cfs_period_us": "100000"}, 1),
    ],
)
def test_the_quota_of_a_container_limits_processors(
    files: dict[str, str], expected: int, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(8)))
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    assert usable_processors(tmp_path) == expected
