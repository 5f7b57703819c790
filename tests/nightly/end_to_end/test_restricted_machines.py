"""Machines with restrictions, made with Linux namespaces."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.commands.program import COMMAND
from tests.support.docs.pages import ROOT
from tests.support.services.ports import free_port
from tests.support.services.refusing_proxy import proxy_variables

pytestmark = pytest.mark.timeout(1_600)
ADDRESS_CHANGES = """
import os
from quorumlab.sim_core.settings import ExecutorConfig
from quorumlab.tasks.executors.ray.ray_executor import ray_executor
with ray_executor(ExecutorConfig(kind="ray_local", num_cpus=1)):
    import ray
    ask = ray.remote(lambda: 1)
    ray.get(ask.remote())
    assert os.system("ip address del 192.0.2.2/24 dev lo") == 0
    ray.get(ask.remote(), timeout=60)
"""


def run_isolated(script: str, folder: Path, *namespaces: str) -> str:
    """Run a shell script as root of new namespaces and return its stderr. Its processes end with it."""
    unshare = ["unshare", "--map-root-user", "--pid", "--kill-child", "--mount-proc", *namespaces]
    if subprocess.run([*unshare, "true"], check=False).returncode:
        pytest.skip("this machine allows no user namespaces")
    environment = {
        "PATH": f"{COMMAND.parent}:/usr/bin:/usr/sbin",
        "PYTHONPATH": os.environ["PYTHONPATH"],
        **proxy_variables(),
    }
    (folder / "script.sh").write_text(script)
    done = subprocess.run(
        [*unshare, "bash", "-e", "script.sh"],
        cwd=folder, env=environment, capture_output=True, text=True, timeout=1_500, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr
    return done.stderr


def test_ray_survives_a_change_of_the_network_address(tmp_path: Path) -> None:
    script = f"""
        ip link set lo up
        ip address add 192.0.2.2/24 dev lo
        ip route add default dev lo src 192.0.2.2
        python -c '{ADDRESS_CHANGES}'
    """
    run_isolated(script, tmp_path, "--net")


def test_ray_does_not_copy_the_current_folder_under_uv_run(tmp_path: Path) -> None:
    uv = shutil.which("uv") or shutil.which(ROOT / ".uv/bin/uv") or pytest.skip("uv is missing")
    script = f"""
        truncate --size 700M too-large-for-ray
        '{uv}' run --offline --no-cache --no-project --python '{sys.executable}' quorumlab doctor >&2
    """
    run_isolated(script, tmp_path)


def test_user_without_a_home_uses_a_read_only_installation(tmp_path: Path) -> None:
    """The user has no entry in /etc/passwd, as in many containers, and may open only 256 files."""
    port = free_port()
    script = f"""
        mount --bind -o ro '{ROOT}' '{ROOT}'
        mount --bind -o ro '{sys.prefix}' '{sys.prefix}'
        export TMPDIR=$PWD QUORUMLAB_WORKSPACE=$PWD/workspace
        ulimit -n 256
        cd '{ROOT}'
        quorumlab="unshare --map-user=54321 quorumlab"
        $quorumlab run experiment.name=tiny 'simulation={{nodes: 6, steps: 4}}' \\
            experiment.replicates=2 executor=ray_local executor.min_nodes=1 executor.num_cpus=1
        $quorumlab up --prefect-port {port}
        python -c 'import urllib.request as u; u.urlopen("http://127.0.0.1:{port}")'
        $quorumlab down
    """
    assert "Warning" not in run_isolated(script, tmp_path)
    summary = json.loads((tmp_path / "workspace/experiments/tiny/summary.json").read_text())
    assert summary["points"][0]["mlflow_run_id"]
