"""Execute batches on the Ray instance of `quorumlab up`, taking turns with other experiments.

`open_executor.py` decides whether a command uses that instance, and `late_ray.py` decides when a
command that has started in worker processes connects to it.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from typing import Any

import psutil

from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.settings import ExecutorConfig
from quorumlab.tasks.executors.ray.link import RayLink
from quorumlab.tasks.executors.ray.ray_executor import RayExecutor
from quorumlab.tasks.executors.ray.shared_ray import SharedRay
from quorumlab.tasks.executors.ray.start import link_to_shared, n_cpus
from quorumlab.tasks.monitoring.logs import LogTarget
from quorumlab.tasks.monitoring.sampling import OUTSIDE_WORKERS
from quorumlab.tasks.monitoring.utilisation import WorkerId

STOP_SECONDS = 5.0


@contextmanager
def shared_executor(
    shared: SharedRay, config: ExecutorConfig, log: LogTarget | None, needs: Needs
) -> Iterator[SharedExecutor]:
    """Connect to the Ray instance of `up`, and yield an executor for the duration of the block.

    Args:
        shared: The workspace's Ray instance.
        config: The executor settings.
        log: Where the workers write their logs.
        needs: The resources and environment that the runs require.

    Raises:
        ExecutorStartError: the Ray instance cannot be used.
    """
    with (
        link_to_shared(shared, log.experiment if log else "", config.nice) as link,
        closing(SharedExecutor(config, log, needs, link)) as executor,
    ):
        yield executor


class SharedExecutor(RayExecutor):
    """Executes batches on the machine's shared Ray instance.

    The Ray workers that it uses are monitored and stopped as if the command had started them.
    """

    max_batch_seconds = 5.0  # other experiments get a CPU only between batches
    reason = "shared through quorumlab up"

    def __init__(
        self, config: ExecutorConfig, log: LogTarget | None, needs: Needs, link: RayLink
    ) -> None:
        size = link.nodes()[0]["Resources"]
        self._free_cpus = min(n_cpus(config), int(size["CPU"]))
        """This command's CPU limit, minus the CPUs that its tasks have requested."""
        self._max_resources = {"num_cpus": self._free_cpus, "memory": int(size["memory"])}
        self._turns = threading.Condition()
        self._processes = set[psutil.Process]()
        config = config.model_copy(update={"num_cpus": self._free_cpus})
        super().__init__(config, log, needs=replace(needs, other_inputs=None), link=link)

    def _answers(
        self, work: Callable[[], Iterator[Any]], options: dict[str, Any]
    ) -> Generator[Any]:
        """Run a task within this command's CPU limit.

        If a run requests more resources than are available, it is tried with all that are
        available.
        """
        options = options | {
            name: min(options[name], limit) for name, limit in self._max_resources.items()
        }
        with (
            self._reserving_cpus(options["num_cpus"]),
            closing(super()._answers(work, options)) as answers,
        ):
            for answer in answers:
                if isinstance(answer, WorkerId):
                    with suppress(psutil.NoSuchProcess):  # the next item reports the worker's death
                        worker = psutil.Process(answer.pid)
                        self._processes.add(worker)
                        OUTSIDE_WORKERS.add(worker)
                yield answer

    @contextmanager
    def _reserving_cpus(self, cpus: int) -> Iterator[None]:
        with self._turns:
            self._turns.wait_for(lambda: self._free_cpus >= cpus)
            self._free_cpus -= cpus
        try:
            yield
        finally:
            with self._turns:
                self._free_cpus += cpus
                self._turns.notify_all()

    def close(self) -> None:
        """Disconnect from Ray, and wait for the workers to exit, so their files can be removed."""
        super().close()
        workers = list(self._processes)
        OUTSIDE_WORKERS.difference_update(workers)
        for worker in workers:
            with suppress(psutil.NoSuchProcess):
                worker.kill()
        psutil.wait_procs(workers, timeout=STOP_SECONDS)
