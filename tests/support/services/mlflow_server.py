"""A real MLflow server."""

from tests.support.commands.program import start_service

QUIET = {"MLFLOW_SERVER_ENABLE_JOB_EXECUTION": "false", "MLFLOW_DISABLE_TELEMETRY": "true"}


def start_mlflow(port, database):
    """Return its process, once it answers. Its files and its log are beside the database."""
    argv = ["server", "--host", "127.0.0.1", "--port", str(port), "--workers", "1"]
    argv += ["--backend-store-uri", f"sqlite:///{database}"]
    argv += ["--artifacts-destination", str(database.with_name("served"))]
    health = f"http://127.0.0.1:{port}/health"
    return start_service("mlflow", argv, database.with_name("log"), QUIET, health)
