"""Keep Ray running on one node of a job, until this program's standard input is closed.

python -m quorumlab.flows.slurm.node HOST:PORT NAME_OF_THE_HEAD FOLDER_FOR_LOGS
"""

from __future__ import annotations

import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path

import psutil

from quorumlab.flows.slurm.allocation import FAILED, READY, cpus_of_this_node, memory_of_this_node
from quorumlab.sim_core.system.machine.gpus import usable_gpus

MAX_FAILED_STARTS = 3
HAS_STARTED = b"Ray runtime started"
MARKER = "QUORUMLAB_RAY_NODE"
"""The environment variable that identifies this node's Ray processes, even after their parent
has died."""


class Node:
    """Runs Ray on this node, and restarts Ray if it exits.

    Ray exits, for example, when the head node is unreachable for a minute.
    """

    def __init__(
        self, address: str, logs: Path, *, is_head: bool = False, labels: Mapping[str, str] = {}
    ) -> None:
        """Configure the node. Ray is not started until `serve` is called.

        Args:
            address: The address of the head node, as HOST:PORT.
            logs: The folder to which Ray's logs are copied if Ray fails.
            is_head: Whether this node is the head node.
            labels: The Ray labels of this node.
        """
        self._address = address
        self._logs = logs
        self._is_head = is_head
        self._labels = labels
        self._name = os.environ["SLURMD_NODENAME"]
        self._folder = Path(os.environ["RAY_TMPDIR"])
        self._stopping = threading.Event()

    @property
    def was_stopped(self) -> bool:
        """Whether `stop` has been called."""
        return self._stopping.is_set()

    def stop(self) -> None:
        """Make `serve` return. Any thread or signal handler may call this."""
        self._stopping.set()

    def serve(self, until: Callable[[], object]) -> None:
        """Run Ray until `until` returns, the job ends, or Ray fails to start several times in a row."""
        signal.signal(signal.SIGTERM, lambda *_: self.stop())
        threading.Thread(target=self._stop_after, args=[until], daemon=True).start()
        self._folder.mkdir(mode=0o700, exist_ok=True)
        n_failures = 0
        try:
            while n_failures < MAX_FAILED_STARTS and self._await_head():
                has_started = self._run_ray()
                if self._stopping.wait(1.0):  # SLURM may have signalled Ray first
                    return
                self._keep_logs("has ended" if has_started else "has failed to start")
                if has_started and self._is_head:  # the cluster does not survive its head
                    return
                n_failures = 0 if has_started else n_failures + 1
        finally:
            shutil.rmtree(self._folder, ignore_errors=True)
            if self._is_head:
                print(FAILED, flush=True)

    def _stop_after(self, wait: Callable[[], object]) -> None:
        try:
            wait()
        finally:
            self.stop()

    def _await_head(self) -> bool:
        host, _, port = self._address.rpartition(":")
        while not (self._is_head or self._stopping.wait(1.0)):
            with suppress(OSError), socket.create_connection((host, int(port)), 3.0):
                break
        return not self._stopping.is_set()

    def _run_ray(self) -> bool:
        """Run Ray until it exits or the job ends, and return whether Ray had started."""
        output = self._folder / f"{self._name}.log"
        has_started = False
        mark = f"{self._folder} {self._name}"
        with output.open("w") as file:
            ray = subprocess.Popen(  # noqa: S603
                self._command(),
                env=os.environ | {MARKER: mark},
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
            )
        try:
            while ray.poll() is None and not self._stopping.wait(0.5):
                if not has_started and HAS_STARTED in output.read_bytes():
                    has_started = True
                    if self._is_head:
                        print(READY, flush=True)
        finally:
            _kill_all(mark)
            ray.wait()
        return has_started

    def _command(self) -> list[str]:
        port = self._address.rpartition(":")[2]
        memory = memory_of_this_node()
        with socket.create_server(("127.0.0.1", 0)) as free_socket:
            client_option = f"--ray-client-server-port={free_socket.getsockname()[1]}"
        head_options = "--head", f"--port={port}", client_option, "--include-dashboard=false"
        memory_options = [f"--memory={memory << 20}"] if memory else []
        return [
            *(sys.executable, "-P", "-u", "-m", "quorumlab.flows.cli.main"),
            *("ray", "start", "--block"),
            *(head_options if self._is_head else [f"--address={self._address}"]),
            f"--num-cpus={cpus_of_this_node()}",  # Ray would count the whole machine
            f"--num-gpus={len(usable_gpus())}",
            *memory_options,
            f"--temp-dir={self._folder / 'ray'}",  # the default is the head node's path
            f"--labels={','.join(map('='.join, self._labels.items()))}",
            "--object-store-memory=200000000",
            *("--min-worker-port=0", "--max-worker-port=0", "--dashboard-agent-listen-port=0"),
        ]

    def _keep_logs(self, event: str) -> None:
        self._logs.mkdir(parents=True, exist_ok=True)
        for file in (
            *self._folder.glob("*.log"),
            *sorted(self._folder.glob("ray/session_2*/logs/*.*")),
        ):
            if "worker" not in file.name and file.is_file() and file.stat().st_size:
                shutil.copy(file, self._logs)
        print(f"Ray {event} on {self._name}. Its logs are in {self._logs}", file=sys.stderr)


def _kill_all(mark: str) -> None:
    family = set(psutil.Process().children(recursive=True))
    for process in psutil.process_iter(["environ"]):
        if process in family or (process.info["environ"] or {}).get(MARKER) == mark:
            with suppress(psutil.NoSuchProcess):
                process.kill()


def main(address: str, head: str, logs: str) -> None:
    """Run Ray on this node until standard input is closed.

    Args:
        address: The address of the head node, as HOST:PORT.
        head: The SLURM name of the node that becomes the head node.
        logs: The folder in which each node saves Ray's logs if Ray fails.
    """
    name = os.environ["SLURMD_NODENAME"]
    Node(address, Path(logs, name), is_head=name == head).serve(until=lambda: os.read(0, 1))


if __name__ == "__main__":
    main(*sys.argv[1:])
