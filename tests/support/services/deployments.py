"""Deployments on a Prefect server, with workers that tests can kill."""

from __future__ import annotations

import json
import os
import subprocess
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import httpx
import psutil

from quorumlab.flows.assembly.compose import compose_experiment
from tests.support.commands.program import (
    COMMAND,
    PATIENCE_SECONDS,
    POLL_SECONDS,
    call_prefect,
    kill_everything,
)
from tests.support.docs.pages import ROOT

POOL = "quorumlab"
TEMPLATE = ROOT / "deployments" / "work_pool.json"


@dataclass
class Service:
    """The project's deployments on a Prefect server, and their workers."""

    api: str
    folder: Path
    environment: dict[str, str]
    workers: list[subprocess.Popen[str]] = field(default_factory=list)

    def deploy(self, *names: str) -> None:
        """Create the work pool and deployments of prefect.yaml; the default is `experiment`."""
        pool = {
            "name": POOL,
            "type": "process",
            "base_job_template": json.loads(TEMPLATE.read_text()),
        }
        created = call_prefect(f"{self.api}/work_pools/", json=pool)
        assert created.status_code in (httpx.codes.CREATED, httpx.codes.CONFLICT), created.text
        chosen = [word for name in names or ["experiment"] for word in ("--name", name)]
        self._call("prefect", "--no-prompt", "deploy", *chosen)

    def register_zombies(self) -> None:
        """Let the server mark flow runs without heartbeats as crashed."""
        self._call(
            "python",
            "-c",
            "from quorumlab.flows.services.register import register_crash_detection as r; r()",
        )

    def start_worker(self) -> subprocess.Popen[str]:
        """Start a worker."""
        log = self.folder / f"worker{len(self.workers)}.log"
        with log.open("w") as output:
            worker = subprocess.Popen(
                [str(COMMAND.parent / "prefect"), "worker", "start", "--pool", POOL],
                cwd=ROOT,
                env=self._environment(),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                text=True,
                start_new_session=True,
            )
        self.workers.append(worker)
        return worker

    def trigger(self, overrides: Sequence[str], workspace: Path) -> str:
        """Start an experiment; return the id of its flow run."""
        config, points = compose_experiment([*overrides, f"workspace={workspace}"])
        parameters = {
            "config": config.model_dump(mode="json"),
            "points": [point.model_dump(mode="json") for point in points],
        }
        answer = self.ask("experiment/experiment", parameters)
        assert answer.status_code == 201, answer.text
        return str(answer.json()["id"])

    def ask(self, deployment: str, parameters: Any, **more: Any) -> httpx.Response:
        """Request a flow run of a deployment, given as FLOW/NAME."""
        number = self.get(f"deployments/name/{deployment}")["id"]
        content = {"parameters": parameters, "state": {"type": "SCHEDULED"}, **more}
        return self.post(f"deployments/{number}/create_flow_run", content)

    def get(self, path: str) -> Any:
        """Return the content of a resource of the server."""
        answer = self.call("GET", path)
        assert answer.status_code == httpx.codes.OK, answer.text
        return answer.json()

    def post(self, path: str, content: Any) -> httpx.Response:
        """Send JSON to the server."""
        return self.call("POST", path, json=content)

    def call(self, method: str, path: str, **more: Any) -> httpx.Response:
        """Send a request to the server."""
        return call_prefect(f"{self.api}/{path}", method, **more)

    def state_of(self, flow_run: str) -> str:
        """Return the type of a flow run's state."""
        return str(self.get(f"flow_runs/{flow_run}")["state"]["type"])

    def wait_for_state(self, flow_run: str, *states: str) -> str:
        """Wait for one of some states; fail at any other final state."""
        ends = {"COMPLETED", "FAILED", "CRASHED", "CANCELLED"} - set(states)
        end = time.monotonic() + PATIENCE_SECONDS
        while (state := self.state_of(flow_run)) not in states:
            assert state not in ends, self.get(f"flow_runs/{flow_run}")["state"]
            assert time.monotonic() < end, f"still {state}: {self.output()}"
            time.sleep(POLL_SECONDS)  # between two requests
        return state

    def flow_processes(self) -> list[psutil.Process]:
        """Return the processes that execute this service's flow runs."""
        home = str(self.folder / "prefect")
        found = []
        for process in psutil.process_iter():
            try:
                runs = {"prefect.engine", "prefect.flow_engine", "execute"} & {*process.cmdline()}
                if runs and process.environ().get("PREFECT_HOME") == home:
                    found.append(process)
            except psutil.NoSuchProcess, psutil.AccessDenied:
                continue
        return found

    def output(self) -> str:
        """Return the logs of the workers."""
        return "\n".join(path.read_text() for path in sorted(self.folder.glob("worker*.log")))

    def stop(self) -> None:
        """Kill the workers and their flow runs."""
        for worker in self.workers:
            kill_everything(worker)
        for process in self.flow_processes():
            process.kill()

    def _call(self, program: str, *argv: str) -> None:
        done = subprocess.run(
            [str(COMMAND.parent / program), *argv],
            cwd=ROOT,
            env=self._environment(),
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr

    def _environment(self) -> dict[str, str]:
        mine = {k: v for k, v in os.environ.items() if not k.startswith(("PREFECT_", "COV_"))}
        return mine | {
            "PREFECT_API_URL": self.api,
            "PREFECT_HOME": str(self.folder / "prefect"),
            "PREFECT_WORKER_QUERY_SECONDS": "1",
            "QUORUMLAB_WORKSPACE": str(self.folder / "workspace"),
            **self.environment,
        }
