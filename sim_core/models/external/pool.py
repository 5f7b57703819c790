"""The running model processes of this process."""

from __future__ import annotations

import sys
from typing import Any

from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from quorumlab.sim_core.models.external.process import ModelProcess

_processes: dict[tuple[str | None, str], ModelProcess] = {}
"""By interpreter and program."""


def process_of(python: str | None, program: str, *, is_current: bool = False) -> ModelProcess:
    """Return a model's process. Restart it if it is unusable or, with `is_current`, outdated."""
    key = python, program
    if key in _processes and not _processes[key].is_usable(is_current=is_current):
        _processes.pop(key).close()
    if key not in _processes:
        _processes[key] = ModelProcess(*key)
    return _processes[key]


def description_of(python: str | None, program: str) -> dict[str, Any]:
    """Return a model's parameters, capabilities and code hash.

    Raises:
        ConfigurationError: the model cannot be loaded.
    """
    try:
        return process_of(python, program, is_current=True).description
    except ModelFailed as error:
        advice = f"\nThe model runs in {python or sys.executable}. Use --python to choose another interpreter"
        is_missing = "ModuleNotFoundError" in str(error)
        raise ConfigurationError(f"{program}: {error}{advice * is_missing}") from error
