"""The services of a workspace as `quorumlab up` starts them, and requests to its Prefect server."""

from __future__ import annotations

import json
import subprocess
import time
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import httpx
import psutil

from quorumlab.tasks.services.service_tokens import token_of, with_token
from tests.support.commands.program import PATIENCE_SECONDS, Program, call_prefect

ENDS = {"COMPLETED", "FAILED", "CRASHED", "CANCELLED"}
LATER = {"type": "SCHEDULED", "state_details": {"scheduled_time": "2100-01-01T00:00:00Z"}}
"""The state of a flow run that the worker does not start."""
BETWEEN_LOOKS_SECONDS = 1.5
"""Each request takes processor time from the flow that it waits for."""


@dataclass(frozen=True)
class Services:
    """A program whose workspace has services."""

    program: Program
    ports: tuple[str, ...]
    """Options of `up`."""

    def up(self) -> subprocess.CompletedProcess[str]:
        """Start the services that are not running."""
        return self.program.run("up", *self.ports)

    @property
    def entries(self) -> dict[str, dict[str, Any]]:
        """Each service by its name: pid, address, health."""
        found = json.loads((self.program.workspace / "services.json").read_text())
        return {entry["name"]: entry for entry in found}

    @property
    def password(self) -> tuple[str, str]:
        """Name and password of the Prefect server."""
        name, password = (self.program.workspace / "prefect.password").read_text().split(":")
        return name, password.strip()

    def link(self, name: str) -> str:
        """Return the link that logs a browser in to MLflow or the dashboard."""
        return with_token(self.entries[name]["address"], token_of(":".join(self.password)))

    @property
    def mlflow(self) -> str:
        """MLflow's address, with the login for a client."""
        return self.entries["MLflow"]["address"].replace("//", f"//{':'.join(self.password)}@")

    def processes(self, name: str) -> list[psutil.Process]:
        """Return the processes of a service."""
        process = psutil.Process(self.entries[name]["pid"])
        return [process, *process.children(recursive=True)]

    def ask(self, method: str, path: str, content: Any = None) -> httpx.Response:
        """Send a request to Prefect's server, as one of its own pages does."""
        url = f"{self.entries['Prefect']['address']}/{path}"
        headers = {} if method == "GET" else self.token()
        return call_prefect(url, method, auth=self.password, headers=headers, json=content)

    def token(self) -> dict[str, str]:
        """Return headers with a new CSRF token, which the server writes to its database."""
        token = self.ask("GET", "csrf-token?client=test").json()["token"]
        return {"Prefect-Csrf-Token": token, "Prefect-Csrf-Client": "test"}

    def trigger(self, deployment: str, parameters: Any, **more: Any) -> httpx.Response:
        """Request a flow run of a deployment, given as FLOW/NAME."""
        number = self.ask("GET", f"deployments/name/{deployment}").json()["id"]
        content = {"parameters": parameters, "state": {"type": "SCHEDULED"}, **more}
        return self.ask("POST", f"deployments/{number}/create_flow_run", content)

    def end_of(self, triggered: httpx.Response) -> tuple[str, str]:
        """Wait for the end of a flow run; return the type of its state and the message."""
        assert triggered.status_code == httpx.codes.CREATED, triggered.text
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            state = self.ask("GET", f"flow_runs/{triggered.json()['id']}").json()["state"]
            if state["type"] in ENDS:
                return state["type"], state["message"] or ""
            assert time.monotonic() < end, state
            time.sleep(BETWEEN_LOOKS_SECONDS)


def processes_of(program: Program) -> list[str]:
    """Return the command lines of all processes that were started for a program's workspace."""
    found = []
    home = program.environment.get("PREFECT_HOME", str(program.folder / "prefect_home"))
    for process in psutil.process_iter():
        with suppress(psutil.NoSuchProcess, psutil.AccessDenied):
            if process.environ().get("PREFECT_HOME") == home:
                found.append(" ".join(process.cmdline()))
    return found
