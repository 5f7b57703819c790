"""Prepare the last stages of an experiment while its runs are simulated."""

from __future__ import annotations

import importlib
import threading
from collections.abc import Callable, Iterator
from functools import partial

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.tasks.charts.drawing import start_engine
from quorumlab.tasks.report.page import template
from quorumlab.tasks.validate import uses_great_expectations

_threads: list[tuple[threading.Thread, threading.Event]] = []


def begin_warm_up(config: ExperimentConfig, plan: Plan) -> None:
    """Warm up in the background."""
    stop = threading.Event()

    def warm_up() -> None:
        for step in _steps(config, plan):
            if not stop.is_set():
                step()

    thread = threading.Thread(target=warm_up, daemon=True)
    _threads.append((thread, stop))
    thread.start()


def finish_warm_up() -> None:
    """Wait for the current step, since two threads that import one package may each find half of it.

    The other steps are skipped, so that the verdict does not wait for what charts and MLflow need.
    """
    while _threads:
        thread, stop = _threads.pop()
        stop.set()
        thread.join()


def _steps(config: ExperimentConfig, plan: Plan) -> Iterator[Callable[[], object]]:
    """Yield what prepares the later stages, in the order of their use."""
    if uses_great_expectations(config):
        yield from _imports("great_expectations")
    if config.output.tables:
        yield from _imports("scipy.special", "pandas", "pyarrow.parquet")
    if config.output.tables and len(plan.labels) > 1:
        yield template
    if config.output.plots:
        yield from _imports("altair")
        yield start_engine
    if config.tracking.kind != "off":
        yield from _imports("mlflow")
    if config.tracking.kind == "mlflow_local":
        yield from _imports("mlflow.store.tracking.sqlalchemy_store")


def _imports(*libraries: str) -> list[Callable[[], object]]:
    return [partial(importlib.import_module, library) for library in libraries]
