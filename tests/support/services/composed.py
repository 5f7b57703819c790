"""The services of compose.yaml as processes of this machine, without containers."""

from __future__ import annotations

import os
import re
import secrets
import subprocess
import sys
import time
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

import psycopg
import yaml

from tests.support.commands.program import kill_everything
from tests.support.services.ports import free_port
from tests.support.services.refusing_proxy import proxy_variables
from tests.unit.deployments.manifests import DEPLOYMENTS, ROOT, image_settings, read_settings

PROGRAMS = Path(sys.executable).parent
PATIENCE_SECONDS = 240.0
VARIABLE = re.compile(r"\$\{(\w+)(?::[?-]([^}]*))?\}")
FOLDERS = ("workspace", "artifacts", "prefect", "tmp", "keys", "project")
PORTS = ("4200", "5000", "8080", "8501")
PASSWORDS = {
    "quorumlab": "LEDGER_PASSWORD",
    "prefect": "PREFECT_DATABASE_PASSWORD",
    "mlflow": "MLFLOW_DATABASE_PASSWORD",
    "dashboard": "DASHBOARD_DATABASE_PASSWORD",
}
"""Variables with the passwords of the database's roles."""


@dataclass
class Composed:
    """Services of compose.yaml, each a process with a log in a folder."""

    folder: Path
    variables: dict[str, str]
    postgres_port: int
    more: dict[str, str] = field(default_factory=dict)
    """Settings that are appended to those of every service."""
    processes: dict[str, subprocess.Popen[str]] = field(default_factory=dict)

    @cached_property
    def services(self) -> dict[str, Any]:
        """The services with their variables filled in."""
        text = (DEPLOYMENTS / "compose.yaml").read_text()
        filled = VARIABLE.sub(lambda match: self.variables.get(match[1]) or match[2] or "", text)
        found: dict[str, Any] = yaml.safe_load(filled)["services"]
        added = yaml.safe_load((DEPLOYMENTS / "compose.project.yaml").read_text())["services"]
        return {name: service | added.get(name, {}) for name, service in found.items()}

    @cached_property
    def places(self) -> dict[str, str]:
        """Ports and folders of this machine, by those of the containers."""
        for name in FOLDERS:
            (self.folder / name).mkdir()
        return {
            "/app": str(ROOT),
            "5432": str(self.postgres_port),
            **{port: str(free_port()) for port in PORTS},
            **{f"/{name}": str(self.folder / name) for name in FOLDERS},
        }

    def placed(self, value: str) -> str:
        """Return a setting of a container with the hosts, ports and folders of this machine."""
        if value in ("postgres", "0.0.0.0"):
            return "127.0.0.1"
        if value in self.places:
            return self.places[value]
        if (folder := re.match(r"/\w+", value)) is not None:
            return self.places.get(folder[0], folder[0]) + value[folder.end() :]
        value = re.sub(r"(?<=//)(prefect|mlflow)(?=:)|(?<=@)postgres(?=:)", "127.0.0.1", value)
        return re.sub(r"(?<=:)\d{4}\b", lambda port: self.places[port[0]], value)

    def environment(self, service: str) -> dict[str, str]:
        """Return the environment of a service: the container's, and the path of the programs."""
        described = self.services[service]
        settings = dict(image_settings()[0])
        if "env_file" in described:
            settings |= read_settings(DEPLOYMENTS / described["env_file"])
        settings |= described.get("environment", {})
        placed = {name: self.placed(value or "") for name, value in settings.items()}
        for name, argv in self.more.items():
            placed[name] = f"{placed.get(name, '')} {argv}".strip()
        del placed["NUMBA_CACHE_DIR"]  # all tests share compiled code
        return placed | {
            "PATH": f"{PROGRAMS}:{os.environ['PATH']}",
            "PYTHONPATH": f"{DEPLOYMENTS / 'package'}:{ROOT}:{os.environ['PYTHONPATH']}",
            "LANG": "C.UTF-8",
            **proxy_variables(),
        }

    def working_folder(self, service: str) -> str:
        """Return the folder in which the commands of a service run."""
        return self.placed(self.services[service].get("working_dir", "/app"))

    def start(self, service: str) -> None:
        """Start a service when its dependencies are ready."""
        for other, demand in self.services[service].get("depends_on", {}).items():
            if demand["condition"] == "service_completed_successfully":
                code = self.processes[other].wait(PATIENCE_SECONDS)
                assert code == 0, self.log(other).read_text()
            elif other in self.processes:
                self.wait_until_healthy(other)
        with self.log(service).open("a") as output:
            self.processes[service] = subprocess.Popen(
                [self.placed(word) for word in self.services[service]["command"]],
                cwd=self.working_folder(service),
                env=self.environment(service),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                text=True,
                start_new_session=True,
            )

    def run(self, service: str, *argv: str) -> str:
        """Run a command in the environment of a service; return its output."""
        done = subprocess.run(
            argv,
            cwd=self.working_folder(service),
            env=self.environment(service),
            capture_output=True,
            text=True,
            timeout=PATIENCE_SECONDS,
            check=False,
        )
        assert done.returncode == 0, f"{done.stdout}{done.stderr}{self.log(service).read_text()}"
        return done.stdout

    def wait_until_healthy(self, service: str) -> None:
        """Wait until the image's health check succeeds for a service."""
        process, environment = self.processes[service], self.environment(service)
        check = [sys.executable, *image_settings()[1][1:]]
        end = time.monotonic() + PATIENCE_SECONDS
        while subprocess.run(check, env=environment, capture_output=True, check=False).returncode:
            assert process.poll() is None, self.log(service).read_text()
            assert time.monotonic() < end, self.log(service).read_text()
            time.sleep(2)  # each check starts an interpreter

    def log(self, service: str) -> Path:
        """Return the path of a service's log."""
        return self.folder / f"{service}.log"

    def stop(self) -> None:
        """Kill all services."""
        for process in self.processes.values():
            kill_everything(process)


def with_databases(folder: Path, postgres_port: int, more: dict[str, str]) -> Composed:
    """Return services with new passwords and their databases. None of them is started yet."""
    names = read_settings(DEPLOYMENTS / "compose.env.example")
    variables = {name: f"x{secrets.token_hex(16)}" for name in names}
    variables["PREFECT_AUTH_STRING"] = f"admin:{secrets.token_hex(16)}"
    made = Composed(folder, variables, postgres_port, more)
    make_databases(made)
    return made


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
