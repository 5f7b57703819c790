"""The GPUs that a process may use."""

import pytest

from quorumlab.sim_core.system.machine import gpus

LISTING = """GPU 0: NVIDIA H200 (UUID: GPU-8932f937)
  MIG 1g.18gb     Device  0: (UUID: MIG-c7384736)
GPU 1: NVIDIA H200 (UUID: GPU-17d5a3b0)"""


@pytest.fixture(autouse=True)
def _two_installed(tmp_path, monkeypatch):
    (tmp_path / "nvidia-smi").write_text(f"#!/bin/sh\necho '{LISTING}'\n")
    (tmp_path / "nvidia-smi").chmod(0o700)
    monkeypatch.setenv("PATH", str(tmp_path))
    for name in ("CUDA_VISIBLE_DEVICES", "SLURM_JOB_ID"):
        monkeypatch.delenv(name, raising=False)
    gpus._installed_gpus.cache_clear()
    yield
    gpus._installed_gpus.cache_clear()


@pytest.mark.parametrize(
    ("variables", "devices"),
    [
        ({}, ("0", "1")),
        ({"PATH": "/no-driver"}, ()),
        ({"CUDA_VISIBLE_DEVICES": "3, 1"}, ("3", "1")),
        ({"CUDA_VISIBLE_DEVICES": "GPU-17d5a3b0,MIG-c7384736"}, ("GPU-17d5a3b0", "MIG-c7384736")),
        ({"CUDA_VISIBLE_DEVICES": "0,2,-1,1"}, ("0", "2")),
        ({"CUDA_VISIBLE_DEVICES": ""}, ()),
        ({"CUDA_VISIBLE_DEVICES": "NoDevFiles"}, ()),
        ({"SLURM_JOB_ID": "7"}, ()),
        ({"SLURM_JOB_ID": "7", "CUDA_VISIBLE_DEVICES": "1"}, ("1",)),
    ],
)
def test_variable_or_job_limits_the_installed_devices(monkeypatch, variables, devices):
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert gpus.usable_gpus() == devices
