"""Flows in this process on the session's Prefect server, and the services of `quorumlab up`."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.commands.inline import own_environment
from tests.support.commands.program import Program
from tests.support.services.ports import free_port
from tests.support.services.workspace_services import Services, processes_of


@pytest.fixture(autouse=True)
def _environment() -> Iterator[None]:
    with own_environment():
        yield


@pytest.fixture
def prefect_here(
    _environment: None, prefect_api: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[None]:
    """Let flows of this process use the session's Prefect server."""
    from prefect.context import refresh_global_settings_context
    from prefect.logging.handlers import APILogWorker

    with monkeypatch.context() as patch:
        patch.setenv("PREFECT_API_URL", prefect_api)
        patch.setenv("PREFECT_HOME", str(tmp_path / "prefect_home"))
        patch.setenv("PREFECT_LOGGING_LEVEL", "CRITICAL")
        refresh_global_settings_context()
        yield
        APILogWorker.drain_all()  # while the server is awake
    refresh_global_settings_context()


@pytest.fixture(scope="module")  # idle services would slow down all later tests
def services(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Services]:
    """Return the services that `up` has started; in the end `down` must stop all of them."""
    program = Program(
        tmp_path_factory.mktemp("up"), {"PREFECT_WORKER_QUERY_SECONDS": "3", "OF_SERVICE": "up"}
    )
    names = ("prefect", "mlflow", "dashboard", "ray")
    made = Services(program, tuple(f"--{name}-port={free_port()}" for name in names))
    with own_environment():
        up = made.up()
        assert up.returncode == 0, up.stderr
        yield made
        down = program.run("down")
    left = processes_of(program)
    program.stop_all()
    assert down.returncode == 0, down.stderr
    assert left == []
