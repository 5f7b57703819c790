"""Execute batches on the Ray of `quorumlab up`, in turns with other experiments.

`open_executor.py` decides when a command uses that Ray, and `late_ray.py` when it joins later.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from typing import Any

import psutil

from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.tasks.execution.ray_executor import RayExecutor
from quorumlab.tasks.execution.ray_link import RayLink
from quorumlab.tasks.execution.ray_start import link_to_shared, n_cpus
from quorumlab.tasks.execution.shared_ray import SharedRay
from quorumlab.tasks.monitoring.logs import LogTarget
from quorumlab.tasks.monitoring.sampling import OUTSIDE_WORKERS
from quorumlab.tasks.monitoring.utilisation import WorkerId

STOP_SECONDS = 5.0


@contextmanager
def shared_executor(
    shared: SharedRay, config: ExecutorConfig, log: LogTarget | None, needs: Needs
) -> Iterator[SharedExecutor]:
    """Use the Ray of `up` while the block lasts.

    Raises:
        ExecutorStartError: it cannot be used.
    """
    with (
        link_to_shared(shared, log.experiment if log else "", config.nice) as link,
        closing(SharedExecutor(config, log, needs, link)) as executor,
    ):
        yield executor


class SharedExecutor(RayExecutor):
    """Treats the workers of a Ray that was started for the whole machine as this command's own."""

    max_batch_seconds = 5.0  # other experiments get a CPU only between batches
    reason = "shared through quorumlab up"

    def __init__(
        self, config: ExecutorConfig, log: LogTarget | None, needs: Needs, link: RayLink
    ) -> None:
        size = link.nodes()[0]["Resources"]
        self._free_cpus = min(n_cpus(config), int(size["CPU"]))
        """How many of `executor.num_cpus` no task of this command has asked for."""
        self._most = {"num_cpus": self._free_cpus, "memory": int(size["memory"])}
        self._turns = threading.Condition()
        self._processes = set[psutil.Process]()
        config = config.model_copy(update={"num_cpus": self._free_cpus})
        super().__init__(config, log, needs=replace(needs, other_inputs=None), link=link)

    def _answers(
        self, work: Callable[[], Iterator[Any]], options: dict[str, Any]
    ) -> Generator[Any, None, None]:
        """Stay within this command's CPUs. A run that asks for too much is tried with all there is."""
        options = options | {name: min(options[name], most) for name, most in self._most.items()}
        with (
            self._holding(options["num_cpus"]),
            closing(super()._answers(work, options)) as answers,
        ):
            for answer in answers:
                if isinstance(answer, WorkerId):
                    with suppress(psutil.NoSuchProcess):  # the next answer reports that
                        worker = psutil.Process(answer.pid)
                        self._processes.add(worker)
                        OUTSIDE_WORKERS.add(worker)
                yield answer

    @contextmanager
    def _holding(self, cpus: int) -> Iterator[None]:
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
        """Leave Ray, and wait until the workers have ended, so that their files can be removed."""
        super().close()
        workers = list(self._processes)
        OUTSIDE_WORKERS.difference_update(workers)
        for worker in workers:
            with suppress(psutil.NoSuchProcess):
                worker.kill()
        psutil.wait_procs(workers, timeout=STOP_SECONDS)
