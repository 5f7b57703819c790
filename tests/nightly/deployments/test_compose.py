"""The services of compose.yaml work together: a sweep on PostgreSQL, and nobody unknown gets in."""

from __future__ import annotations

import json
import os
import secrets
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import psycopg
import pytest

from tests.nightly.deployments.composed import Composed
from tests.postgres import Postgres
from tests.unit.deployments.manifests import DEPLOYMENTS, read_settings

pytestmark = pytest.mark.timeout(900)
PASSWORDS = {
    "quorumlab": "LEDGER_PASSWORD",
    "prefect": "PREFECT_DATABASE_PASSWORD",
    "mlflow": "MLFLOW_DATABASE_PASSWORD",
    "dashboard": "DASHBOARD_DATABASE_PASSWORD",
}
"""Variables with the passwords of the database's roles."""
PAGE = """
from streamlit.testing.v1 import AppTest
page = AppTest.from_string("from quorumlab.dashboard import page_live; page_live.show()", default_timeout=60).run()
assert not page.exception and not page.error and not page.warning, page
print(page.selectbox(key="experiment").value)
"""
UPGRADE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
}
QUICKER = {
    "PREFECT_WORKER_QUERY_SECONDS": "1",
    "QUORUMLAB_OVERRIDES": "output.plots=false",
}
SWEEP = {
    "name": "composed",
    "adversaries": ["poisoner"],
    "adversary_shares": [0.1, 0.2],
    "nodes": [8],
    "steps": 5,
    "replicates": 2,
    "executor": "inline",
}


@pytest.fixture(scope="module")
def composed(postgres: Postgres, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Composed]:
    names = read_settings(DEPLOYMENTS / "compose.env.example")
    variables = {name: f"x{secrets.token_hex(16)}" for name in names}
    variables["PREFECT_AUTH_STRING"] = f"admin:{secrets.token_hex(16)}"
    made = Composed(tmp_path_factory.mktemp("composed"), variables, postgres.port, QUICKER)
    make_databases(made)
    made.run("worker", "quorumlab", "init", made.places["/project"])
    try:
        for service in ("prefect", "mlflow", "dashboard", "register", "worker"):
            made.start(service)
        for service in ("mlflow", "worker", "dashboard"):
            made.wait_until_healthy(service)
        yield made
    finally:
        made.stop()


def make_databases(made: Composed) -> None:
    """Run the script of the image's first start; from then on all but the superuser need passwords."""
    superuser = {"PGHOST": "127.0.0.1", "PGPORT": str(made.postgres_port)}
    settings = made.services["postgres"]["environment"] | superuser
    script = DEPLOYMENTS / "kubernetes" / "base" / "databases.sh"
    subprocess.run([script], env={**settings, "PATH": os.environ["PATH"]}, check=True)
    rules = ("host all postgres 127.0.0.1/32 trust", "host all all 127.0.0.1/32 scram-sha-256")
    with connect(made, "postgres", "postgres") as connection:
        (path,) = connection.execute("SHOW hba_file").fetchone() or ("",)
        Path(path).write_text("\n".join(rules) + "\n")
        connection.execute("SELECT pg_reload_conf()")


def connect(made: Composed, role: str, database: str) -> psycopg.Connection[Any]:
    """Return a connection to a database as one of its roles."""
    password = made.variables.get(PASSWORDS.get(role, ""))
    address = {"host": "127.0.0.1", "port": made.postgres_port, "dbname": database}
    return psycopg.connect(**address, user=role, password=password, autocommit=True)


def query(made: Composed, role: str, statement: str, database: str = "") -> list[Any]:
    with connect(made, role, database or role) as connection:
        return connection.execute(statement.encode()).fetchall()


def address(made: Composed, service: str, path: str) -> str:
    port = made.services[service]["ports"][0].rpartition(":")[2]
    return f"http://127.0.0.1:{made.places[port]}{path}"


def test_sweep_is_carried_out_with_its_ledger_in_postgresql(composed: Composed) -> None:
    argv = ("prefect", "deployment", "run", "sweep/sweep", "--params", json.dumps(SWEEP))
    composed.run("worker", *argv, "--watch", "--watch-interval", "1")
    runs = query(composed, "quorumlab", "SELECT state, steps FROM run")
    assert runs == [("finished", 5)] * 4
    composed.run("worker", "quorumlab", "verify", "composed")
    flow_runs = query(composed, "prefect", "SELECT name, state_type FROM flow_run")
    assert ("composed", "COMPLETED") in flow_runs
    assert query(composed, "mlflow", "SELECT DISTINCT status FROM runs") == [("FINISHED",)]
    assert list(Path(composed.places["/artifacts"]).rglob("report.html"))


def test_registering_again_changes_nothing(composed: Composed) -> None:
    statement = "SELECT name, id FROM deployment ORDER BY name"
    before = query(composed, "prefect", statement)
    assert before
    composed.run("register", *composed.services["register"]["command"])
    assert query(composed, "prefect", statement) == before


def test_prefect_asks_who_is_there(composed: Composed) -> None:
    api = address(composed, "prefect", "/api")
    assert httpx.get(f"{api}/health").status_code == 200
    assert httpx.get(f"{api}/csrf-token", params={"client": "test"}).status_code == 401
    name, _, password = composed.variables["PREFECT_AUTH_STRING"].partition(":")
    without_token = httpx.post(f"{api}/flow_runs/filter", json={}, auth=(name, password))
    assert without_token.status_code == 403


def test_mlflow_answers_those_alone_who_call_it_by_its_names(composed: Composed) -> None:
    page = address(composed, "mlflow", "/api/2.0/mlflow/experiments/search?max_results=1")
    assert httpx.get(page).status_code == 200
    assert httpx.get(page, headers={"Host": "evil.example.org"}).status_code == 403


def test_dashboard_shows_the_ledger_and_cannot_change_it(composed: Composed) -> None:
    assert "composed" in composed.run("dashboard", sys.executable, "-c", PAGE)
    for statement in ("DELETE FROM run", "CREATE TABLE mine (a int)"):
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            query(composed, "dashboard", statement, "quorumlab")


def test_dashboard_lets_no_page_of_others_in(composed: Composed) -> None:
    page = address(composed, "dashboard", "/_stcore/stream")
    codes = []
    for origin in (page, "http://evil.example.org"):
        with httpx.stream("GET", page, headers={**UPGRADE, "Origin": origin}) as reply:
            codes.append(reply.status_code)
    assert codes == [101, 403]


def test_roles_reach_their_own_database_alone(composed: Composed) -> None:
    for role in PASSWORDS:
        for database in ("quorumlab", "prefect", "mlflow"):
            if database == role or (role, database) == ("dashboard", "quorumlab"):
                assert query(composed, role, "SELECT current_user", database) == [(role,)]
            else:
                with pytest.raises(psycopg.OperationalError, match="permission denied"):
                    connect(composed, role, database)


def test_study_of_the_project_is_deployed_and_runs(composed: Composed) -> None:
    argv = ("prefect", "deployment", "run", "study/nightly-example", "--watch")
    composed.run("worker", *argv, "--watch-interval", "3")
    assert (
        query(composed, "quorumlab", "SELECT state FROM run WHERE steps = 40")
        == [("finished",)] * 20
    )
    assert (Path(composed.places["/keys"]) / "checkpoint.key").is_file()
