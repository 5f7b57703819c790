"""A job has only a part of its machine, and shares its disks with other machines."""

import os
import socket
import sys
from collections import namedtuple
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest

from quorumlab.sim_core.model_process.forking import obstacle_to_fork, sockets
from quorumlab.sim_core.system.machine.operating_system import memory_use, usable_processors
from quorumlab.sim_core.versions.private_copy import copies
from quorumlab.tasks.monitoring.sampling import OTHERS, ResourceUsage


@pytest.mark.parametrize(
    ("membership", "files"),
    [
        (
            "0::/slurm/job_7/step_0",
            {
                "slurm/job_7/step_0/memory.max": "max",
                "slurm/job_7/memory.max": "4000000",
                "slurm/job_7/memory.current": "3000000",
                "slurm/job_7/memory.stat": "anon 1\ninactive_file 2000000",
                "slurm/cpu.max": "100000 100000",
            },
        ),
        (
            "5:cpu,cpuacct:/job_7\n4:memory:/job_7/step_0",
            {
                "memory/job_7/memory.limit_in_bytes": "4000000",
                "memory/job_7/memory.usage_in_bytes": "1000000",
                "cpu/job_7/cpu.cfs_quota_us": "50000",
                "cpu/job_7/cpu.cfs_period_us": "100000",
            },
        ),
    ],
)
def test_limits_of_a_job_are_found_in_its_own_control_group(tmp_path, membership, files):
    for name, text in (files | {"own": membership}).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert memory_use(tmp_path, tmp_path / "own") == (1_000_000, 4_000_000)
    assert usable_processors(tmp_path, tmp_path / "own") == 1


def test_processors_of_other_jobs_are_not_counted(monkeypatch):
    times, now = namedtuple("times", "user idle"), [0]
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: {0}, raising=False)
    monkeypatch.setattr(psutil, "cpu_times", lambda **_: [times(0, now[0]), times(now[0], 0)])
    monkeypatch.setattr("time.monotonic", lambda: now[0])
    usage = ResourceUsage()
    now[0] = 100
    assert usage.read()[OTHERS] == 0


def test_copies_of_another_machine_are_left_alone(tmp_path, monkeypatch):
    monkeypatch.setattr(copies, "private_folder", lambda: tmp_path)
    monkeypatch.setattr(socket, "gethostname", lambda: "node1")
    folder, release = copies.new_folder(test_copies_of_another_machine_are_left_alone)
    release()
    folder.mkdir()  # as a live copy looks from elsewhere: without a lock
    assert copies.abandoned() == [folder]
    monkeypatch.setattr(socket, "gethostname", lambda: "node2")
    assert copies.abandoned() == []


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks")
def test_library_for_gpus_is_forked_until_it_opens_a_device(monkeypatch):
    forking = obstacle_to_fork.__module__
    monkeypatch.setattr(f"{forking}._holds_lock", lambda: False)
    monkeypatch.setattr(f"{forking}.n_threads", lambda: 1)
    monkeypatch.setattr(f"{forking}.GPU_DEVICES", ("/dev/zero",))
    torch = SimpleNamespace(version=SimpleNamespace(cuda="12.4"))
    monkeypatch.setitem(sys.modules, "torch", torch)
    assert obstacle_to_fork(sockets()) is None
    with Path("/dev/zero").open("rb"):
        assert "uses a GPU" in obstacle_to_fork(sockets())
