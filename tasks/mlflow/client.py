"""Connection to MLflow: its address, its experiments, and its errors as one warning."""

from __future__ import annotations

import fcntl
import logging
import os
import sqlite3
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from sqlalchemy.exc import SADeprecationWarning, SQLAlchemyError

from quorumlab.sim_core.config import TrackingConfig
from quorumlab.sim_core.errors import ConfigurationError, MlflowAway, ServiceUnavailable
from quorumlab.sim_core.text.messages import shortened, without_logins
from quorumlab.tasks.mlflow.connections import keeping_connections
from quorumlab.tasks.mlflow.database import DATABASE, FILES, provide_database

if TYPE_CHECKING:  # importing mlflow takes seconds
    from mlflow import MlflowClient
    from mlflow.entities import Run

SETTINGS = {
    "MLFLOW_DISABLE_TELEMETRY": "true",
    "MLFLOW_HTTP_REQUEST_MAX_RETRIES": "3",  # the next command publishes anyway
    "MLFLOW_HTTP_REQUEST_TIMEOUT": "30",
    "MLFLOW_SQLALCHEMYSTORE_POOLCLASS": "NullPool",  # else it keeps writing to a deleted file
}


def tracking_address(tracking: TrackingConfig, workspace: Path) -> str:
    """Return MLflow's tracking URI.

    Raises:
        ConfigurationError: `tracking=mlflow_server` without an address.
    """
    if tracking.kind == "mlflow_local":
        return f"sqlite:///{workspace.absolute() / DATABASE}"
    address = tracking.uri or os.environ.get("MLFLOW_TRACKING_URI")
    if not address:
        raise ConfigurationError(
            "tracking.uri: tracking=mlflow_server needs the address of a server. Set tracking.uri, "
            "for instance to http://127.0.0.1:5000, or MLFLOW_TRACKING_URI"
        )
    return address


@contextmanager
def mlflow_client(
    tracking: TrackingConfig, workspace: Path, failure: type[ServiceUnavailable] = MlflowAway
) -> Iterator[MlflowClient]:
    """Yield an MLflow client. Only one process per workspace has one at a time.

    Raises:
        ConfigurationError: `tracking=mlflow_server` without an address.
        ServiceUnavailable: MLflow does not answer, or refuses; the message is that of `failure`.
    """
    address = tracking_address(tracking, workspace)
    for name, value in SETTINGS.items():
        os.environ.setdefault(name, value)
    from alembic.util.exc import CommandError
    from mlflow import MlflowClient
    from mlflow.exceptions import MlflowException

    for logger in ("alembic", "mlflow", "mlflow.store.db.utils", "urllib3.connectionpool"):
        logging.getLogger(logger).setLevel(logging.CRITICAL)  # errors reach the user once, below
    try:
        workspace.mkdir(parents=True, exist_ok=True)
        with (workspace / "mlflow.lock").open("w") as lock, warnings.catch_warnings():
            warnings.simplefilter("ignore", SADeprecationWarning)
            fcntl.flock(lock, fcntl.LOCK_EX)
            if address == tracking_address(TrackingConfig(), workspace):
                provide_database(workspace)
                with keeping_connections(address) as kept:
                    yield MlflowClient(tracking_uri=kept)
            else:
                yield MlflowClient(tracking_uri=address)
    except (MlflowException, SQLAlchemyError, CommandError, sqlite3.Error, OSError) as error:
        reason = str(error).strip().partition("\n")[0][:300]
        if "Max retries exceeded" in reason:
            reason = "the server does not answer"
        elif "error code 401" in reason or "UNAUTHENTICATED" in reason:
            reason = "login required. Set MLFLOW_TRACKING_USERNAME and MLFLOW_TRACKING_PASSWORD"
        raise failure(place=without_logins(address), reason=without_logins(reason)) from error


@contextmanager
def optional_files(
    client: MlflowClient, tracking: TrackingConfig, run_id: str, problems: list[str]
) -> Iterator[None]:
    """Add a failed upload to `problems` if the server leaves file storage to its clients."""
    try:
        yield
    except Exception as error:  # each storage library has its own
        if tracking.kind == "mlflow_local":
            raise
        if client.get_run(run_id).info.artifact_uri.startswith(("mlflow-artifacts:", "http")):
            raise
        problems.append(
            f"published to MLflow without files: {shortened(without_logins(str(error)), 200)}. Get "
            "access to the server's artifact store, or start the server with --serve-artifacts. "
            "Then run quorumlab publish NAME"
        )


def search_runs(client: MlflowClient, experiment_id: str, tag: str, value: str) -> list[Run]:
    """Return all active runs of an MLflow experiment that have a tag."""
    runs: list[Run] = []
    token = None
    while True:
        page = client.search_runs([experiment_id], f"tags.`{tag}` = '{value}'", page_token=token)
        runs += page
        if not (token := page.token):
            return runs


def find_experiment(client: MlflowClient, title: str, workspace: Path) -> str:
    """Return the id of the MLflow experiment with this title; create it if necessary."""
    found = client.get_experiment_by_name(title)
    if found is not None and found.lifecycle_stage == "active":
        return str(found.experiment_id)
    has_server = client.tracking_uri.startswith("http")  # which decides where files go
    files = None if has_server else (workspace.absolute() / FILES / title).as_uri()
    if found is not None:  # it holds on to its name, and restoring it revives every deleted run
        client.restore_experiment(found.experiment_id)
        client.rename_experiment(found.experiment_id, f"{title} (deleted, {found.experiment_id})")
        client.delete_experiment(found.experiment_id)
        files = found.artifact_location
    tags = {"mlflow.experimentKind": "custom_model_development"}  # pages that list runs
    return str(client.create_experiment(title, artifact_location=files, tags=tags))
