"""Choose and start an executor."""

from __future__ import annotations

import logging
import os
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, nullcontext

from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.sim_core.errors import ExecutorStartError
from quorumlab.sim_core.machine.operating_system import usable_memory_mb, usable_processors
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.tasks.execution.executor import Executor
from quorumlab.tasks.execution.inline_executor import InlineExecutor
from quorumlab.tasks.monitoring.logs import LogTarget

LOG = logging.getLogger("quorumlab.experiment")
AUTO_MIN_NODES = 1_000
"""Smaller simulations are often finished before Ray has started."""


@contextmanager
def open_executor(
    config: ExecutorConfig,
    log: LogTarget | None = None,
    *,
    size: int | None = None,
    warn: Callable[[str], None] = LOG.warning,
    needs: Needs | None = None,
) -> Iterator[Executor]:
    """Yield the executor for simulations of up to `size` agents, and stop it afterwards.

    Without a size, they count as large enough for Ray. Its workers log to `log`. If `executor=auto`
    chooses Ray and Ray does not start, `warn` is told and worker processes take over.

    Raises:
        UserError: the token of the cluster is missing.
        ServiceUnavailable: Ray or a worker process does not start; there is no cluster at that address.
    """
    chosen = worth_starting(config, _min_nodes(config) if size is None else size)
    needs = needs or Needs()
    with ExitStack() as stack:
        try:
            executor = stack.enter_context(_start(chosen, log, needs, warn))
        except ExecutorStartError as error:
            if (config.kind, chosen.kind) != ("auto", "ray_local"):
                raise
            from quorumlab.tasks.execution.ray_executor import first_line

            warn(
                f"Ray failed to start: {first_line(error.__cause__ or error)}. "
                "Using worker processes, which give the same results"
            )
            executor = stack.enter_context(_start_processes(_fitting(config, needs), log))
            executor.reason = "Ray failed to start"
        else:
            if chosen.kind != config.kind and _min_nodes(config) > 1:
                executor.reason = (
                    f"executor={config.kind} uses Ray from {_min_nodes(config):,} nodes"
                    if size != 1 or config.kind != "auto"
                    else "chosen by executor=auto; for Ray, set executor=ray_local"
                )
        yield executor


def worth_starting(config: ExecutorConfig, size: int) -> ExecutorConfig:
    """Choose between Ray and worker processes by the size of the largest simulation."""
    if config.kind in ("inline", "processes"):
        return config
    if max(size, 1) < _min_nodes(config):
        return config.model_copy(update={"kind": "processes"})
    return config.model_copy(update={"kind": "ray_local"}) if config.kind == "auto" else config


def preferring_ray(config: ExecutorConfig) -> ExecutorConfig:
    """Let `executor=auto` choose Ray for any size, unless `min_nodes` is set."""
    if config.kind == "auto" and config.min_nodes is None:
        return config.model_copy(update={"min_nodes": 1})
    return config


def _min_nodes(config: ExecutorConfig) -> int:
    if config.partitions > 1:  # only Ray splits a simulation
        return 1
    return config.min_nodes or (AUTO_MIN_NODES if config.kind == "auto" else 1)


def _fitting(config: ExecutorConfig, needs: Needs) -> ExecutorConfig:
    """Start as many workers as runs fit on this machine. A run that asks for too much is tried alone."""
    if needs.cpus == 1 and needs.memory_mb is None:
        return config
    n_runs = needs.runs_at_once(config.num_cpus or usable_processors(), usable_memory_mb())
    return config.model_copy(update={"num_cpus": max(1, n_runs)})


def _start(
    config: ExecutorConfig, log: LogTarget | None, needs: Needs, warn: Callable[[str], None]
) -> AbstractContextManager[Executor]:
    if config.kind == "inline":
        if config.nice > os.getpriority(os.PRIO_PROCESS, 0):
            os.setpriority(os.PRIO_PROCESS, 0, config.nice)
        return nullcontext(InlineExecutor())
    if config.kind == "processes":
        return _start_processes(_fitting(config, needs), log)
    from quorumlab.tasks.execution.ray_executor import ray_executor

    if config.kind == "ray_local":
        return ray_executor(_fitting(config, needs), log, warn=warn)
    return ray_executor(config, log, needs, warn)


def _start_processes(
    config: ExecutorConfig, log: LogTarget | None
) -> AbstractContextManager[Executor]:
    from quorumlab.tasks.execution.process_executor import ProcessExecutor

    n_workers = config.num_cpus or usable_processors()
    in_flight = config.max_in_flight or n_workers + 1
    return closing(ProcessExecutor(n_workers, in_flight, config.nice, log))
