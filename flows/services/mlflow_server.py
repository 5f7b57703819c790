"""MLflow's server for a workspace, behind the login.

python -m quorumlab.flows.services.mlflow_server WORKSPACE PORT

`mlflow server` takes no middleware. It only sets some variables and starts uvicorn in a second
process, so this module sets those variables and serves MLflow's application itself.
"""

from __future__ import annotations

import os
import sys
from pathlib import Path

import uvicorn

from quorumlab.flows.services.login_gate import VARIABLE, requiring_login
from quorumlab.sim_core.ledger.database.sqlite_urls import sqlite_url
from quorumlab.tasks.mlflow.store.database import DATABASE
from quorumlab.tasks.services.service_processes import HOST

SERVED_ARTIFACTS = "mlflow-artifacts:/"


def serve(workspace: Path, port: int) -> None:
    """Serve the workspace's MLflow until this process is stopped."""
    store = sqlite_url(workspace / DATABASE)
    os.environ |= {
        "_MLFLOW_SERVER_FILE_STORE": store,
        "_MLFLOW_SERVER_REGISTRY_STORE": store,
        "_MLFLOW_SERVER_ARTIFACT_ROOT": SERVED_ARTIFACTS,
        "_MLFLOW_SERVER_ARTIFACT_DESTINATION": str(workspace / "mlartifacts"),
        "_MLFLOW_SERVER_SERVE_ARTIFACTS": "true",
        "_MLFLOW_SGI_NAME": "uvicorn",
    }
    from mlflow.server.fastapi_app import app  # it reads the variables
    from mlflow.server.handlers import initialize_backend_stores

    initialize_backend_stores(store, store, SERVED_ARTIFACTS)
    guarded = requiring_login(app, os.environ[VARIABLE], ["/health"])
    uvicorn.run(guarded, host=HOST, port=port, access_log=False)


if __name__ == "__main__":
    serve(Path(sys.argv[1]), int(sys.argv[2]))
