"""The Docker and kubectl commands of the deployment guide, read from the page and run in a shell.

The tests use their own Compose project, image tags, registry and Kubernetes API server, so they
cannot change an existing deployment.
"""

from __future__ import annotations

import json
import os
import re
import secrets
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.pages import ROOT, blocks_of
from tests.ports import free_port
from tests.program import PATIENCE_SECONDS

pytestmark = pytest.mark.timeout(3600)
COMPOSE = "docker compose --file deployments/compose.yaml --env-file deployments/compose.env"
EDITOR = """
import pathlib, re, secrets, sys
file = pathlib.Path(sys.argv[1])
text = re.sub("(?m)=$", lambda _: "=" + secrets.token_hex(32), file.read_text())
file.write_text(text.replace("AUTH_STRING=", "AUTH_STRING=admin:"))
"""


class Shell:
    """Bash in a temporary copy of the checkout."""

    def __init__(self, folder: Path) -> None:
        """Run commands in `folder`."""
        self.folder = folder
        name = f"test-{secrets.token_hex(4)}"
        self.environment = {
            **{k: v for k, v in os.environ.items() if not k.startswith(("COMPOSE_", "RAY_"))},
            "COMPOSE_PROJECT_NAME": f"quorumlab-{name}",
            "QUORUMLAB_TAG": name,
            "KUBECONFIG": str(folder / "kubeconfig"),
            "KUBECACHEDIR": str(folder / "kubecache"),
        }

    def attempt(self, script: str, typed: str = "") -> subprocess.CompletedProcess[str]:
        """Run a script up to its first failure. It has no terminal, so prompts read `typed`."""
        return subprocess.run(
            ["bash", "-ec", script],
            cwd=self.folder,
            env=self.environment,
            input=typed,
            capture_output=True,
            text=True,
            start_new_session=True,
            check=False,
        )

    def run(self, script: str, typed: str = "") -> str:
        """Run a script that must succeed, and return its output."""
        done = self.attempt(script, typed)
        assert done.returncode == 0, f"{script}:\n{done.stdout}\n{done.stderr}"
        return done.stdout

    def require(self, *commands: str) -> None:
        """Skip the test unless all commands succeed."""
        for command in commands:
            if (done := self.attempt(command)).returncode:
                pytest.skip(f"`{command}` failed: {done.stderr.strip()}")

    @contextmanager
    def serve(self, command: str, ready: str) -> Iterator[None]:
        """Start a server, wait until the command `ready` succeeds, and kill it at the end."""
        argv = command.split()
        log = self.folder / f"{argv[0]}.log"
        with (
            log.open("w") as output,
            subprocess.Popen(argv, cwd=self.folder, stdout=output, stderr=output) as server,
        ):
            try:
                end = time.monotonic() + PATIENCE_SECONDS
                while self.attempt(ready).returncode:
                    assert server.poll() is None, log.read_text()
                    assert time.monotonic() < end, log.read_text()
                    time.sleep(0.5)
                yield
            finally:
                server.kill()


@pytest.fixture
def shell(tmp_path: Path) -> Shell:
    """Return a shell in a copy of the tracked files, which exclude the user's compose.env."""
    for name in Shell(ROOT).run("git ls-files").splitlines():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(ROOT / name, tmp_path / name, follow_symlinks=False)
    return Shell(tmp_path)


@pytest.fixture
def commands(request: pytest.FixtureRequest) -> str:
    """Return the blocks of the guide that are marked with the current test."""
    blocks = blocks_of(ROOT / "docs" / "guides" / "deploy.md")
    texts = [b.text for b in blocks if (b.mark or "").endswith(f"::{request.node.name}")]
    assert texts
    return "\n".join(texts)


@pytest.fixture
def kubernetes(shell: Shell) -> Iterator[None]:
    """Start a Kubernetes API server without nodes, and create the reader's certificates."""
    shell.require("hash etcd kube-apiserver kubectl htpasswd openssl curl")
    client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    port, token = free_port(), secrets.token_hex()
    shell.run(f"""
        for name in api prefect mlflow dashboard; do
            openssl req -x509 -newkey rsa:2048 -nodes -keyout $name.key -out $name.crt \
                -subj /CN=$name -addext subjectAltName=IP:127.0.0.1
        done
        echo {token},admin,1,system:masters > tokens.csv
        kubectl config set-cluster test --server https://127.0.0.1:{port} \
            --certificate-authority api.crt
        kubectl config set-credentials admin --token {token}
        kubectl config set-context test --cluster test --user admin
        kubectl config use-context test
    """)
    etcd = f"""etcd --listen-client-urls {client} --advertise-client-urls {client}
        --listen-peer-urls {peer}"""
    api = f"""kube-apiserver --etcd-servers {client} --bind-address 127.0.0.1 --secure-port {port}
        --advertise-address 127.0.0.1 --endpoint-reconciler-type none
        --tls-cert-file api.crt --tls-private-key-file api.key
        --token-auth-file tokens.csv --authorization-mode RBAC --service-account-issuer test
        --service-account-key-file api.key --service-account-signing-key-file api.key"""
    with (
        shell.serve(etcd, ready=f"curl --fail {client}/health"),
        shell.serve(api, ready="kubectl get --raw /readyz"),
    ):
        yield


@pytest.mark.usefixtures("kubernetes")
def test_kubectl_creates_workloads_and_their_secrets(shell: Shell, commands: str) -> None:
    assert "job.batch/register" in shell.run(commands, typed="password\npassword\n")

    def find(kinds: str, path: str) -> set[str]:
        found = shell.run(f"kubectl get {kinds} --output 'jsonpath={{{path}}}'").split()
        assert found, path
        return set(found)

    items = json.loads(shell.run("kubectl get secrets --output json"))["items"]
    created = {item["metadata"]["name"]: item["data"] for item in items}
    workloads = "deployments,statefulsets,jobs"
    for reference in map(json.loads, find(workloads, "..secretKeyRef")):
        assert created[reference["name"]][reference["key"]]
    assert find(workloads, "..secretRef.name") <= set(created)
    assert find(f"{workloads},ingresses", "..secretName") <= set(created)
    for name in find("ingresses", r"..nginx\.org/basic-auth-secret"):
        assert created[name]["htpasswd"]
    for client, key in {
        "worker": "LEDGER_PASSWORD",
        "prefect": "PREFECT_DATABASE_PASSWORD",
        "mlflow": "MLFLOW_DATABASE_PASSWORD",
        "dashboard": "DASHBOARD_DATABASE_PASSWORD",
    }.items():
        assert created[client]["DATABASE_PASSWORD"] == created["postgres"][key]


def test_compose_runs_an_experiment_and_backs_it_up(shell: Shell, commands: str) -> None:
    shell.require("docker info", "docker compose version")
    file = shell.folder / "deployments" / "compose.yaml"
    file.write_text(
        re.sub(r'"127.0.0.1:\d+:', lambda _: f'"127.0.0.1:{free_port()}:', file.read_text())
    )
    (shell.folder / "editor.py").write_text(EDITOR)
    shell.environment["EDITOR"] = "python3 editor.py"
    try:
        shell.run(commands)
        restore = "pg_restore --data-only --table experiment --file - < ledger.dump"
        assert "liars" in shell.run(f"{COMPOSE} exec -T postgres {restore}")
        running = shell.run(f"{COMPOSE} ps --services --status running").split()
        assert set(running) == {"postgres", "prefect", "mlflow", "worker", "dashboard"}
    finally:
        print(shell.attempt(f"{COMPOSE} logs --tail 30").stdout)
        shell.attempt(f"{COMPOSE} down --volumes")
        shell.attempt("docker rmi --no-prune quorumlab:$QUORUMLAB_TAG")


def test_image_is_built_and_pushed(shell: Shell, commands: str) -> None:
    shell.require("docker info", "hash docker-registry curl")
    host = f"127.0.0.1:{free_port()}"
    storage = {"filesystem": {"rootdirectory": str(shell.folder / "registry")}}
    settings = {"version": "0.1", "http": {"addr": host}, "storage": storage}
    (shell.folder / "registry.json").write_text(json.dumps(settings))
    with shell.serve("docker-registry serve registry.json", ready=f"curl --fail {host}/v2/"):
        shell.run(commands.replace("registry.example.org", host))
        (tag,) = json.loads(shell.run(f"curl --fail {host}/v2/quorumlab/tags/list"))["tags"]
    shell.run(f"docker rmi --no-prune {host}/quorumlab:{tag}")
    overlay = shell.folder / "deployments/kubernetes/overlays/example/kustomization.yaml"
    assert f"newTag: {tag}\n" in overlay.read_text()
