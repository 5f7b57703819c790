"""A real MLflow server."""

import secrets

from tests.support.commands.program import start_service

QUIET = {"MLFLOW_SERVER_ENABLE_JOB_EXECUTION": "false", "MLFLOW_DISABLE_TELEMETRY": "true"}
LOGINS = """
[mlflow]
default_permission = READ
database_uri = sqlite:///{users}
admin_username = admin
auth_cache_ttl_seconds = 600
"""


def start_mlflow(port, database, admin_password=None):
    """Return its process, once it answers. Its files and its log are beside the database.

    With the password of the user `admin`, the server asks for logins.
    """
    argv = ["server", "--host", "127.0.0.1", "--port", str(port), "--workers", "1"]
    argv += ["--backend-store-uri", f"sqlite:///{database}"]
    argv += ["--artifacts-destination", str(database.with_name("served"))]
    variables = dict(QUIET)
    if admin_password:
        settings = database.with_name("logins.ini")
        settings.write_text(LOGINS.format(users=database.with_name("users.db")))
        argv += ["--app-name", "basic-auth"]
        variables["MLFLOW_AUTH_CONFIG_PATH"] = str(settings)
        variables["MLFLOW_AUTH_ADMIN_PASSWORD"] = admin_password
        variables["MLFLOW_FLASK_SERVER_SECRET_KEY"] = secrets.token_hex()
    health = f"http://127.0.0.1:{port}/health"
    return start_service("mlflow", argv, database.with_name("log"), variables, health)
