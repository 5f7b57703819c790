"""Bring the large checkpoints from which runs resume to a node that cannot see the workspace.

Such a checkpoint may not fit into Ray's object store, so it cannot travel with the task (see
`runs/large_states.py`). A task cannot call the driver either. So the two meet at a small actor, the
*relay*:

1. The task gets a stand-in for the parts of each checkpoint, which has the relay's name.
2. When a run begins, the task starts the relay on its own node, and tells it the run's key.
3. A thread on the driver's host finds the relay by its name, and puts that run's parts into it. The
   relay holds `PARTS_AHEAD` of them, so a checkpoint of 1 GiB needs only a few MiB on the way.
4. After the last part, the thread says whether the file still had the hash that was signed.
"""

from __future__ import annotations

import logging
import queue
import secrets
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from quorumlab.sim_core.errors import CheckpointMismatch
from quorumlab.sim_core.runs.large_states import Parts

LOG = logging.getLogger("quorumlab.runs")
PARTS_AHEAD = 4
POLL_SECONDS = 0.5
END = b""
Message = tuple[str, bytes | None]
"""A run's key with a part, with `END` after the last, or with None if its file has changed."""


@contextmanager
def relayed(large: Mapping[str, Parts]) -> Iterator[dict[str, Parts]]:
    """Yield the parts of each run's checkpoint in a form that any node can read while the block lasts."""
    receiver = _Receiver(f"checkpoints-{secrets.token_hex(8)}", set(large))
    ended = threading.Event()
    sender = threading.Thread(target=_send, args=(receiver.name, large, ended), daemon=True)
    sender.start()
    try:
        yield {run_key: _RelayedParts(receiver, run_key) for run_key in large}
    finally:
        ended.set()
        sender.join(4 * POLL_SECONDS)


class _Relay:
    """The actor."""

    def __init__(self) -> None:
        self._wanted = queue.Queue[str]()
        self._messages = queue.Queue[Message](PARTS_AHEAD)

    def want(self, run_key: str) -> None:
        self._wanted.put(run_key)

    def wanted(self) -> str:
        return self._wanted.get()

    def put(self, message: Message) -> None:
        self._messages.put(message)

    def get(self) -> Message:
        return self._messages.get()


@dataclass
class _Receiver:
    """The worker's end, which the jobs of a batch share."""

    name: str
    unread: set[str]
    relay: Any = None

    def parts(self, run_key: str) -> Iterator[bytes]:
        import ray
        from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

        if self.relay is None:
            here = NodeAffinitySchedulingStrategy(ray.get_runtime_context().get_node_id(), False)
            kind: Any = ray.remote(_Relay)
            self.relay = kind.options(
                name=self.name, num_cpus=0, max_concurrency=2, scheduling_strategy=here
            ).remote()
        ray.get(self.relay.want.remote(run_key))
        while (message := ray.get(self.relay.get.remote())) != (run_key, END):
            if message == (run_key, None):
                path = f"of run {run_key[:12]}"
                raise CheckpointMismatch(path=path, expected="the signed file", found="a change")
            if message[0] == run_key:  # and not the rest of a run that has given up
                yield message[1]
        self.unread.discard(run_key)
        if not self.unread:
            ray.kill(self.relay)


@dataclass(frozen=True)
class _RelayedParts:
    receiver: _Receiver
    run_key: str

    def __iter__(self) -> Iterator[bytes]:
        return self.receiver.parts(self.run_key)


def _send(name: str, large: Mapping[str, Parts], ended: threading.Event) -> None:
    """Send what the worker wants, until the relay or the batch has ended."""
    import ray

    relay: Any = None
    while relay is None:
        if ended.wait(POLL_SECONDS):
            return
        with suppress(ValueError, ray.exceptions.RayError):  # the worker has not started it yet
            relay = ray.get_actor(name)

    def result(call: Any) -> Any:
        while not ended.is_set():
            with suppress(ray.exceptions.GetTimeoutError):
                return ray.get(call, timeout=POLL_SECONDS)
        raise ray.exceptions.TaskCancelledError

    try:
        while True:
            run_key = result(relay.wanted.remote())
            for part in _ended(large[run_key]):
                result(relay.put.remote((run_key, part)))
    except ray.exceptions.RayError as error:  # a worker that still waits gets an error of its own
        LOG.debug("the relay of checkpoints has ended: %s", type(error).__name__)
    finally:
        ray.kill(relay)


def _ended(parts: Parts) -> Iterator[bytes | None]:
    """Yield parts, and then whether they were the signed ones."""
    try:
        yield from filter(None, parts)  # an empty one, of a file that was cut, is not the end
    except CheckpointMismatch as error:
        LOG.warning("%s", error)
        yield None
    else:
        yield END
