"""This machine's description, and how many runs fit on it."""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
from collections.abc import Sequence
from importlib.metadata import version
from pathlib import Path
from typing import Any

import psutil

from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.simulation import ModelSettings
from quorumlab.sim_core.system import processor_name, usable_memory_mb, usable_processors

PACKAGES = "quorumlab prefect ray mesa sqlmodel hydra-core mlflow psutil pandas great-expectations numpy numba"
MAX_ESTIMATES = 8
"""Memory is estimated for this many of the largest configurations."""


def refuse_what_does_not_fit(
    configs: Sequence[ModelSettings],
    n_runs: int,
    executor: ExecutorConfig,
    most_mb: float | None,
) -> None:
    """Check that the runs that are executed at once fit into memory: `most_mb`, or that of this machine.

    Raises:
        ConfigurationError: they do not fit.
    """
    sizes = [(load_model(config.model).size(config), config) for config in configs]
    sizes.sort(key=lambda found: -found[0])
    n_at_once = min(n_runs, n_workers(executor))
    limit = usable_memory_mb() if most_mb is None else most_mb
    source = "this machine has" if most_mb is None else "limits.max_estimated_mb allows"
    for size, config in sizes[:MAX_ESTIMATES]:
        each = load_model(config.model).memory_mb(config)
        if each * n_at_once > limit:
            raise ConfigurationError(
                f"a run of size {size:,} needs about {each:,.0f} MiB, {n_at_once} at once "
                f"{each * n_at_once:,.0f} MiB, but {source} {limit:,.0f}. Lower the size or "
                "executor.num_cpus, or raise limits.max_estimated_mb"
            )


def n_workers(executor: ExecutorConfig) -> int:
    """Return how many runs an executor executes at the same time."""
    if executor.kind == "inline":
        return 1
    return max(1, (executor.num_cpus or usable_processors()) // executor.partitions)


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
    """Return the commit of the checkout that this code runs from, or None outside of one."""
    folder = Path(__file__).resolve().parents[1]
    if shutil.which("git") is None or not (folder / ".git").exists():
        return None
    command = ["git", "-C", str(folder), "rev-parse", "HEAD"]
    found = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603
    return found.stdout.strip() or None
