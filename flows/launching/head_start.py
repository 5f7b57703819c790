"""Import libraries and start child processes early, before `quorumlab` loads a user's model.

A sweep needs processes for Prefect's server, Great Expectations, MLflow, plotting and the workers.
These processes share most of their libraries, so the driver imports the libraries once and forks
the processes (see `tasks.processes.fork_servers`). The processes for Prefect's server and Great Expectations
take longest to import their remaining code, so they are started immediately, while the model is
being loaded and tested.

Nothing here writes to the workspace, because the settings have not been validated yet.

The imports are inside the functions on purpose: their order determines which modules each forked
process inherits.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from importlib import import_module
from pathlib import Path
from typing import Any

from quorumlab.flows.environment import expect_usable_by_prefect, prepare_environment
from quorumlab.tasks.processes.fork_servers import (
    allow_forks,
    fork_server,
    importing_for_children,
    may_fork,
)

OF_WORKERS = ("quorumlab.tasks.executors.worker_process",)
OF_THE_COMMAND = ("quorumlab.flows.assembly.compose", "quorumlab.flows.launching.launch")
OF_HELPERS = ("pandas", "pyarrow.parquet", "scipy.special")
DECISIVE = ("workspace", "executor", "orchestrator", "output", "validation")
"""The settings that `start_services` reads."""


def import_shared_libraries() -> None:
    """Import the modules that every command shares with its child processes.

    Call this function before composing a configuration or opening anything.
    """
    if not _is_the_command() or fork_server() is not None:
        return
    allow_forks()
    with importing_for_children():
        _import(OF_WORKERS)
    with importing_for_children(keeps_server=False):
        _import(OF_THE_COMMAND)


def start_services(values: Mapping[str, Any]) -> None:
    """Import the libraries that the settings will need, and start the slow child processes.

    The command `run` calls this function before the model is loaded. For the other commands,
    `launch_study` calls it.

    Args:
        values: The settings, not yet validated. Only the keys in `DECISIVE` are read.
    """
    if fork_server() is None or _setting(values, "executor", "kind") == "slurm":
        return
    if _setting(values, "orchestrator", "kind") != "prefect":
        if may_fork() and _setting(values, "output", "plots"):
            with importing_for_children():
                _import(OF_HELPERS)
        return
    from quorumlab.flows.services.prefect.server import build_server
    from quorumlab.tasks.validation.ledger_rules import VALIDATOR

    workspace = Path(str(values.get("workspace")))
    prepare_environment(workspace)  # Prefect reads the environment on import
    with importing_for_children(keeps_server=False):
        expect_usable_by_prefect()  # it imports httpx
    if may_fork():
        with importing_for_children():
            _import((*OF_HELPERS, "prefect.flow_engine"))
    build_server(workspace)
    # A user's expectations are checked in the driver, so they need no validator process.
    has_user_checks = _setting(values, "validation", "expectations")
    if _setting(values, "validation", "mode") != "off" and not has_user_checks:
        VALIDATOR.start()


def _is_the_command() -> bool:
    """Return whether this process is the `quorumlab` command, rather than a user's program."""
    program = Path(getattr(sys.modules["__main__"], "__file__", ""))
    return program.name == "quorumlab" or program.parts[-3:] == ("flows", "cli", "main.py")


def _import(modules: tuple[str, ...]) -> None:
    for name in modules:
        import_module(name)


def _setting(values: Mapping[str, Any], section: str, key: str) -> Any:
    section_values = values.get(section)
    return section_values.get(key) if isinstance(section_values, Mapping) else None
