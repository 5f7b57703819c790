"""The stages of an experiment as Prefect tasks, for quorumlab's flow and for custom flows.

The wrapped functions are in separate modules, so that `orchestrator=none` does not import Prefect.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import Any

from prefect import State, Task, get_run_logger, task
from prefect.cache_policies import NO_CACHE
from prefect.states import Failed

from quorumlab.sim_core.errors import QuorumlabError
from quorumlab.sim_core.runs.execution import Execution
from quorumlab.tasks.execution.progress.failures import BatchHasFailures
from quorumlab.tasks.execution.scheduling.batches import Batch
from quorumlab.tasks.execution.simulating.batch_context import BatchContext
from quorumlab.tasks.execution.simulating.simulate_batch import simulate_batch
from quorumlab.tasks.monitoring.logs import Log
from quorumlab.tasks.session import LOG
from quorumlab.tasks.stages.compare import compare_points
from quorumlab.tasks.stages.plan import plan_experiment
from quorumlab.tasks.stages.publish import publish as _publish
from quorumlab.tasks.stages.read_results import read_results as _read_results
from quorumlab.tasks.stages.register import register as _register
from quorumlab.tasks.stages.simulate import simulate as _simulate
from quorumlab.tasks.stages.validate import validate as _validate
from quorumlab.tasks.stages.write_results import write_results as _write_results

STATE_LINES = ("Finished in state", "Task run failed with state")
STOP_LINE = re.compile(
    r"Crash detected! Execution was (aborted by an? \w+ signal|cancelled by)|Finished in state Running"
)


def _stage[**P, Result](name: str, function: Callable[P, Result]) -> Task[P, Result]:
    """Return a task without a cache, because the ledger determines which work is already done."""
    return Task(
        function, name=name, task_run_name=name, cache_policy=NO_CACHE, persist_result=False
    )


plan = _stage("plan", plan_experiment)
register = _stage("register", _register)
simulate = _stage("simulate", _simulate)
validate = _stage("validate", _validate)
read_results = _stage("read-results", _read_results)
compare = _stage("compare", compare_points)
write_results = _stage("write-results", _write_results)
publish = _stage("publish", _publish)
STAGES: tuple[Task[..., Any], ...] = (
    plan,
    register,
    simulate,
    validate,
    read_results,
    compare,
    write_results,
    publish,
)


def task_of(function: Callable[..., Any]) -> Task[..., Any]:
    """Return the Prefect task that wraps a stage's function."""
    return next(stage for stage in STAGES if stage.fn is function)


@task(
    name="simulate-batch",
    task_run_name="simulate-{index}",
    cache_policy=NO_CACHE,
    persist_result=False,
)
def simulate_in_batch(
    index: int, batch: Batch, context: BatchContext
) -> Mapping[str, Execution] | State[Any]:
    """Execute a batch with `simulate_batch`. Fail with `BatchHasFailures` if any run fails."""
    del index
    executions = simulate_batch(batch, context, BothLogs(get_run_logger()))
    if not (errors := [context.errors[key] for key in executions if key in context.errors]):
        return MappingProxyType(
            executions
        )  # Prefect would keep track of every value of a plain dict
    message = f"{len(errors)} of {len(executions)} runs failed: {errors[0]}"
    return Failed(message=message, data=BatchHasFailures(executions))


def is_worth_reading(record: logging.LogRecord) -> bool:
    """Return whether to keep a log record.

    Drops Prefect's state messages for quorumlab's tasks, and the tracebacks of `QuorumlabError`s,
    whose messages are self-explanatory. A stop is no crash, and has a message of its own.
    """
    if STOP_LINE.match(str(record.msg)):
        return False
    if record.exc_info and isinstance(record.exc_info[1], QuorumlabError):
        return False
    is_ours = getattr(record, "task_name", None) in {t.name for t in (*STAGES, simulate_in_batch)}
    return not (is_ours and str(record.msg).startswith(STATE_LINES))


class BothLogs(logging.LoggerAdapter[logging.Logger]):
    """Logs both to the logger of a Prefect flow run or task run and to the workspace's log."""

    def __init__(self, of_run: Log) -> None:
        """Wrap `of_run`, the logger of a Prefect flow run or task run."""
        super().__init__(LOG.logger, {})
        self._run_logger = of_run

    def log(self, level: int, msg: object, *args: object, **kwargs: Any) -> None:
        """Log to both loggers. Each applies its own level."""
        self._run_logger.log(level, msg, *args, **kwargs)
        LOG.log(level, msg, *args, **kwargs)
