from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path

import pytest

from quorumlab.sim_core.settings import TrackingConfig
from quorumlab.tasks.mlflow.store.client import mlflow_client


@pytest.fixture(scope="session")
def database(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a new database of MLflow to copy: making one takes seconds."""
    folder = tmp_path_factory.mktemp("mlflow")
    with mlflow_client(TrackingConfig(), folder):
        return folder / "mlflow.db"


@pytest.fixture
def folder(tmp_path: Path, database: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a workspace with an empty database of MLflow."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("quorumlab.tasks.mlflow.store.database.TEMPLATE", database)
    # After each kill, a process would take seconds to end the runs that are then replaced anyway.
    monkeypatch.setattr("quorumlab.flows.experiment.ending_left_runs", lambda *_: nullcontext())
    return tmp_path
