"""`up` and `down` start and stop only what belongs to the workspace, and other commands use it."""

from __future__ import annotations

import shutil
from pathlib import Path

import psutil
import pytest

from quorumlab.flows.services.prefect.server import begin_server, is_temporary, use_server
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.tasks.services.service_processes import (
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
