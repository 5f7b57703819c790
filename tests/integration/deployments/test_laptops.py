"""Macs and WSL, imitated on Linux."""

import itertools
import subprocess
import time
from types import SimpleNamespace

import pytest

from quorumlab.tasks.executors.ray import shared_ray
from quorumlab.tasks.services.service_processes import Service, start_time
from tests.support.docs.pages import ROOT


def test_an_intel_mac_is_told_before_anything_is_installed(tmp_path):
    (tmp_path / "uname").write_text("#!/bin/sh\necho Darwin x86_64")
    (tmp_path / "uname").chmod(0o755)
    done = subprocess.run(
        [ROOT / "deployments/setup.sh"],
        cwd=tmp_path,
        env={"PATH": str(tmp_path)},
        capture_output=True,
        check=False,
    )
    assert (done.returncode, b"Apple silicon" in done.stderr) == (3, True)


@pytest.mark.skipif(not (ROOT / ".git").exists(), reason="needs a clone")
def test_git_for_windows_keeps_the_line_ends():
    command = [
        "git",
        "-c",
        "core.autocrlf=true",
        "cat-file",
        "--filters",
        "HEAD:deployments/setup.sh",
    ]
    assert subprocess.check_output(command, cwd=ROOT).startswith(b"#!/bin/sh\n")


@pytest.mark.parametrize("system", ["MACOS", "WINDOWS"])
def test_services_outlast_a_boot_time_that_varies(monkeypatch, system):
    """Windows computes it from a clock that ticks every 16 ms, and macOS corrects it."""
    monkeypatch.setattr("psutil.LINUX", False)
    monkeypatch.setattr(f"psutil.{system}", True)
    monkeypatch.setattr("psutil.boot_time", itertools.count(5.0, 0.016).__next__)
    process = SimpleNamespace(create_time=lambda: 1e9, status=lambda: "running")
    monkeypatch.setattr("psutil.Process", lambda _: process)
    service = Service("worker", 7, start_time(process), "", "", "")
    assert service.process is process
    process.create_time = lambda: 1e9 + 1  # another program has got its number
    assert service.process is None


def test_shared_ray_outlasts_a_hibernation_but_no_reboot(tmp_path, monkeypatch):
    monkeypatch.setattr(shared_ray, "boot_id", lambda: "first")
    shared_ray.SharedRay(tmp_path, "127.0.0.1:9").write()
    monkeypatch.setattr("psutil.boot_time", lambda: time.time() + 3_600)
    assert shared_ray.find_shared_ray(tmp_path).address == "127.0.0.1:9"
    monkeypatch.setattr(shared_ray, "boot_id", lambda: "second")
    assert shared_ray.find_shared_ray(tmp_path) is None
