"""Prepare the last stages of an experiment while its runs are simulated."""

from __future__ import annotations

import importlib
import threading

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.tasks.charts.drawing import start_engine
from quorumlab.tasks.report.page import template
from quorumlab.tasks.validate import uses_great_expectations

_threads: list[threading.Thread] = []


def begin_warm_up(config: ExperimentConfig, plan: Plan) -> None:
    """Warm up in the background."""
    _threads.append(threading.Thread(target=_warm_up, args=(config, plan), daemon=True))
    _threads[-1].start()


def finish_warm_up() -> None:
    """Wait for the imports. Two threads that import one package may each find half of it."""
    while _threads:
        _threads.pop().join()


def _warm_up(config: ExperimentConfig, plan: Plan) -> None:
    """Import the libraries of later stages, and start what draws the charts."""
    has_tables, is_compared = config.output.tables, len(plan.labels) > 1
    needed = {  # in the order of their use
        "great_expectations": uses_great_expectations(config),
        "pandas": has_tables,
        "pyarrow.parquet": has_tables,
        "scipy.special": has_tables,
        "scipy.stats": has_tables and is_compared,  # for the bootstrap in comparison.json
        "altair": config.output.plots,
        "mlflow": config.tracking.kind != "off",
        "mlflow.store.tracking.sqlalchemy_store": config.tracking.kind == "mlflow_local",
    }
    for library in filter(needed.get, needed):
        importlib.import_module(library)
    if has_tables and is_compared:
        template()
    if config.output.plots:
        start_engine()
