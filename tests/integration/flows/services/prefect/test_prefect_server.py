"""The Prefect server that a command starts for itself is closed to others, and ends with it."""

from __future__ import annotations

import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import psutil
import pytest
from prefect.settings import get_current_settings

from quorumlab.flows.environment import prepare_environment
from quorumlab.flows.services.prefect import server as prefect_server
from quorumlab.flows.services.prefect.server import begin_server, logged_in, use_server
from tests.support.commands.children import command_after, is_child
from tests.support.commands.program import Program, call_prefect, is_stopped

PASSWORD = "admin:known-to-the-test"


@pytest.fixture
def program(tmp_path: Path) -> Iterator[Program]:
    known = f"from quorumlab.tasks.services import service_processes\nservice_processes.random_password = lambda: {PASSWORD!r}"
    command = command_after(tmp_path / "bin", known)
    made = Program(
        tmp_path, {"QUORUMLAB_FAULT": "commit.begin:1:stop"}, command=command, is_cold=True
    )
    yield made
    made.stop_all()


def expect_closed(server: psutil.Process) -> None:
    (place,) = (c.laddr for c in server.net_connections() if c.status == psutil.CONN_LISTEN)
    assert place.ip == "127.0.0.1"
    url = f"http://{place.ip}:{place.port}/api/admin/version"
    assert call_prefect(url, "GET").status_code == httpx.codes.UNAUTHORIZED
    login = tuple(PASSWORD.split(":"))
    assert login[1] not in str(server.cmdline())
    foreign = call_prefect(url, "GET", auth=login, headers={"Origin": "http://evil.example"})
    assert "Access-Control-Allow-Origin" not in foreign.raise_for_status().headers
    without_token = call_prefect(url.replace("admin/version", "flows/filter"), auth=login)
    assert without_token.status_code == httpx.codes.FORBIDDEN


def test_temporary_server_refuses_others_and_ends_with_a_killed_command(
    program: Program, tmp_path: Path
) -> None:
    profiles = tmp_path / "prefect_home" / "profiles.toml"  # names a server that is not running
    profiles.parent.mkdir()
    profiles.write_text('active = "a"\n[profiles.a]\nPREFECT_API_URL = "http://127.0.0.1:9/api"\n')
    small = ("simulation={nodes: 6, steps: 4}", "executor=inline", "tracking=off")
    process = program.start(
        "run", *small, "experiment.replicates=5", "output={tables: false, plots: false}"
    )
    command = psutil.Process(process.pid)
    program.wait_for(process, lambda: is_stopped(process))
    servers = command.children(recursive=True)
    (server,) = (
        p for p in servers if is_child(p, "quorumlab.flows.services.prefect.temporary_server")
    )
    expect_closed(server)
    command.kill()
    assert psutil.wait_procs(servers, timeout=60)[1] == []
    program.stop_all()
    assert "resumed" in program.run("reconcile", "--dry-run").stdout


def test_temporary_password_and_database_are_neither_inherited_nor_left_behind(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PREFECT_PROFILES_PATH", str(tmp_path / "profiles.toml"))
    monkeypatch.setattr(prefect_server, "_own", started := [])
    prepare_environment(tmp_path)
    begin_server(tmp_path)
    begin_server(tmp_path)
    (server,) = started
    server.kill()
    server.stop()
    use_server()
    with logged_in(), ThreadPoolExecutor() as pool:
        api = pool.submit(get_current_settings).result().api
        assert (api.url, api.auth_string.get_secret_value()) == (server.url, server.password)
        for private in (server.password, "prefect.db"):
            assert [name for name, value in os.environ.items() if private in value] == []
    api = get_current_settings().api
    assert (api.url, api.auth_string) == (None, None)
