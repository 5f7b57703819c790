"""An executor says what it is, and only `auto` replaces a Ray that cannot start."""

import pytest

from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.sim_core.errors import ExecutorStartError
from quorumlab.tasks.execution.open_executor import open_executor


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
