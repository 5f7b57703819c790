"""The servers of compose.yaml, with its settings but without containers, refuse unknown clients."""

from __future__ import annotations

import re
from collections.abc import Iterator

import httpx
import psycopg
import pytest
from playwright.sync_api import expect

from tests.support.browser.fixtures import chromium, page
from tests.support.browser.prefect_pages import log_in
from tests.support.services.composed import (
    PASSWORDS,
    Composed,
    address,
    connect,
    query,
    with_databases,
)
from tests.support.services.postgres import Postgres

__all__ = ["chromium", "page"]
SERVERS = ("prefect", "mlflow", "dashboard")
PAGES = [
    ("mlflow", "/api/2.0/mlflow/experiments/search?max_results=1"),
    ("mlflow", "/api/2.0/mlflow-artifacts/artifacts"),
    ("dashboard", "/live"),
]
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


def login(composed: Composed) -> dict[str, str]:
    return {"Authorization": f"Bearer {composed.variables['PREFECT_AUTH_STRING']}"}


@pytest.mark.parametrize(("service", "path"), PAGES)
def test_composed_results_need_the_password(composed: Composed, service: str, path: str) -> None:
    url = address(composed, service, path)
    assert httpx.get(url).status_code == 401
    assert httpx.get(url, headers={"Authorization": "Bearer admin:other"}).status_code == 401
    assert httpx.get(url, headers=login(composed)).status_code == 200


@pytest.mark.parametrize("service", ["worker", "dashboard"])
def test_clients_log_in_to_mlflow(composed: Composed, service: str) -> None:
    token = composed.environment(service)["MLFLOW_TRACKING_TOKEN"]
    url = address(composed, *PAGES[0])
    assert httpx.get(url, headers={"Authorization": f"Bearer {token}"}).status_code == 200


def test_login_to_prefect_opens_mlflow_and_the_dashboard(composed: Composed, page) -> None:
    log_in(page, address(composed, "prefect", ""), composed.variables["PREFECT_AUTH_STRING"])
    assert [page.goto(address(composed, *each)).status for each in PAGES] == [200] * len(PAGES)


@pytest.mark.parametrize(
    ("service", "host", "path", "title"),
    [
        ("mlflow", "localhost", "/#/experiments", "MLflow"),
        ("dashboard", "127.0.0.1", "/?experiment=a", "quorumlab"),
    ],
)
def test_page_asks_for_the_password_and_opens(composed, page, service, host, path, title) -> None:
    url = address(composed, service, path).replace("127.0.0.1", host)
    page.goto(url)
    page.get_by_label("Password").fill(composed.variables["PREFECT_AUTH_STRING"])
    with page.expect_navigation():
        page.get_by_role("button", name="Log in").click()
    assert page.url.startswith(url)
    expect(page).to_have_title(re.compile(f"^(?!Log in).*{title}"))


def test_mlflow_answers_those_alone_who_call_it_by_its_names(composed: Composed) -> None:
    foreign = login(composed) | {"Host": "evil.example.org"}
    assert httpx.get(address(composed, *PAGES[0]), headers=foreign).status_code == 403


def test_dashboard_lets_no_page_of_others_in(composed: Composed) -> None:
    url = address(composed, "dashboard", "/_stcore/stream")
    foreign = login(composed) | {"Origin": "http://evil.example.org"}
    rebound = foreign | {"Host": "evil.example.org"}
    codes = []
    for headers in (login(composed) | {"Origin": url}, {"Origin": url}, foreign, rebound):
        with httpx.stream("GET", url, headers=UPGRADE | headers) as reply:
            codes.append(reply.status_code)
    assert codes == [101, 403, 403, 403]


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
