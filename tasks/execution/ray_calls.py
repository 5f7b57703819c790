"""Everything that the executor asks of Ray, in a process that is connected to it.

Ray's retries are off: the thread that waits for a batch notices a dead worker and decides what to
repeat. Work and results pass as pickles, so this process need not import any model.
"""

from __future__ import annotations

import pickle  # noqa: TID251 - only between our own processes, as Ray does itself
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from typing import Any, TypeVar

from quorumlab.sim_core.errors import Interrupted, ServiceLost, ServiceUnavailable, WorkerDied
from quorumlab.sim_core.text.messages import shortened, without_logins

POLL_SECONDS = 1.0
SEGMENTS_AHEAD = 4
"""Objects that a worker may be ahead of the driver before it waits."""
Result = TypeVar("Result")
Options = Mapping[str, Any]
"""Ray's options of a task."""


def simulate_runs(work: bytes) -> Iterator[bytes]:
    """Call a pickled generator function in a worker, and pickle what it yields."""
    for answer in pickle.loads(work)():  # noqa: S301
        yield pickle.dumps(answer)


def wait_for_a_node() -> None:
    """Do nothing. While this task is pending, an autoscaler counts it."""


class RayCalls:
    """Calls Ray, and raises quorumlab's errors in place of Ray's. Threads may share it."""

    def __init__(self) -> None:
        import ray

        self._ray: Any = ray  # its stubs know neither streaming nor back-pressure
        self._task = self._ray.remote(
            max_retries=0,
            num_returns="streaming",
            _generator_backpressure_num_objects=SEGMENTS_AHEAD,
        )(simulate_runs)
        self._placeholder = self._ray.remote(max_retries=0)(wait_for_a_node)
        self._placeholders: list[Any] = []
        self._streams = set[Any]()
        self._is_closed = False

    def nodes(self) -> list[dict[str, Any]]:
        """Return the nodes, dead ones included."""
        with self._translating():
            return list(self._ray.nodes())

    def figures(self) -> dict[str, float]:
        """Return the resources in use."""
        with self._translating():
            total = self._ray.cluster_resources()
            free = self._ray.available_resources()
        used = {name: total[name] - free.get(name, 0.0) for name in total}
        n_nodes = sum(name.startswith("node:") and not name.endswith("__") for name in total)
        return {
            "ray_nodes": float(n_nodes),
            "ray_cpus_in_use": used.get("CPU", 0.0),
            "ray_object_store_megabytes_in_use": used.get("object_store_memory", 0.0) / 1e6,
        }

    def call(self, function: Callable[[], Result]) -> Result:
        """Return the result of a function that uses Ray. Without a connection, Ray would start anew."""
        with self._translating():
            return function()

    def within(
        self, manager: Callable[[], AbstractContextManager[Result]]
    ) -> AbstractContextManager[Result]:
        """Enter a context that uses Ray."""
        return manager()

    def stream(self, work: bytes, options: Options) -> Generator[bytes, None, None]:
        """Yield what `simulate_runs` yields in a task, and no bytes after each second without news.

        If the caller stops early, the task's worker is killed.
        """
        with self._translating():
            stream = self._task.options(**options).remote(work)
            self._streams.add(stream)
            try:
                if self._is_closed:  # closed during submission
                    self.close()
                while True:
                    if not self._ray.wait([stream], timeout=POLL_SECONDS)[0]:
                        yield b""
                    elif (reference := next(stream, None)) is not None:
                        yield self._ray.get(reference)
                    else:
                        return
            except GeneratorExit:
                self._ray.cancel(stream, force=True)
                raise
            finally:
                self._streams.discard(stream)

    def demand(self, n_tasks: int, options: Options) -> None:
        """Keep so many empty tasks pending, which only a new node may execute.

        They take nothing from real tasks. Unlike `request_resources`, they add up over commands, and
        end with this process, however that ends.
        """
        with self._translating():
            pending = self._placeholders
            if pending:
                _, pending = self._ray.wait(pending, num_returns=len(pending), timeout=0)
            while len(pending) > n_tasks:
                self._ray.cancel(pending.pop())
            if n_more := n_tasks - len(pending):
                present = ",".join(sorted(node["NodeID"] for node in self.nodes() if node["Alive"]))
                elsewhere = {"ray.io/node-id": f"!in({present})"}
                task = self._placeholder.options(**options, label_selector=elsewhere)
                pending += [task.remote() for _ in range(n_more)]
            self._placeholders = pending

    def close(self) -> None:
        """Cancel all tasks and end the workers that execute them."""
        self._is_closed = True
        for task in [*self._streams, *self._placeholders]:
            self._ray.cancel(task, force=True)

    @contextmanager
    def _translating(self) -> Iterator[None]:
        try:
            yield
        except self._ray.exceptions.RayError as error:
            raise self._translated(error) from error

    def _translated(self, error: Exception) -> Exception:
        """Return the quorumlab error for a Ray error."""
        errors = self._ray.exceptions
        reason = first_line(error)
        dead = errors.WorkerCrashedError, errors.ActorDiedError, errors.OutOfMemoryError
        if isinstance(error, errors.TaskCancelledError):
            return Interrupted("the task was cancelled in Ray")
        if isinstance(error, errors.NodeDiedError):
            return WorkerDied(reason="its node is dead or out of reach")
        if isinstance(error, (*dead, errors.ObjectLostError)):
            return WorkerDied(reason=reason)
        if isinstance(error, errors.RuntimeEnvSetupError):
            lines = str(error).strip().splitlines()
            said = " ".join(line for line in lines if "ERROR:" in line) or lines[-1]
            return ServiceUnavailable(
                f"Ray cannot set up a node: {shortened(without_logins(said), 600)}. Check `requirements`, "
                "and that the nodes have pip and reach a package index"
            )
        if isinstance(error, errors.RayTaskError):  # raised by our own code
            cause = getattr(error, "cause", None)
            return (
                ServiceUnavailable(str(cause)) if isinstance(cause, ServiceUnavailable) else error
            )
        return ServiceLost(reason=reason)


def job_named(name: str) -> Any:
    """Return the `job_config` that gives this process's job a name in Ray's dashboard."""
    from ray.job_config import JobConfig

    return JobConfig(metadata={"job_name": name})


def first_line(error: BaseException) -> str:
    """Return the first line of an error's text, or its name where it has none."""
    return (str(error).strip().splitlines() or [type(error).__name__])[0].rstrip(".")
