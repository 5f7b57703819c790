"""Send large checkpoints to a node that has no access to the workspace, so that runs can resume.

A large checkpoint may not fit into Ray's object store, so it cannot be sent with the task (see
`sim_core/runs/large_states.py`). A task cannot call the driver either. The task and the driver
therefore communicate through a small actor, the *relay*:

1. The task gets a proxy for the parts of each checkpoint. The proxy holds the relay's name.
2. When a run begins, the task starts the relay on the task's node, and sends the run key to the
   relay.
3. A thread on the driver's host finds the relay by name, and sends it the parts of that run's
   checkpoint. The relay buffers `PARTS_AHEAD` parts, so transferring a checkpoint of 1 GiB needs
   only a few MiB of memory.
4. After the last part, the thread reports whether the file still had the hash that was signed.
"""

from __future__ import annotations

import queue
import secrets
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from quorumlab.sim_core.errors import CheckpointMismatch
from quorumlab.sim_core.runs.large_states import Parts
from quorumlab.sim_core.system.log import BothLoggers

LOG = BothLoggers("quorumlab.runs")
PARTS_AHEAD = 4
POLL_SECONDS = 0.5
END = b""
Message = tuple[str, bytes | None]
"""A run key and one part of the run's checkpoint.

After the last part, the second item is `END`, or None if the file has changed.
"""


@contextmanager
def relayed(large: Mapping[str, Parts]) -> Iterator[dict[str, Parts]]:
    """Yield proxies through which any node can read the checkpoint parts during the block.

    Args:
        large: The parts of each large checkpoint, by run key.
    """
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
    """The Ray actor that passes requests to the driver's host, and parts to the worker."""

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
    """The worker's side of the relay, which the jobs of a batch share."""

    name: str
    unread: set[str]
    relay: Any = None

    def parts(self, run_key: str) -> Iterator[bytes]:
        import ray
        from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

        if self.relay is None:
            same_node = NodeAffinitySchedulingStrategy(
                ray.get_runtime_context().get_node_id(), False
            )
            actor_class: Any = ray.remote(_Relay)
            self.relay = actor_class.options(
                name=self.name, num_cpus=0, max_concurrency=2, scheduling_strategy=same_node
            ).remote()
        ray.get(self.relay.want.remote(run_key))
        while (message := ray.get(self.relay.get.remote())) != (run_key, END):
            if message == (run_key, None):
                path = f"of run {run_key[:12]}"
                raise CheckpointMismatch(path=path, expected="the signed file", found="a change")
            if message[0] == run_key:  # skip leftover parts of a run that has stopped reading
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
    """Send the checkpoints that the worker requests, until the relay or the batch has ended."""
    import ray

    relay: Any = None
    while relay is None:
        if ended.wait(POLL_SECONDS):
            return
        with suppress(ValueError, ray.exceptions.RayError):  # the relay has not started yet
            relay = ray.get_actor(name)

    def result(call: Any) -> Any:
        while not ended.is_set():
            with suppress(ray.exceptions.GetTimeoutError):
                return ray.get(call, timeout=POLL_SECONDS)
        raise ray.exceptions.TaskCancelledError

    try:
        while True:
            run_key = result(relay.wanted.remote())
            for part in _with_end_marker(large[run_key]):
                result(relay.put.remote((run_key, part)))
    except ray.exceptions.RayError as error:  # a waiting worker gets a separate error
        LOG.debug("the relay of checkpoints has ended: %s", type(error).__name__)
    finally:
        ray.kill(relay)


def _with_end_marker(parts: Parts) -> Iterator[bytes | None]:
    """Yield the parts of a checkpoint, followed by an end marker.

    The marker is `END` if the parts match the checkpoint's signature, and None if they do not.
    """
    try:
        # A truncated file gives an empty part, which must not be mistaken for `END`.
        yield from filter(None, parts)
    except CheckpointMismatch as error:
        LOG.warning("%s", error)
        yield None
    else:
        yield END
