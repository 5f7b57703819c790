"""Execute batches on a local Ray instance or an existing cluster.

Each batch is one streaming task. Ray's retries are off: the thread that waits for a batch notices a dead
worker and decides what to repeat.
"""

from __future__ import annotations

import logging
import os
import secrets
import signal
import socket
import sys
import tempfile
import threading
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.sim_core.config.experiment import NO_RAY_CLIENT
from quorumlab.sim_core.errors import (
    ExecutorStartError,
    Interrupted,
    RayNodeDiffers,
    RayUnreachable,
    ServiceLost,
    ServiceUnavailable,
    UserError,
    WorkerDied,
)
from quorumlab.sim_core.machine.operating_system import MAX_SOCKET_PATH, MIB, usable_processors
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.runs.batch import Item, Job
from quorumlab.sim_core.runs.simulate import Segment
from quorumlab.sim_core.text.messages import listed, shortened, without_logins
from quorumlab.tasks.execution.executor import CLOSED, WORKER_ENVIRONMENT, Executor
from quorumlab.tasks.execution.quiet_ray import messages_to, quiet_ray, token_file
from quorumlab.tasks.execution.ray_capacity import Capacity
from quorumlab.tasks.execution.ray_worker import PACKED, LacksLibraries, program, simulate_on_node
from quorumlab.tasks.monitoring.logs import LogTarget
from quorumlab.tasks.monitoring.utilisation import WorkerId

LOCAL_SETTINGS = {
    # Workers import this before Ray puts the current folder on their search path.
    "RAY_preload_python_modules": "quorumlab.tasks.execution.ray_worker",
    # Use 127.0.0.1, on Linux too. Other addresses change with Wi-Fi and VPNs.
    "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",
    # Under `uv run`, Ray would copy the current folder and install it again for its workers.
    "RAY_ENABLE_UV_RUN_RUNTIME_ENV": "0",
}
MAX_TMPDIR = MAX_SOCKET_PATH - 68
"""Ray adds up to 68 bytes for the paths of its sockets."""
PACKAGE = Path(__file__).parents[2]
"""Shipped to the workers of a cluster, so that they run the same code as the driver."""
NOT_SHIPPED = ["**/__pycache__/**", "/flows", "/conf", "/dashboard"]
CONNECT_SECONDS = 10.0
POLL_SECONDS = 2.0
LOG = logging.getLogger("quorumlab.experiment")
SEGMENTS_AHEAD = 4
"""Objects that a worker may be ahead of the driver before it waits."""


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
        yield RayExecutor(config, log, is_local=False, needs=needs, warn=warn)
        return
    handler = signal.getsignal(signal.SIGTERM)
    if config.kind == "ray_cluster":
        find_token()
        _connect(config.address, needs or Needs())
    else:
        invent_token()
        _start_local(config)
    if handler is not None and threading.current_thread() is threading.main_thread():
        signal.signal(signal.SIGTERM, handler)  # Ray has replaced it
    try:
        is_local = config.kind == "ray_local"
        with messages_to(LOG):
            yield RayExecutor(config, log, is_local=is_local, needs=needs, warn=warn)
    finally:
        sys.modules["ray"].shutdown()


class RayExecutor(Executor):
    """Executes each batch as one streaming task on the Ray that this process is connected to."""

    def __init__(
        self,
        config: ExecutorConfig,
        log: LogTarget | None = None,
        *,
        is_local: bool = True,
        needs: Needs | None = None,
        warn: Callable[[str], None] = LOG.warning,
    ) -> None:
        """Without `is_local`, workers check that they would simulate what was planned."""
        import ray

        self._ray: Any = ray
        self._config, self._log = config, log
        self._is_local, self._is_closed = is_local, False
        needs = needs or Needs()
        self._needs = replace(needs, cpus=needs.cpus * config.partitions)
        self._capacity, self._warn = Capacity(self._needs, config.wait_seconds, warn), warn
        self._installs = False
        """Whether a node has lacked a library. Installing takes minutes, so it is not done before."""
        self._streams = set[Any]()
        self._seen = set[WorkerId]()
        remote: Any = ray.remote  # its stubs know neither streaming nor back-pressure
        self._remote = remote(
            num_cpus=self._needs.cpus,
            memory=needs.memory_mb and needs.memory_mb * MIB,
            max_retries=0,
            num_returns="streaming",
            _generator_backpressure_num_objects=SEGMENTS_AHEAD,
        )(simulate_on_node)

    @property
    def max_in_flight(self) -> int:  # type: ignore[override]  # a cluster grows and shrinks
        """One batch more than Ray has room for, so that an autoscaler sees demand."""
        if self._config.max_in_flight:
            return self._config.max_in_flight
        n_runs = self._capacity.runs_at_once(self._ray.nodes())
        if self._config.num_cpus:
            n_runs = min(n_runs, self._config.num_cpus // self._needs.cpus)
        return max(1, n_runs) + 1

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
            total, free = self._ray.cluster_resources(), self._ray.available_resources()
        except self._ray.exceptions.RayError as error:
            raise OSError(first_line(error)) from error
        used = {name: total[name] - free.get(name, 0.0) for name in total}
        n_nodes = sum(name.startswith("node:") and not name.endswith("__") for name in total)
        return {
            "ray_nodes": float(n_nodes),
            "ray_cpus_in_use": used.get("CPU", 0.0),
            "ray_object_store_megabytes_in_use": used.get("object_store_memory", 0.0) / 1e6,
        }

    def execute(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Yield the segments of the jobs as they are produced. Call `placed` when the worker starts."""
        installs = self._installs
        lacking = yield from self._attempt(jobs, placed, installs=installs)
        if lacking and self._needs.requirements and not installs:
            if not self._installs:
                self._installs = True
                self._warn(f"node {lacking.node} lacks libraries, so Ray installs the requirements")
            lacking = yield from self._attempt(jobs, placed, installs=True)
        if lacking:
            raise RayNodeDiffers(node=lacking.node, reason=lacking.reason)

    def _attempt(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None], *, installs: bool
    ) -> Generator[Item, None, LacksLibraries | None]:
        task, planned_by = self._remote, None if self._is_local else program(jobs[0][0].config)
        if installs:
            task = task.options(runtime_env={"pip": list(self._needs.requirements)})
        stream: Any = None
        try:
            stream = task.remote(list(jobs), planned_by, self._log, is_installed=installs)
            self._streams.add(stream)
            if self._is_closed:  # closed during submission
                self.close()
            while not (self._is_local or self._ray.wait([stream], timeout=POLL_SECONDS)[0]):
                self._capacity.check(self._ray.nodes())
            worker = self._ray.get(next(stream))
            if isinstance(worker, LacksLibraries):
                return worker
            self._seen.add(worker)
            placed(worker)
            settings = {spec.run_key: spec.config for spec, _ in jobs}
            for reference in stream:
                for item in self._ray.get(reference):
                    self._expect_same_inputs(settings[item.run_key], item, worker)
                    yield item
        except self._ray.exceptions.RayError as error:
            raise self._translated(error) from error
        except (GeneratorExit, ServiceUnavailable):  # no more of it is needed
            self._ray.cancel(stream, force=True)
            raise
        finally:
            self._streams.discard(stream)
        return None

    def _expect_same_inputs(self, settings: Any, item: Item, worker: WorkerId) -> None:
        """Refuse a result from files that nobody knew of before the run, and that differ here."""
        if not (self._needs.other_inputs and isinstance(item, Segment) and item.details):
            return
        if names := self._needs.other_inputs(settings, item.details):
            reason = f"it has another {listed(names)} (if that is no input, add it to ignore=[...])"
            raise RayNodeDiffers(node=worker.node, reason=reason)

    def close(self) -> None:
        """Cancel all jobs and end the workers that execute them."""
        self._is_closed = True
        for stream in list(self._streams):
            self._ray.cancel(stream, force=True)

    def _translated(self, error: Exception) -> Exception:
        """Return the quorumlab error for a Ray error."""
        errors, reason = self._ray.exceptions, first_line(error)
        dead = errors.WorkerCrashedError, errors.ActorDiedError, errors.OutOfMemoryError
        if isinstance(error, errors.TaskCancelledError):
            return Interrupted(CLOSED)
        if isinstance(error, (*dead, errors.ObjectLostError, errors.NodeDiedError)):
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


def invent_token() -> None:
    """Create a token, so that only this process and its children can use Ray.

    Call this before Ray is imported, which reads these variables once.
    """
    if "RAY_AUTH_MODE" not in os.environ:
        os.environ["RAY_AUTH_MODE"] = "token"
        os.environ.setdefault("RAY_AUTH_TOKEN", secrets.token_hex(32))


def find_token() -> None:
    """Make Ray use the user's cluster token. Call this before Ray is imported.

    Raises:
        UserError: there is no token, and RAY_AUTH_MODE is not set.
    """
    if "RAY_AUTH_MODE" in os.environ:
        return
    file = token_file()
    if not os.environ.get("RAY_AUTH_TOKEN") and not file.is_file():
        raise UserError(
            f"executor=ray_cluster: no token in RAY_AUTH_TOKEN or {file}. Set the one that the cluster was "
            "started with. A cluster without a token runs code for anyone who can reach it. If yours has "
            "none on purpose, set RAY_AUTH_MODE=disabled"
        )
    os.environ["RAY_AUTH_MODE"] = "token"


def n_cpus(config: ExecutorConfig) -> int:
    """Return the number of processors for a local Ray instance."""
    return max(config.num_cpus or usable_processors(), config.partitions)


def _start_local(config: ExecutorConfig) -> None:
    folder = tempfile.gettempdir()
    sockets = {"RAY_TMPDIR": folder if len(os.fsencode(folder)) <= MAX_TMPDIR else "/tmp"}  # noqa: S108  # nosec B108
    settings = WORKER_ENVIRONMENT | LOCAL_SETTINGS | sockets
    inherited = {k: v for k, v in settings.items() if k not in os.environ}
    os.environ.update(inherited)  # in a runtime environment it would cost workers a second each
    try:
        _init(
            ExecutorStartError,
            address="local",
            num_cpus=n_cpus(config),
            resources={"TPU": 0},  # Ray would ask a metadata address about a TPU
            object_store_memory=config.object_store_mb * 1024 * 1024,
            include_dashboard=config.dashboard,
        )
    finally:
        for name in inherited:
            del os.environ[name]


def _connect(address: str, needs: Needs) -> None:
    """Connect to a cluster, to which this machine belongs, and have it fetch our code and the model."""
    place = os.environ.get("RAY_ADDRESS", address) if address == "auto" else address
    if "://" in place:
        raise UserError(f"RAY_ADDRESS: {NO_RAY_CLIENT}")
    if ":" in place:  # Ray itself tries for minutes
        host, _, port = place.rpartition(":")
        try:
            socket.create_connection((host.strip("[]"), int(port)), CONNECT_SECONDS).close()
        except (OSError, ValueError) as error:
            raise RayUnreachable(place=place, reason=first_line(error)) from error
    with tempfile.TemporaryDirectory(prefix="quorumlab-") as temporary:
        packed = Path(temporary, PACKED)
        packed.mkdir()
        (packed / "__init__.py").touch()
        if needs.pack is not None:
            needs.pack(packed)
        modules = [str(PACKAGE), str(packed)]
        code = {"py_modules": modules, "excludes": NOT_SHIPPED, "env_vars": WORKER_ENVIRONMENT}
        _init(RayUnreachable, place, address=address, runtime_env=code)


def _init(failure: type[ServiceUnavailable], place: str = "", **settings: Any) -> None:
    try:
        import ray

        with quiet_ray():
            ray.init(log_to_driver=False, logging_level=logging.ERROR, **settings)
    except Exception as error:  # Ray also raises plain `Exception`
        raise failure(what="Ray", place=place, reason=first_line(error)) from error


def first_line(error: BaseException) -> str:
    """Return the first line of an error's text, or its name where it has none."""
    return (str(error).strip().splitlines() or [type(error).__name__])[0].rstrip(".")
