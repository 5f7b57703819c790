"""What the command `quorumlab` imports and starts before it loads a user's model.

A sweep needs Prefect's server, Great Expectations, MLflow, a drawing engine and its workers. They share
most of their libraries, so the driver imports those once, and all are forks: see `tasks.fork_servers`.
Prefect's server and Great Expectations take longest to import their own code. So they begin at once,
while the model is loaded and tried.
Nothing here writes to the workspace, because the settings have not been checked yet.

The functions import late on purpose: the order of their imports decides what each fork inherits.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from importlib import import_module
from pathlib import Path
from typing import Any

from quorumlab.flows.environment import prepare_environment
from quorumlab.tasks.fork_servers import allow_forks, fork_server, importing_for_children, may_fork

OF_WORKERS = ("quorumlab.tasks.execution.worker_process",)
OF_THE_COMMAND = ("quorumlab.flows.config.compose", "quorumlab.flows.launch")
OF_HELPERS = ("pandas", "pyarrow.parquet", "scipy.special")
DECISIVE = ("workspace", "executor", "orchestrator", "output", "validation")
"""The settings that `start_services` reads."""


def import_shared_libraries() -> None:
    """Import what every command shares with its children. Call it before anything is composed or opened."""
    if not _is_the_command() or fork_server() is not None:
        return
    allow_forks()
    with importing_for_children():
        _import(OF_WORKERS)
    with importing_for_children(keeps_server=False):
        _import(OF_THE_COMMAND)


def start_services(values: Mapping[str, Any]) -> None:
    """Import the libraries that some unchecked settings will need, and start the slow children.

    `run` calls it before the model is loaded, and the launch calls it for the other commands.
    """
    if fork_server() is None or _setting(values, "executor", "kind") == "slurm":
        return
    if _setting(values, "orchestrator", "kind") != "prefect":
        if may_fork() and _setting(values, "output", "plots"):
            with importing_for_children():
                _import(OF_HELPERS)
        return
    from quorumlab.flows.services.prefect_server import build_server
    from quorumlab.tasks.validation.ledger_rules import VALIDATOR

    workspace = Path(str(values.get("workspace")))
    prepare_environment(workspace)  # Prefect reads it when it is imported
    if may_fork():
        with importing_for_children():
            _import((*OF_HELPERS, "prefect.flow_engine"))
    build_server(workspace)
    has_own_checks = _setting(values, "validation", "expectations")  # the driver applies those
    if _setting(values, "validation", "mode") != "off" and not has_own_checks:
        VALIDATOR.start()


def _is_the_command() -> bool:
    """Return whether the process began as `quorumlab`, and not as a user's program that calls it."""
    program = Path(getattr(sys.modules["__main__"], "__file__", ""))
    return program.name == "quorumlab" or program.parts[-3:] == ("flows", "cli", "main.py")


def _import(modules: tuple[str, ...]) -> None:
    for name in modules:
        import_module(name)


def _setting(values: Mapping[str, Any], section: str, key: str) -> Any:
    found = values.get(section)
    return found.get(key) if isinstance(found, Mapping) else None
