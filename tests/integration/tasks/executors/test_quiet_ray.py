"""Ray contacts nothing outside. A recording proxy on loopback gets what a failing test would send."""

import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest
import requests

from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.tasks.executors.ray.quiet_ray import RELIED_ON, quiet_ray
from tests.support.commands.program import COMMAND, kill_everything
from tests.support.services.ports import free_port
from tests.support.services.ray_cluster import PATIENCE_SECONDS, PATIENT, SMALL, TOKEN
from tests.support.services.receivers import receiving

LOCAL = """
import os, subprocess, sys, time
from quorumlab.sim_core.settings import ExecutorConfig
from quorumlab.tasks.executors.ray.ray_executor import ray_executor
from quorumlab.tasks.executors.ray.start import LOCAL_SETTINGS
ASK = "import ray, sys; ray.init(sys.argv[1], log_to_driver=False)"
WRONG = {"RAY_AUTH_TOKEN": "f" * 64, "RAY_NUM_REDIS_GET_RETRIES": "2"}  # by default 20
with ray_executor(ExecutorConfig(kind="ray_local", num_cpus=1)):
    import ray
    ask = [sys.executable, "-c", ASK, ray.get_runtime_context().gcs_address]
    for name, changes in (("its token", {}), ("another token", WRONG)):
        done = subprocess.run(ask, env=os.environ | LOCAL_SETTINGS | changes)
        print(name, "is refused" if done.returncode else "is accepted")
    print("home:", ray.get(ray.remote(lambda: os.environ["HOME"]).remote()))
    time.sleep(600)
"""


@pytest.fixture
def outside(monkeypatch):
    """Yield the proxy for every host but this one. It forwards nothing."""
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith("RAY_"):
            monkeypatch.delenv(name)
    with receiving() as proxy:
        for name in ("http_proxy", "https_proxy", "RAY_USAGE_STATS_REPORT_URL"):
            monkeypatch.setenv(name, proxy.address)
        with monkeypatch.context() as probing:  # Ray uses `requests`: see that it obeys the proxy
            probing.setenv("no_proxy", "")
            requests.get(f"{proxy.address}/probe", timeout=30)
        assert proxy.received.pop() == ("GET", f"{proxy.address}/probe", b"")
        monkeypatch.setenv("no_proxy", "127.0.0.1,localhost")
        yield proxy


def start_ray(command, home, ready, **environment):
    """Run a command until Ray is past its usage statistics, and return the output."""
    with tempfile.TemporaryDirectory() as short, Path(short, "output").open("w") as output:
        environment |= PATIENT | {"HOME": str(home), "RAY_TMPDIR": short, "PYTHONUNBUFFERED": "1"}
        process = subprocess.Popen(
            command,
            env=os.environ | environment,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
        said, log = Path(output.name), Path(short, "ray/session_latest/logs/dashboard.log")
        end = time.monotonic() + PATIENCE_SECONDS
        try:
            while ready not in said.read_text() or "reporting is disabled" not in log.read_text():
                assert process.poll() is None, said.read_text()
                assert time.monotonic() < end, said.read_text()
                time.sleep(0.2)
            time.sleep(1)  # the report would follow that line of the log
        finally:
            kill_everything(process)
        return said.read_text()


def test_local_ray_is_quiet_asks_for_its_token_and_keeps_the_home(outside, tmp_path):
    output = start_ray([sys.executable, "-P", "-c", LOCAL], tmp_path, ready="home:")
    assert outside.received == []
    for text in ("its token is accepted", "another token is refused", "missing or incorrect"):
        assert text in output
    assert f"home: {tmp_path}\n" in output
    assert list(tmp_path.iterdir()) == []


def test_head_of_a_cluster_is_quiet_and_finds_its_token_at_home(outside, tmp_path):
    (tmp_path / ".ray").mkdir()
    (tmp_path / ".ray/auth_token").write_text(TOKEN)
    head = ["--head", f"--port={free_port()}", "--num-cpus=0", "--include-dashboard=false"]
    start_ray(
        [COMMAND, "ray", "start", *head, *SMALL],
        tmp_path,
        ready="Ray runtime started",
        RAY_AUTH_MODE="token",
        RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER="0",  # on loopback
    )
    assert outside.received == []
    assert {path.name for path in tmp_path.rglob("*")} == {".ray", "auth_token"}


def test_ray_that_has_renamed_its_api_server_is_refused(tmp_path, monkeypatch):
    import ray

    monkeypatch.setenv("RAY_USAGE_STATS_ENABLED", "0")
    for file, _ in RELIED_ON:
        (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(Path(ray.__file__).parent / file, tmp_path / file)
    monkeypatch.setattr(ray, "__file__", str(tmp_path / "__init__.py"))
    with quiet_ray():
        constants = tmp_path / "_private/ray_constants.py"
        constants.write_text(constants.read_text().replace('= "dashboard"', '= "api_server"'))
    with pytest.raises(ServiceUnavailable, match="is not started"), quiet_ray():
        pytest.fail("the block that would start Ray was entered")
