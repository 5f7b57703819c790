"""The options of `sbatch` that a user gives, and those that every job gets."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.schema import ModelSettings

USUAL_OPTIONS = (
    "--signal=B:USR1@60",
    "--requeue",
    "--no-kill",
    "--open-mode=append",
    "--export=ALL",
)
"""The options that every job gets.

The job receives a signal before its time limit, and survives the failure of a node. It inherits the
environment with which the study was checked, even if a profile sets SBATCH_EXPORT=NONE.
"""
QUIET_OPTIONS = ("--quiet", "-Q")
"""These options are removed, because with them `sbatch` would not print the job ID."""
REFUSED_OPTIONS = {
    "--wrap": "quorumlab writes the job's script",
    "--array": "executor.jobs=N submits an array of N jobs",
    "-a": "executor.jobs=N submits an array of N jobs",
}


def split_options(options: str, key: str) -> list[str]:
    """Split the string of the setting `key` into arguments of `sbatch`.

    Raises:
        ConfigurationError: the string has an unclosed quote, or an option that quorumlab sets itself.
    """
    try:
        words = shlex.split(options)
    except ValueError as error:
        raise ConfigurationError(f"{error}. Write it as in a shell", key=key) from error
    for word in words:
        for option, reason in REFUSED_OPTIONS.items():
            if word.startswith(option):
                raise ConfigurationError(f"{reason}. Leave out {word}", key=key)
    return [word for word in words if word not in QUIET_OPTIONS]


def largest_run_mb(points: Sequence[ModelSettings]) -> int:
    """Return the most memory that any point reserves for a run. The built-in model reserves none."""
    reservations = (getattr(point, "resources", None) for point in points)
    return max((reserved.memory_mb or 0 for reserved in reservations if reserved), default=0)
