"""The stages of an experiment as Prefect tasks, for use in your own flows."""

from __future__ import annotations

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.tasks.prefect.stages import (
    compare,
    plan,
    publish,
    read_results,
    register,
    simulate,
    validate,
    write_results,
)
from quorumlab.tasks.session import open_session

__all__ = [
    "compare",
    "compose_experiment",
    "open_session",
    "plan",
    "publish",
    "read_results",
    "register",
    "simulate",
    "validate",
    "write_results",
]
