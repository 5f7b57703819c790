"""A Kubernetes cluster with one node, from Kubernetes' own programs and containerd.

    with running_cluster(engine, ["localhost/market:test"]) as kubeconfig:
        ...

`node.sh` starts the programs. They share the tests' network, which has no route out, and have their own
processes and mounts. So their state stays in a temporary folder, and nothing outlives the tests.
The node has no network policies, ingress controller or metrics server.
"""

import shutil
import subprocess
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from tests.support.containers import downloads
from tests.support.containers.team import PATIENCE_SECONDS
from tests.support.hosts.network import wait_until

HERE = Path(__file__).parent
PAUSE = "localhost/pause:test"
"""The image of the process that holds a pod's namespaces."""
NAMESPACES = ("--mount", "--uts", "--ipc", "--pid", "--mount-proc", "--kill-child")


@contextmanager
def running_cluster(engine, images):
    """Yield the settings for kubectl. The node gets PostgreSQL and these images from the engine."""
    if not all(map(shutil.which, ("containerd", "kubelet", "coredns", "htpasswd"))):
        pytest.skip("make test-containers runs this")
    postgres = downloads.base_image("postgres")
    recipe = f'FROM {postgres}\nENTRYPOINT ["sleep", "infinity"]\nCMD []'
    engine.build("--tag", PAUSE, "--file=-", HERE, given=recipe)
    with tempfile.TemporaryDirectory(prefix="node-") as name:
        folder = Path(name)
        archive = ("--multi-image-archive", "--output", folder / "images.tar")
        engine.run("podman", "save", *archive, PAUSE, postgres, *images)
        command = ["unshare", *NAMESPACES, "bash", HERE / "node.sh", folder]
        try:
            with subprocess.Popen(command, stdin=subprocess.PIPE) as node:
                ready = folder / "run/cluster/ready"
                wait_until(lambda: ready.exists() or node.poll() is not None, PATIENCE_SECONDS)
                assert ready.exists(), _ends_of_logs(folder)
                yield folder / "run/cluster/kubeconfig"
        finally:
            _remove_control_groups(folder)


def _ends_of_logs(folder):
    return "\n".join(
        f"{log.name}:\n{log.read_text()[-2000:]}" for log in folder.glob("var/log/*.log")
    )


def _remove_control_groups(folder):
    """They belong to the whole machine, so they outlive the node's containers."""
    top = Path("/sys/fs/cgroup")
    for parent in (*top.glob("k8s.io"), *top.glob("*/k8s.io")):
        for container in folder.glob("run/containerd/io.containerd.runtime.v2.task/k8s.io/*"):
            with suppress(FileNotFoundError):
                (parent / container.name).rmdir()
        if not any(each.is_dir() for each in parent.iterdir()):
            parent.rmdir()
