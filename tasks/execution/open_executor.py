"""Choose and start an executor."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import closing, contextmanager

from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.tasks.execution.executor import Executor
from quorumlab.tasks.machine import usable_processors
from quorumlab.tasks.monitoring.logs import LogTarget


def worth_starting(config: ExecutorConfig, size: int) -> ExecutorConfig:
    """Replace Ray with worker processes if the largest simulation (`size` agents) is small."""
    if not config.kind.startswith("ray_") or config.partitions > 1 or size >= config.min_nodes:
        return config
    return config.model_copy(update={"kind": "processes"})


@contextmanager
def open_executor(config: ExecutorConfig, log: LogTarget | None = None) -> Iterator[Executor]:
    """Yield the configured executor, and stop it afterwards.

    Its workers log to `log`.

    Raises:
        UserError: the token of the cluster is missing.
        ServiceUnavailable: Ray or a worker process does not start; there is no cluster at that address.
    """
    if config.kind == "inline":
        if config.nice > os.getpriority(os.PRIO_PROCESS, 0):
            os.setpriority(os.PRIO_PROCESS, 0, config.nice)
        yield Executor()
    elif config.kind == "processes":
        from quorumlab.tasks.execution.process_executor import ProcessExecutor

        n_workers = config.num_cpus or usable_processors()
        in_flight = config.max_in_flight or n_workers + 1
        with closing(ProcessExecutor(n_workers, in_flight, config.nice, log)) as executor:
            yield executor
    else:
        from quorumlab.tasks.execution.ray_executor import ray_executor

        with ray_executor(config, log) as on_ray:
            yield on_ray
