"""Execute each batch as one streaming Ray task.

A command can use three kinds of Ray instance:

- A private instance, which the command starts and stops (`start.py`, `quiet_ray.py`). The driver
  calls it directly (`calls.py`).
- The instance of `quorumlab up`, which the experiments of a workspace share (`shared_ray.py`,
  `shared_executor.py`).
- A cluster.

The driver calls the last two through a child process (`link.py`).

A batch goes through these steps:

1. The driver submits a task that requests the CPUs, memory and GPUs of one run. While it is
   pending, `capacity.py` checks that some node is large enough, because Ray itself would wait
   indefinitely.
2. On a cluster, the worker first checks that its node has the same code and data as the driver
   (`worker.py`). If the node's code or data differ, the node gets no more work (`nodes.py`), and
   the batch is submitted again. If the node only lacks libraries, Ray first installs the model's
   `requirements`.
3. The worker streams its segments back. Nodes need no access to the workspace: checkpoints are sent
   with the task, or through `relay.py` if they are large.

For example, if an input file has different content on one node, the user gets one warning, and the
other nodes take over that node's work.

Ray's automatic retries are disabled, because they would repeat a batch from its start. If a worker
or node dies, the executor raises `WorkerDied`, and `simulate_batch` resumes the runs from their
checkpoints.

Prefect's task runner for Ray is not used, because its overhead exceeds the duration of a small run,
and because it hides retries.
"""

from __future__ import annotations

import pickle  # noqa: TID251 - only between our own processes, as Ray does itself
import signal
import sys
import threading
import time
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import partial
from typing import Any

from quorumlab.sim_core.errors import Interrupted, ServiceLost, WorkerDied
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.runs.large_states import LargeCheckpoint
from quorumlab.sim_core.runs.simulate import Segment
from quorumlab.sim_core.runs.worker.batch import Item, Job
from quorumlab.sim_core.runs.worker.watch import Heartbeat
from quorumlab.sim_core.settings import ExecutorConfig
from quorumlab.sim_core.system.log import BothLoggers
from quorumlab.sim_core.system.machine.operating_system import MIB
from quorumlab.sim_core.text.messages import listed
from quorumlab.tasks.executors.executor import CLOSED, WatchedExecutor
from quorumlab.tasks.executors.ray.calls import RayCalls
from quorumlab.tasks.executors.ray.capacity import Capacity, sizes_of
from quorumlab.tasks.executors.ray.link import RayLink
from quorumlab.tasks.executors.ray.nodes import UsableNodes
from quorumlab.tasks.executors.ray.quiet_ray import messages_to
from quorumlab.tasks.executors.ray.relay import relayed
from quorumlab.tasks.executors.ray.start import link_to_cluster, start_local
from quorumlab.tasks.executors.ray.worker import UnfitNode, program, simulate_on_node
from quorumlab.tasks.monitoring.logs import LogTarget
from quorumlab.tasks.monitoring.utilisation import WorkerId

LOG = BothLoggers("quorumlab.experiment")
DEMAND_SECONDS = 1.0
MAX_DEMAND = 1_000
"""Ray's autoscaler considers at most this many pending tasks."""


@contextmanager
def ray_executor(
    config: ExecutorConfig,
    log: LogTarget | None = None,
    needs: Needs | None = None,
    warn: Callable[[str], None] = LOG.warning,
) -> Iterator[RayExecutor]:
    """Start Ray or connect to a cluster, and yield an executor for the duration of the block.

    If this process is already connected to Ray, as a notebook may be, that instance is used and
    left running.

    Args:
        config: The executor settings.
        log: Where the workers write their logs.
        needs: The resources and environment that the runs require.
        warn: Called with warnings about the cluster's nodes.

    Raises:
        UserError: the cluster's token is missing.
        ServiceUnavailable: Ray does not start, or there is no cluster.
    """
    if "ray" in sys.modules and sys.modules["ray"].is_initialized():
        with closing(RayExecutor(config, log, is_local=False, needs=needs, warn=warn)) as executor:
            yield executor
        return
    if config.uses_other_machines:
        with link_to_cluster(
            config.address, needs or Needs(), log.experiment if log else ""
        ) as link:
            yield RayExecutor(config, log, is_local=False, needs=needs, warn=warn, link=link)
        return
    handler = signal.getsignal(signal.SIGTERM)
    start_local(config)
    if handler is not None and threading.current_thread() is threading.main_thread():
        signal.signal(signal.SIGTERM, handler)  # Ray has replaced the handler
    try:
        with messages_to(LOG):
            yield RayExecutor(config, log, needs=needs, warn=warn)
    finally:
        sys.modules["ray"].shutdown()


def _resources(needs: Needs) -> dict[str, Any]:
    """Return the resources that a batch requests from Ray."""
    return {"num_cpus": needs.cpus, "memory": (needs.memory_mb or 0) * MIB, "num_gpus": needs.gpus}


class RayExecutor(WatchedExecutor):
    """Executes batches through a `RayLink`, or on the Ray instance that this process uses."""

    def __init__(
        self,
        config: ExecutorConfig,
        log: LogTarget | None = None,
        *,
        is_local: bool = True,
        needs: Needs | None = None,
        warn: Callable[[str], None] = LOG.warning,
        link: RayLink | None = None,
    ) -> None:
        """Create an executor for a Ray instance that is already running.

        Args:
            config: The executor settings.
            log: Where the workers write their logs.
            is_local: Whether all workers run on this machine. If False, each worker first checks
                that its node has the same code and data as the driver.
            needs: The resources and environment that the runs require.
            warn: Called with warnings about the cluster's nodes.
            link: The link to Ray. If None, this process calls Ray directly.
        """
        self._ray = link or RayCalls()
        self._nodes = UsableNodes(self._ray.nodes, config.address, LOG.info if is_local else warn)
        self._config = config
        self._log = log
        self._is_local = is_local
        self._is_closed = False
        needs = needs or Needs()
        self._needs = replace(needs, cpus=needs.cpus * config.partitions)
        self._capacities: dict[tuple[int, int | None, float], Capacity] = {}
        self._warn = warn
        self._installs = False
        """Whether tasks install the model's requirements.

        Installing takes minutes, so this is enabled only once a library is found missing on a node.
        """
        self._seen = set[WorkerId]()
        self._last_resources = _resources(self._needs)
        self._next_demand = time.monotonic() + DEMAND_SECONDS

    @property
    def max_in_flight(self) -> int:  # type: ignore[override]  # a cluster grows and shrinks
        """The number of batches that Ray can execute at once, plus one.

        The extra batch ensures that no worker has to wait for the driver.
        """
        if self._config.max_in_flight:
            return self._config.max_in_flight
        n_runs = self._capacity(self._needs).runs_at_once(self._nodes())
        if self._config.num_cpus:
            n_runs = min(n_runs, self._config.num_cpus // self._needs.cpus)
        return max(1, n_runs) + 1

    def show_demand(self, count: Callable[[], int]) -> None:
        """Report the waiting batches to a cluster's autoscaler.

        If `executor.num_cpus` is set, report only as many batches as that limit leaves room for.
        """
        if self._is_local or self._config.max_in_flight:
            # With `max_in_flight`, the autoscaler already sees all batches that may be in flight.
            return
        if time.monotonic() < self._next_demand:
            return
        n_batches = count()
        self._next_demand = time.monotonic() + DEMAND_SECONDS
        if self._config.num_cpus:
            allowed = self._config.num_cpus // self._last_resources["num_cpus"]
            n_batches = min(n_batches, max(0, allowed - self.max_in_flight))
        self._ray.demand(min(n_batches, MAX_DEMAND), self._last_resources)

    def node_sizes(self) -> list[tuple[float, float, float]]:
        """Return the CPUs, MiB and GPUs of each live node."""
        return sizes_of(self._nodes())

    def _capacity(self, needs: Needs) -> Capacity:
        new = Capacity(needs, self._config.wait_seconds, self._warn)
        return self._capacities.setdefault((needs.cpus, needs.memory_mb, needs.gpus), new)

    def _workers(self) -> str:
        """Describe the number of workers that have received a batch."""
        workers = "1 Ray worker" if len(self._seen) == 1 else f"{len(self._seen)} Ray workers"
        n_nodes = len({worker.node for worker in self._seen})
        return f"{workers} on {n_nodes} nodes" if n_nodes > 1 else workers

    def figures(self) -> dict[str, float]:
        """Return the Ray resources in use.

        Raises:
            OSError: Ray has stopped.
        """
        try:
            return self._ray.figures()
        except ServiceLost as error:
            raise OSError(str(error)) from error

    def follow(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Yield the segments of the jobs as they are produced.

        `placed` is called with the worker's ID when the worker starts.
        """
        large_parts = {
            spec.run_key: checkpoint.parts
            for spec, checkpoint in jobs
            if isinstance(checkpoint, LargeCheckpoint)
        }
        if self._is_local or not large_parts:
            yield from self._execute(jobs, placed)
            return
        with self._ray.within(partial(relayed, large_parts)) as parts:
            reachable = [
                (spec, LargeCheckpoint.of(checkpoint, parts[spec.run_key]))
                if isinstance(checkpoint, LargeCheckpoint)
                else (spec, checkpoint)
                for spec, checkpoint in jobs
            ]
            yield from self._execute(reachable, placed)

    def _execute(self, jobs: Sequence[Job], placed: Callable[[WorkerId], None]) -> Iterator[Item]:
        while True:
            installs = self._installs
            if (unfit := (yield from self._attempt(jobs, placed, installs=installs))) is None:
                return
            if installs or not (unfit.lacks_libraries and self._needs.requirements):
                self._nodes.refuse(unfit.node, unfit.reason)
            elif not self._installs:
                self._installs = True
                self._warn(f"node {unfit.node} lacks libraries, so Ray installs the requirements")

    def _attempt(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None], *, installs: bool
    ) -> Generator[Item, None, UnfitNode | None]:
        planned_by = None if self._is_local else program(jobs[0][0].config)
        needs = self._needs.of_point(jobs[0][0].config)
        work = partial(
            simulate_on_node,
            list(jobs),
            planned_by,
            self._log,
            is_installed=installs,
            variables=needs.variables,
        )
        options = self._last_resources = _resources(needs)
        if installs:
            options = options | {"runtime_env": {"pip": list(self._needs.requirements)}}
        with closing(self._answers(work, options | self._nodes.options())) as answers:
            worker = next(answers)
            if isinstance(worker, UnfitNode):
                return worker
            self._seen.add(worker)
            placed(worker)
            settings = {spec.run_key: spec.config for spec, _ in jobs}
            for items in answers:
                for item in items:
                    self._check_same_inputs(settings[item.run_key], item, worker)
                    yield item if self._is_local else self._with_remote_stack(item)
        return None

    def _answers(
        self, work: Callable[[], Iterator[Any]], options: dict[str, Any]
    ) -> Generator[Any]:
        """Run `work` as a Ray task, and yield its items.

        Until the task starts, keep checking that some node is large enough for it.
        """
        has_room = self._is_local
        memory_mb = options["memory"] // MIB or None
        capacity = self._capacity(Needs(options["num_cpus"], memory_mb, options["num_gpus"]))
        try:
            with closing(self._ray.stream(pickle.dumps(work), options)) as stream:
                for answer in stream:
                    if answer:
                        has_room = True
                        capacity.note_room()
                        yield pickle.loads(answer)  # noqa: S301
                    elif not has_room:
                        capacity.check(self._nodes())
        except (Interrupted, ServiceLost, WorkerDied) as error:
            if self._is_closed:
                raise Interrupted(CLOSED) from error
            raise

    def _with_remote_stack(self, item: Item) -> Item:
        """Make a remote worker's heartbeat fetch the worker's stack trace through Ray.

        The request goes through the process that is connected to Ray.
        """
        if not isinstance(item, Heartbeat):
            return item
        return replace(
            item, look=item.look._replace(stack=partial(self._ray.call, item.look.stack))
        )

    def _check_same_inputs(self, settings: Any, item: Item, worker: WorkerId) -> None:
        """Reject a result if the run has read input files that differ on the driver's host.

        This covers the input files that were not known before the run.
        """
        if not (self._needs.other_inputs and isinstance(item, Segment) and item.details):
            return
        if names := self._needs.other_inputs(settings, item.details):
            reason = (
                f"it has different content in {listed(names)} "
                "(if that is not an input file, add it to ignore=[...])"
            )
            self._nodes.refuse(worker.node, reason)
            raise WorkerDied(reason=f"its node {worker.node} is refused")

    def close(self) -> None:
        """Cancel all jobs, and kill the workers that execute them."""
        self._is_closed = True
        self._ray.close()
