"""The servers of compose.yaml, with its settings but without containers, refuse unknown clients."""

from __future__ import annotations

from collections.abc import Iterator

import httpx
import psycopg
import pytest

from tests.support.services.composed import (
    PASSWORDS,
    Composed,
    address,
    connect,
    query,
    with_databases,
)
from tests.support.services.postgres import Postgres

SERVERS = ("prefect", "mlflow", "dashboard")
UPGRADE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
}


@pytest.fixture(scope="module")
def composed(
    own_postgres: Postgres, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Composed]:
    made = with_databases(tmp_path_factory.mktemp("composed"), own_postgres.port, {})
    try:
        for service in SERVERS:
            made.start(service)
        for service in SERVERS:
            made.wait_until_healthy(service)
        yield made
    finally:
        made.stop()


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


def test_dashboard_lets_no_page_of_others_in(composed: Composed) -> None:
    page = address(composed, "dashboard", "/_stcore/stream")
    codes = []
    for origin in (page, "http://evil.example.org"):
        with httpx.stream("GET", page, headers={**UPGRADE, "Origin": origin}) as reply:
            codes.append(reply.status_code)
    assert codes == [101, 403]
    rebound = {"Host": "evil.example.org", "Origin": "http://evil.example.org"}
    with httpx.stream("GET", page, headers=UPGRADE | rebound) as reply:
        assert reply.status_code == 403


def test_roles_reach_their_own_database_alone(composed: Composed) -> None:
    for role in PASSWORDS:
        for database in ("quorumlab", "prefect", "mlflow"):
            if database == role or (role, database) == ("dashboard", "quorumlab"):
                assert query(composed, role, "SELECT current_user", database) == [(role,)]
            else:
                with pytest.raises(psycopg.OperationalError, match="permission denied"):
                    connect(composed, role, database)


def test_dashboard_reads_the_ledger_and_cannot_change_it(composed: Composed) -> None:
    with connect(composed, "quorumlab", "quorumlab") as connection:
        connection.execute("CREATE TABLE results AS SELECT 7 AS wait")
    assert query(composed, "dashboard", "SELECT wait FROM results", "quorumlab") == [(7,)]
    for statement in ("DELETE FROM results", "CREATE TABLE mine (a int)"):
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            query(composed, "dashboard", statement, "quorumlab")
