"""A Ray cluster of several nodes on this machine: real raylets, which can be killed and added."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.commands.program import COMMAND, POLL_SECONDS, kill_everything
from tests.support.services.ports import free_port

TOKEN = "0123456789abcdef" * 4
PATIENCE_SECONDS = 120.0
ANY_PORTS = ("--min-worker-port=0", "--max-worker-port=0", "--dashboard-agent-listen-port=0")
PATIENT = {
    "RAY_raylet_start_wait_time_s": "180",
    "RAY_agent_register_timeout_ms": "180000",
    "RAY_worker_register_timeout_seconds": "180",
}
"""Ray's default registration timeout of 30 seconds is too short on a busy machine."""
PRIVATE_MOUNTS = ("unshare", "--map-root-user", "--mount")
SMALL = ("--object-store-memory=80000000", "--block")


class RayCluster:
    """A head node without CPUs, plus worker nodes."""

    def __init__(self, folder: Path, command: Path = COMMAND) -> None:
        """Start the head; sockets are in `folder`, whose path has to be short."""
        self._folder, self._command = folder, command
        self._nodes: list[subprocess.Popen[str]] = []
        self.address = f"127.0.0.1:{free_port()}"
        port = self.address.split(":")[1]
        self._start("--head", f"--port={port}", "--num-cpus=0", "--include-dashboard=false",
                    f"--temp-dir={folder}")  # fmt: skip

    @property
    def environment(self) -> dict[str, str]:
        """Environment variables needed to connect."""
        return {
            "RAY_AUTH_MODE": "token",
            "RAY_AUTH_TOKEN": TOKEN,
            "RAY_TMPDIR": str(self._folder),
        }

    def add_node(
        self, hidden: Path | None = None, instead: Path | None = None
    ) -> subprocess.Popen[str]:
        """Start and return a node with one CPU. In place of `hidden`, it sees `instead` or nothing."""
        prefix: tuple[str, ...] = ()
        if hidden is not None:
            if subprocess.run([*PRIVATE_MOUNTS, "true"], check=False).returncode:
                pytest.skip("hiding a folder from a node needs user namespaces")
            source = str(instead or tempfile.mkdtemp(dir=self._folder))
            script = 'mount --bind "$0" "$1" && shift && exec "$@"'
            prefix = (*PRIVATE_MOUNTS, "sh", "-c", script, source, str(hidden))
        return self._start(f"--address={self.address}", "--num-cpus=1", *ANY_PORTS, prefix=prefix)

    def kill(self, node: subprocess.Popen[str]) -> None:
        """Kill a node and all its processes."""
        kill_everything(node)

    def stop(self) -> None:
        """Stop the cluster."""
        for node in reversed(self._nodes):
            kill_everything(node)

    def _start(self, *argv: str, prefix: tuple[str, ...] = ()) -> subprocess.Popen[str]:
        log = self._folder / f"node-{len(self._nodes)}.log"
        clean = {k: v for k, v in os.environ.items() if not k.startswith(("RAY_", "COV_"))}
        with log.open("w") as output:
            node = subprocess.Popen(
                [*prefix, str(self._command), "ray", "start", *argv, *SMALL],
                cwd=self._folder,
                env=clean
                | {"TMPDIR": tempfile.mkdtemp(dir=self._folder)}
                | PATIENT
                | self.environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                text=True,
                start_new_session=True,
            )
        self._nodes.append(node)
        end = time.monotonic() + PATIENCE_SECONDS
        while "Ray runtime started" not in log.read_text():
            assert node.poll() is None, log.read_text()
            assert time.monotonic() < end, log.read_text()
            time.sleep(POLL_SECONDS)
        return node


@contextmanager
def ray_cluster(command: Path = COMMAND) -> Iterator[RayCluster]:
    """Yield a temporary cluster with only a head node."""
    folder = Path(tempfile.mkdtemp(prefix="ray-"))
    cluster = RayCluster(folder, command)
    try:
        yield cluster
    finally:
        cluster.stop()
        shutil.rmtree(folder, ignore_errors=True)
