"""Each test works in an empty project."""

import pytest


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    (tmp_path / "my project").mkdir()
    monkeypatch.chdir(tmp_path / "my project")
    for name in ("QUORUMLAB_WORKSPACE", "VIRTUAL_ENV", "CONDA_PREFIX"):
        monkeypatch.delenv(name, raising=False)
