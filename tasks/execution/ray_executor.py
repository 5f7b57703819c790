"""Execute each batch as one streaming task of Ray.

There are three Rays that a command can use:

- Its own, which it starts and ends (`ray_start`, `quiet_ray`). The driver calls it directly
  (`ray_calls`).
- The Ray of `quorumlab up`, which the experiments of a workspace share (`shared_ray`,
  `shared_executor`).
- A cluster. The driver calls these last two through a child process (`ray_link`).

The way of a batch:

1. The driver submits a task that asks for the CPUs and memory of one run. While the task waits,
   `ray_capacity` checks that some node is large enough, since Ray itself would wait for ever.
2. On a cluster, the worker first checks that its node would simulate what was planned
   (`ray_worker`). A node that differs gets no more work (`ray_nodes`), and the batch is submitted
   again. If the node only lacks libraries, Ray installs the model's `requirements` first.
3. The worker streams its segments back. Nodes need no access to the workspace: checkpoints come
   with the task, or through `ray_relay` if they are large.

For example, if a node has other data in an input file, the user gets one warning, and the other
nodes do its work. Ray's own retries are off, because they would repeat a batch from its start. A
dead worker or node becomes `WorkerDied`, and `simulate_batch` resumes the runs from their
checkpoints.

Prefect's task runner for Ray is not used, because it costs more than a small run, and hides retries.
"""

from __future__ import annotations

import logging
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

from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.sim_core.errors import Interrupted, ServiceLost, WorkerDied
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.runs.batch import Item, Job
from quorumlab.sim_core.runs.large_states import LargeCheckpoint
from quorumlab.sim_core.runs.simulate import Segment
from quorumlab.sim_core.runs.watch import Heartbeat
from quorumlab.sim_core.system.machine.operating_system import MIB
from quorumlab.sim_core.text.messages import listed
from quorumlab.tasks.execution.executor import CLOSED, WatchedExecutor
from quorumlab.tasks.execution.quiet_ray import messages_to
from quorumlab.tasks.execution.ray_calls import RayCalls
from quorumlab.tasks.execution.ray_capacity import Capacity, sizes_of
from quorumlab.tasks.execution.ray_link import RayLink
from quorumlab.tasks.execution.ray_nodes import UsableNodes
from quorumlab.tasks.execution.ray_relay import relayed
from quorumlab.tasks.execution.ray_start import link_to_cluster, start_local
from quorumlab.tasks.execution.ray_worker import UnfitNode, program, simulate_on_node
from quorumlab.tasks.monitoring.logs import LogTarget
from quorumlab.tasks.monitoring.utilisation import WorkerId

LOG = logging.getLogger("quorumlab.experiment")
DEMAND_SECONDS = 1.0
MAX_DEMAND = 1_000
"""Ray's autoscaler looks at no more pending tasks than this."""


@contextmanager
def ray_executor(
    config: ExecutorConfig,
    log: LogTarget | None = None,
    needs: Needs | None = None,
    warn: Callable[[str], None] = LOG.warning,
) -> Iterator[RayExecutor]:
    """Start Ray, or connect to a cluster, while the block lasts.

    If this process already uses Ray, as a notebook may, that instance is used and left running.

    Raises:
        UserError: the token of the cluster is missing.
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
        signal.signal(signal.SIGTERM, handler)  # Ray has replaced it
    try:
        with messages_to(LOG):
            yield RayExecutor(config, log, needs=needs, warn=warn)
    finally:
        sys.modules["ray"].shutdown()


def _resources(needs: Needs) -> dict[str, Any]:
    """Return what a batch asks of Ray."""
    return {"num_cpus": needs.cpus, "memory": (needs.memory_mb or 0) * MIB}


class RayExecutor(WatchedExecutor):
    """Executes batches through a link, or on the Ray that this process is connected to."""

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
        """Without `is_local`, workers check that they would simulate what was planned."""
        self._ray = link or RayCalls()
        self._nodes = UsableNodes(self._ray.nodes, config.address, LOG.info if is_local else warn)
        self._config = config
        self._log = log
        self._is_local = is_local
        self._is_closed = False
        needs = needs or Needs()
        self._needs = replace(needs, cpus=needs.cpus * config.partitions)
        self._capacities: dict[tuple[int, int | None], Capacity] = {}
        self._warn = warn
        self._installs = False
        """Whether a node has lacked a library. Installing takes minutes, so it is not done before."""
        self._seen = set[WorkerId]()
        self._last_resources = _resources(self._needs)
        self._next_demand = time.monotonic() + DEMAND_SECONDS

    @property
    def max_in_flight(self) -> int:  # type: ignore[override]  # a cluster grows and shrinks
        """One batch more than Ray has room for, so that no worker waits for the driver."""
        if self._config.max_in_flight:
            return self._config.max_in_flight
        n_runs = self._capacity(self._needs).runs_at_once(self._nodes())
        if self._config.num_cpus:
            n_runs = min(n_runs, self._config.num_cpus // self._needs.cpus)
        return max(1, n_runs) + 1

    def show_demand(self, count: Callable[[], int]) -> None:
        """Let a cluster's autoscaler see the batches that wait, as far as they would be executed."""
        if self._is_local or self._config.max_in_flight:  # then it sees all that may be in flight
            return
        if time.monotonic() < self._next_demand:
            return
        n_batches = count()
        self._next_demand = time.monotonic() + DEMAND_SECONDS
        if self._config.num_cpus:
            allowed = self._config.num_cpus // self._last_resources["num_cpus"]
            n_batches = min(n_batches, max(0, allowed - self.max_in_flight))
        self._ray.demand(min(n_batches, MAX_DEMAND), self._last_resources)

    def node_sizes(self) -> list[tuple[float, float]]:
        """Return CPUs and MiB of each living node."""
        return sizes_of(self._nodes())

    def _capacity(self, needs: Needs) -> Capacity:
        new = Capacity(needs, self._config.wait_seconds, self._warn)
        return self._capacities.setdefault((needs.cpus, needs.memory_mb), new)

    def _workers(self) -> str:
        """Count the workers that have been given a batch."""
        workers = "1 Ray worker" if len(self._seen) == 1 else f"{len(self._seen)} Ray workers"
        n_nodes = len({worker.node for worker in self._seen})
        return f"{workers} on {n_nodes} nodes" if n_nodes > 1 else workers

    def figures(self) -> dict[str, float]:
        """Return the Ray resources in use.

        Raises:
            OSError: Ray is gone.
        """
        try:
            return self._ray.figures()
        except ServiceLost as error:
            raise OSError(str(error)) from error

    def follow(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Yield the segments of the jobs as they are produced. Call `placed` when the worker starts."""
        large = {s.run_key: each.parts for s, each in jobs if isinstance(each, LargeCheckpoint)}
        if self._is_local or not large:
            yield from self._execute(jobs, placed)
            return
        with self._ray.within(partial(relayed, large)) as parts:
            reachable = [
                (spec, LargeCheckpoint.of(each, parts[spec.run_key]))
                if isinstance(each, LargeCheckpoint)
                else (spec, each)
                for spec, each in jobs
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
                    self._expect_same_inputs(settings[item.run_key], item, worker)
                    yield item if self._is_local else self._with_remote_stack(item)
        return None

    def _answers(
        self, work: Callable[[], Iterator[Any]], options: dict[str, Any]
    ) -> Generator[Any, None, None]:
        """Yield what the work yields in a task. Until it starts, check that some node is large enough."""
        has_room = self._is_local
        capacity = self._capacity(Needs(options["num_cpus"], options["memory"] // MIB or None))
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
        """Let the process that is connected to Ray fetch the stack that a node's heartbeat offers."""
        if not isinstance(item, Heartbeat):
            return item
        return replace(
            item, look=item.look._replace(stack=partial(self._ray.call, item.look.stack))
        )

    def _expect_same_inputs(self, settings: Any, item: Item, worker: WorkerId) -> None:
        """Refuse a result from files that nobody knew of before the run, and that differ here."""
        if not (self._needs.other_inputs and isinstance(item, Segment) and item.details):
            return
        if names := self._needs.other_inputs(settings, item.details):
            reason = f"it has another {listed(names)} (if that is no input, add it to ignore=[...])"
            self._nodes.refuse(worker.node, reason)
            raise WorkerDied(reason=f"its node {worker.node} is refused")

    def close(self) -> None:
        """Cancel all jobs and end the workers that execute them."""
        self._is_closed = True
        self._ray.close()
