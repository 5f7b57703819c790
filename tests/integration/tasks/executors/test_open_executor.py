"""An executor says what it is, and only `auto` replaces a Ray that cannot start."""

import shutil

import pytest

from quorumlab.sim_core.errors import ExecutorStartError
from quorumlab.sim_core.settings import ExecutorConfig
from quorumlab.tasks.executors.open_executor import open_executor
from quorumlab.tasks.executors.ray.shared_ray import SharedRay
from tests.support.services.ports import free_port


def test_auto_says_why_it_chose_processes():
    with open_executor(ExecutorConfig(num_cpus=1), size=999) as executor:
        assert executor.describe() == "1 worker process (executor=auto uses Ray from 1,000 nodes)"


def test_only_auto_falls_back_when_ray_cannot_start(monkeypatch, tmp_path, make_spec):
    (tmp_path / "file").touch()
    monkeypatch.setenv("RAY_TMPDIR", str(tmp_path / "file"))
    with pytest.raises(ExecutorStartError), open_executor(ExecutorConfig(kind="ray_local")):
        pass
    warnings = []
    with open_executor(ExecutorConfig(num_cpus=1), size=1_000, warn=warnings.append) as executor:
        assert list(executor.execute([(make_spec(), None)]))
    assert executor.describe() == "1 worker process (Ray failed to start)"
    [warning] = warnings
    assert "Not a directory" in warning


def test_only_auto_looks_for_the_ray_of_up_and_does_without_it(tmp_path):
    SharedRay(tmp_path / "workspace", f"127.0.0.1:{free_port()}").write()
    copy = shutil.copytree(tmp_path / "workspace", tmp_path / "copy")
    warnings, auto = [], ExecutorConfig(num_cpus=1)
    for config, workspace in [
        (ExecutorConfig(kind="inline"), tmp_path / "workspace"),
        (auto, copy),
        (auto, tmp_path / "workspace"),
    ]:
        assert warnings == []
        with open_executor(config, size=1, warn=warnings.append, workspace=workspace) as executor:
            pass
    assert executor.describe() == "1 worker process (the Ray of quorumlab up cannot be used)"
    assert "Using worker processes" in warnings[0]
