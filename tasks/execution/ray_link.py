"""Use a Ray that outlives this command through a child process, `ray_link_process`.

Ray ends a connected process when its head or node dies, and reads its token only once. With a child
in between, a command can say what has happened, and a notebook survives and can use another Ray
afterwards.

    driver: RayLink  <- Unix socket ->  child: RayCalls  <- Ray ->  workers

1. `RayLink` starts the child, with the variables that this Ray needs, such as its token.
2. `connect` has the child import Ray and join it.
3. Each call opens a connection of its own to the child, so the threads of the batches do not wait
   for each other. Work and results pass through as bytes, and the child imports no model.
4. When the driver hangs up or is killed, the child exits, and Ray ends its tasks.

For example, if the cluster's head stops during a sweep, Ray ends the child. The driver's next call
raises `ServiceLost`, and the experiment can be resumed later. The driver itself
is not connected, so it must not call Ray. `call` and `within` have the child do that.
"""

from __future__ import annotations

import logging
import os
import resource
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from multiprocessing.connection import Client, Connection
from pathlib import Path
from typing import Any

from quorumlab.sim_core.errors import ServiceLost
from quorumlab.sim_core.system.folders.temporary import TemporaryFolder
from quorumlab.sim_core.system.machine.worker_environment import WORKER_ENVIRONMENT
from quorumlab.tasks.child_process import ChildProcess
from quorumlab.tasks.execution.quiet_ray import folder_for_sockets
from quorumlab.tasks.execution.ray_calls import Options, Result
from quorumlab.tasks.execution.ray_link_process import CALLS, LEAVE_SECONDS, OFFER

PROGRAM = "quorumlab.tasks.execution.ray_link_process"
DEFAULTS = {
    "RAY_USAGE_STATS_ENABLED": "0",
    # KubeRay raises this where a head can come back.
    "RAY_gcs_rpc_server_reconnect_timeout_s": "20",
}
GONE = "its head, or its node on this machine, has stopped"
OPEN_FILES = 4_096
"""Each batch in flight has a socket."""
LOG = logging.getLogger("quorumlab.experiment")


class RayLink:
    """Has the methods of `RayCalls`. They raise `ServiceLost` once the child has ended."""

    def __init__(self, environment: Mapping[str, str], name: str) -> None:
        """Start the child with the variables that Ray needs, and a name for its job. It ends with this process."""
        allowed, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        if 0 <= allowed < OPEN_FILES:
            resource.setrlimit(resource.RLIMIT_NOFILE, (min(OPEN_FILES, most), most))
        self._folder = TemporaryFolder(Path(folder_for_sockets()))
        self.offer = self._folder.path / OFFER
        """The socket at which workers get this command's environment."""
        self._child = ChildProcess(
            PROGRAM,
            str(self._folder.path),
            name,
            environment={**DEFAULTS, **environment},
            on_line=lambda line: LOG.info("Ray: %s", line),
        )

    def connect(
        self, address: str, runtime_env: Options, nice: int = 0, trial_seconds: float | None = None
    ) -> None:
        """Join a Ray. With `trial_seconds`, also start a worker, and allow that long for each.

        Raises:
            OSError: that has failed.
        """
        variables = os.environ | WORKER_ENVIRONMENT
        self._child.connection.send(
            (address, runtime_env, variables, nice, trial_seconds is not None)
        )
        self._await_step(None)  # slow imports say nothing about Ray
        self._await_step(trial_seconds)
        if trial_seconds is not None:
            self._await_step(trial_seconds)

    def _await_step(self, seconds: float | None) -> None:
        if not self._child.connection.poll(seconds):
            raise TimeoutError(f"no answer within {seconds:g} s")
        try:
            failure = self._child.connection.recv()
        except EOFError:
            failure = f"Ray ended the attempt: {self._child.cause_of_death()}"
        if failure:
            raise ConnectionError(failure)

    def nodes(self) -> list[dict[str, Any]]:
        """Return the nodes, dead ones included."""
        with self._calling("nodes") as call:
            return list(_answer(call))

    def figures(self) -> dict[str, float]:
        """Return the resources in use."""
        with self._calling("figures") as call:
            return dict(_answer(call))

    def demand(self, n_tasks: int, options: Options) -> None:
        """Keep so many empty tasks pending."""
        with self._calling("demand", n_tasks, options) as call:
            _answer(call)

    def call(self, function: Callable[[], Result]) -> Result:
        """Return the result of a function that uses Ray, which the child calls."""
        with self._calling("call", function) as call:
            result: Result = _answer(call)
            return result

    @contextmanager
    def within(self, manager: Callable[[], AbstractContextManager[Result]]) -> Iterator[Result]:
        """Have the child stay in a context that uses Ray while the block lasts, and yield its value."""
        with self._calling("within", manager) as call:
            yield _answer(call)

    def stream(self, work: bytes, options: Options) -> Generator[bytes, None, None]:
        """Yield what a task yields."""
        with self._calling("stream", work, options) as call:
            del work  # its checkpoints may be large
            while _answer(call):
                yield call.recv_bytes()

    def close(self) -> None:
        """End the child. Ray then ends its tasks and their workers."""
        self._child.hang_up()
        self._child.wait(LEAVE_SECONDS)
        self._child.close()
        self._folder.close()

    @contextmanager
    def _calling(self, *request: Any) -> Iterator[Connection]:
        try:
            with Client(str(self._folder.path / CALLS)) as call:
                call.send(request)
                del request
                yield call
        except (EOFError, OSError) as error:
            LOG.info("the link to Ray has failed: %r", error)
            raise ServiceLost(reason=GONE) from error


def _answer(call: Connection) -> Any:
    if isinstance(answer := call.recv(), Exception):
        raise answer
    return answer
