"""`up` and `down` start and stop only what belongs to the workspace, and other commands use it."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import psutil
import pytest
from rich.console import Console

from quorumlab.flows.services.prefect.server import begin_server, is_temporary, use_server
from quorumlab.flows.services.start_stop import _print_addresses
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.tasks.services.service_processes import (
    DASHBOARD,
    MLFLOW,
    PREFECT,
    Service,
    read_services,
    start_time,
    write_services,
)
from tests.support.commands.inline import call


def test_up_is_refused_where_another_server_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PREFECT_API_URL", "http://127.0.0.1:9/api")
    refused = call("up", "--workspace", str(tmp_path / "W"))
    assert refused.code == 2
    assert "PREFECT_API_URL" in refused.err
    assert not (tmp_path / "W").exists()


@pytest.mark.parametrize("command", ["up", "down"])
def test_damaged_list_of_services_is_named(tmp_path: Path, command: str) -> None:
    (tmp_path / "services.json").write_text("[{]")
    refused = call(command, "--workspace", str(tmp_path))
    assert refused.code == 2
    assert "services.json" in refused.err


@pytest.mark.skipif(not hasattr(os, "openpty"), reason="needs a terminal")
def test_only_a_terminal_gets_the_token(tmp_path: Path) -> None:
    ports = {PREFECT: 1, MLFLOW: 2, DASHBOARD: 3}
    services = {n: Service(n, 1, 0.0, f"http://127.0.0.1:{p}", "", "") for n, p in ports.items()}
    printed = []
    for reader, writer in (os.openpty(), os.pipe()):
        with os.fdopen(reader, "rb") as screen, os.fdopen(writer, "w") as stream:
            _print_addresses(
                tmp_path, services, "s3cr3t", Console(file=stream, force_terminal=True)
            )
            printed.append("".join(screen.readline().decode() for _ in range(9)))
    on_terminal, in_pipe = printed
    assert on_terminal.count("/?token=s3cr3t") == 2
    assert "s3cr3t" not in in_pipe
    assert "http://127.0.0.1:2\n" in in_pipe
    assert str(tmp_path / "prefect.password") in in_pipe


def test_services_follow_a_moved_workspace_and_not_its_copy(tmp_path: Path) -> None:
    first = tmp_path / "first"
    server = Service(PREFECT, 1, 0.0, "", "", str(first / "logs" / "prefect.log"))
    write_services(Workspace(first), [server])
    assert read_services(shutil.copytree(first, tmp_path / "copy")) == []
    assert read_services(first) == [server]
    assert read_services(first.rename(tmp_path / "moved")) == [server]


def test_flow_uses_the_server_that_is_up_whatever_was_imported_and_the_clock_says(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from prefect.settings import get_current_settings

    process = psutil.Process()
    began, address = start_time(process), "http://127.0.0.1:9/api"
    corrected = psutil.boot_time() + 3_600  # setting the clock moves the boot time in /proc/stat
    monkeypatch.setattr("psutil._pslinux.boot_time", lambda: corrected)
    server = Service(PREFECT, process.pid, began, address, f"{address}/health", "")
    write_services(Workspace(tmp_path), [server])
    assert get_current_settings().api.url != address
    begin_server(tmp_path)
    use_server()
    assert get_current_settings().api.url == address
    assert not is_temporary()


@pytest.mark.parametrize("argv", ["up", "run tracking=mlflow_server tracking.uri={}"])
def test_password_in_an_address_is_neither_shown_nor_stored(
    argv: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PREFECT_API_URL", address := "http://me:s3cr3t@127.0.0.1:9")
    monkeypatch.setenv("QUORUMLAB_WORKSPACE", str(tmp_path / "workspace"))
    done = call(*argv.format(address).split())
    assert done.code == 2
    assert "s3cr3t" not in done.out + done.err
    assert not (tmp_path / "workspace").exists()
