"""The log of an experiment names its runs, and holds no password of the environment."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.commands.inline import run_inline

SECRETS = {
    "RAY_AUTH_TOKEN": "ab12" * 16,
    "PGPASSWORD": "s3cr3t-of-postgres",
    "MLFLOW_TRACKING_PASSWORD": "s3cr3t-of-mlflow",
}


def test_log_names_runs_and_holds_no_password(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in SECRETS.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("MLFLOW_TRACKING_URI", "http://me:s3cr3t-in-address@127.0.0.1:9")
    monkeypatch.setenv("MLFLOW_HTTP_REQUEST_MAX_RETRIES", "0")
    small = ("experiment.name=small", "experiment.replicates=2", "simulation={nodes: 8, steps: 20}")
    log = ("logging.format=json", "logging.level=DEBUG")
    run_inline(tmp_path, *small, *log, "tracking=mlflow_server")
    text = (tmp_path / "logs/quorumlab.log").read_text("utf-8")
    records = [json.loads(line) for line in text.splitlines()]
    assert {record["experiment"] for record in records} == {"small"}
    finished = [r for r in records if r["message"].startswith("run finished")]
    assert [(r["replicate"], r["step"], r["level"]) for r in finished] == [
        (0, 20, "INFO"),
        (1, 20, "INFO"),
    ]
    assert "MLflow" in text
    assert not [secret for secret in (*SECRETS.values(), "s3cr3t-in-address") if secret in text]
