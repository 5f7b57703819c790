"""Prepare the last stages of an experiment while the driver waits: for Prefect's server, or for runs.

It happens in the calling thread. Two threads that import the same packages can deadlock, or find
half of a package, and Prefect and MLflow import theirs at any time.
"""

from __future__ import annotations

import importlib
from collections.abc import Callable, Iterator
from functools import partial

from quorumlab.flows.services.prefect_server import is_starting
from quorumlab.sim_core.charts.drawing import start_engine
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.tasks.report.page import template
from quorumlab.tasks.simulate import WHILE_WAITING
from quorumlab.tasks.validate import uses_great_expectations


def warm_up(config: ExperimentConfig, plan: Plan) -> None:
    """Use the wait for a temporary server. The rest is left to the waits for batches."""
    steps = _steps(config, plan)
    while is_starting() and (step := next(steps, None)):
        step()
    WHILE_WAITING.set(steps)


def _steps(config: ExperimentConfig, plan: Plan) -> Iterator[Callable[[], object]]:
    """Yield what prepares the later stages, the longest last."""
    if config.output.tables:
        yield from _imports("scipy.special", "pandas", "pyarrow.parquet")
    if config.output.tables and len(plan.labels) > 1:
        yield template
    if config.output.plots:
        yield from _imports("altair")
        yield start_engine
    if uses_great_expectations(config):
        yield from _imports("great_expectations")


def _imports(*libraries: str) -> list[Callable[[], object]]:
    return [partial(importlib.import_module, library) for library in libraries]
