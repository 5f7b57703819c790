"""A Ray cluster of several nodes on this machine: real raylets, which can be killed and added."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import psutil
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

    def __init__(self, folder: Path, command: Path = COMMAND, autoscaler: int = 0) -> None:
        """Start the head; sockets are in `folder`, whose path has to be short.

        `autoscaler` is the version of Ray's autoscaler, which then adds up to four workers.
        """
        self.folder, self._command = folder, command
        self._nodes: list[subprocess.Popen[str]] = []
        self.address = f"127.0.0.1:{free_port()}"
        port = self.address.split(":")[1]
        self._settings: dict[str, str] = {}
        scaling = [self._autoscaling(autoscaler)] if autoscaler else []
        self._start("--head", f"--port={port}", "--num-cpus=0", "--include-dashboard=false",
                    f"--temp-dir={folder}", *scaling)  # fmt: skip

    def _autoscaling(self, version: int) -> str:
        """Return the option for Ray's fake provider. Its `AutoscalingCluster` would stop every Ray."""
        head = "f" * 51 + "00000"
        worker = {"CPU": 1, "object_store_memory": 80_000_000}
        provider = {
            "type": "fake_multinode", "gcs_address": self.address, "head_node_id": head,
            "launch_multiple": True, "use_node_id_as_ip": True, "disable_node_updaters": True,
            "disable_launch_config_check": True,
        }  # fmt: skip
        if version == 2:  # it would look for this provider's defaults, which Ray's wheel lacks
            module = "ray.autoscaler._private.fake_multi_node.node_provider.FakeMultiNodeProvider"
            provider |= {"type": "external", "module": module}
        kinds = {
            "ray.head.default": {"resources": {"CPU": 0}, "node_config": {}, "max_workers": 0},
            "worker": {"resources": worker, "node_config": {}, "min_workers": 0, "max_workers": 4},
        }
        commands = (
            "initialization",
            "setup",
            "head_setup",
            "worker_setup",
            "head_start_ray",
            "worker_start_ray",
        )
        config = {
            "cluster_name": "fake", "max_workers": 4, "provider": provider, "auth": {},
            "available_node_types": kinds, "head_node_type": "ray.head.default",
            "idle_timeout_minutes": 0.3, "upscaling_speed": 1.0, "file_mounts": {},
            "cluster_synced_files": [], **{f"{name}_commands": [] for name in commands},
        }  # fmt: skip
        (file := self.folder / "autoscaler.json").write_text(json.dumps(config))
        self._settings = {
            "RAY_FAKE_CLUSTER": "1",
            "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # on loopback
            "RAY_enable_autoscaler_v2": str(version - 1),
            "RAY_CLOUD_INSTANCE_ID": head,
            "RAY_OVERRIDE_NODE_ID_FOR_TESTING": head,
        }
        return f"--autoscaling-config={file}"

    def parts_of_head(self, name: str) -> list[psutil.Process]:
        """Return the living processes of the head, and of nodes it has added, whose names start so."""
        found = []
        for process in psutil.Process(self._nodes[0].pid).children(recursive=True):
            with suppress(psutil.NoSuchProcess):
                if process.name().startswith(name) and process.status() != psutil.STATUS_ZOMBIE:
                    found.append(process)
        return found

    @property
    def environment(self) -> dict[str, str]:
        """Environment variables needed to connect."""
        return {
            "RAY_AUTH_MODE": "token",
            "RAY_AUTH_TOKEN": TOKEN,
            "RAY_TMPDIR": str(self.folder),
        } | {name: value for name, value in self._settings.items() if "OSX" in name}

    def add_node(
        self, hidden: Path | None = None, instead: Path | None = None, cpus: int = 1, gpus: int = 0
    ) -> subprocess.Popen[str]:
        """Start and return a node. In place of `hidden`, it sees `instead` or nothing."""
        prefix: tuple[str, ...] = ()
        if hidden is not None:
            if subprocess.run([*PRIVATE_MOUNTS, "true"], check=False).returncode:
                pytest.skip("hiding a folder from a node needs user namespaces")
            source = str(instead or tempfile.mkdtemp(dir=self.folder))
            script = 'mount --bind "$0" "$1" && shift && exec "$@"'
            prefix = (*PRIVATE_MOUNTS, "sh", "-c", script, source, str(hidden))
        return self._start(
            f"--address={self.address}",
            f"--num-cpus={cpus}",
            f"--num-gpus={gpus}",
            *ANY_PORTS,
            prefix=prefix,
        )

    def kill(self, node: subprocess.Popen[str]) -> None:
        """Kill a node and all its processes."""
        kill_everything(node)

    def has_lost_a_node(self) -> bool:
        """Return whether the head has noticed that a node was killed, which takes it some seconds."""
        log = self.folder / "session_latest/logs/gcs_server.out"
        return "has been marked dead" in log.read_text()

    def stop(self) -> None:
        """Stop the cluster."""
        for node in reversed(self._nodes):
            kill_everything(node)

    def _start(self, *argv: str, prefix: tuple[str, ...] = ()) -> subprocess.Popen[str]:
        log = self.folder / f"node-{len(self._nodes)}.log"
        clean = {k: v for k, v in os.environ.items() if not k.startswith(("RAY_", "COV_"))}
        with log.open("w") as output:
            node = subprocess.Popen(
                [*prefix, str(self._command), "ray", "start", *argv, *SMALL],
                cwd=self.folder,
                env=clean
                | {"TMPDIR": tempfile.mkdtemp(dir=self.folder)}
                | PATIENT
                | self._settings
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
def ray_cluster(command: Path = COMMAND, autoscaler: int = 0) -> Iterator[RayCluster]:
    """Yield a temporary cluster with only a head node."""
    folder = Path(tempfile.mkdtemp(prefix="ray-"))
    cluster = RayCluster(folder, command, autoscaler)
    try:
        yield cluster
    finally:
        cluster.stop()
        shutil.rmtree(folder, ignore_errors=True)
