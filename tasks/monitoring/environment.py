"""Describe the machine and the libraries that an experiment runs with."""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
from importlib.metadata import version
from pathlib import Path
from typing import Any

import psutil

from quorumlab.sim_core.system.machine.operating_system import (
    processor_name,
)

PACKAGES = "quorumlab prefect ray mesa sqlmodel hydra-core mlflow psutil pandas great-expectations numpy numba"


def describe_environment() -> dict[str, Any]:
    """Return the versions and hardware needed to reproduce the results."""
    return {
        "python": platform.python_version(),
        "platform": platform.platform(),
        "packages": {name: version(name) for name in PACKAGES.split()},
        "cpus": os.cpu_count(),
        "processor": processor_name(),
        "memory_gb": round(psutil.virtual_memory().total / 1e9, 1),
        "git_commit": _git_commit(),
    }


def _git_commit() -> str | None:
    """Return the commit of the git checkout that this code runs from, or None if there is none."""
    folder = Path(__file__).resolve().parents[2]
    if shutil.which("git") is None or not (folder / ".git").exists():
        return None
    command = ["git", "-C", str(folder), "rev-parse", "HEAD"]
    process = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603
    return process.stdout.strip() or None
