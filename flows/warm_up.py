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
    """Yield what imports the libraries of later stages, and what starts drawing the charts."""
    has_tables, is_compared = config.output.tables, len(plan.labels) > 1
    needed = {  # in the order of their use
        "great_expectations": uses_great_expectations(config),
        "scipy.special": has_tables,
        "pandas": has_tables,
        "pyarrow.parquet": has_tables,
        "altair": config.output.plots,
        "mlflow": config.tracking.kind != "off",
        "mlflow.store.tracking.sqlalchemy_store": config.tracking.kind == "mlflow_local",
    }
    for library in filter(needed.get, needed):
        yield partial(importlib.import_module, library)
    if has_tables and is_compared:
        yield template
    if config.output.plots:
        yield start_engine
