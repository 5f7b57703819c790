"""The commands of the deployment guide, read from the page and run in a shell.

The tests use their own Compose project, image tags and registry, so they cannot change an existing
deployment. The commands for kubectl are in test_pods.py.
"""

from __future__ import annotations

import json
import re
import tempfile
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.commands.program import prefect_server
from tests.support.commands.shell import Shell, copy_checkout
from tests.support.docs.pages import ROOT, blocks_of
from tests.support.services.ports import free_port
from tests.support.services.ray_cluster import ANY_PORTS, PATIENT

pytestmark = pytest.mark.timeout(3600)
COMPOSE = "docker compose --file deployments/compose.yaml --env-file deployments/compose.env"
EDITOR = """
import pathlib, re, secrets, sys
file = pathlib.Path(sys.argv[1])
text = re.sub("(?m)=$", lambda _: "=" + secrets.token_hex(32), file.read_text())
file.write_text(text.replace("AUTH_STRING=", "AUTH_STRING=admin:"))
"""


@pytest.fixture
def shell(tmp_path: Path) -> Shell:
    return copy_checkout(tmp_path)


@pytest.fixture
def compose(shell: Shell) -> Iterator[None]:
    """Give the services free ports and the reader an editor, and remove the services at the end."""
    shell.require("docker info", "docker compose version")
    file = shell.folder / "deployments" / "compose.yaml"
    file.write_text(
        re.sub(r'"127.0.0.1:\d+:', lambda _: f'"127.0.0.1:{free_port()}:', file.read_text())
    )
    (shell.folder / "editor.py").write_text(EDITOR)
    shell.environment["EDITOR"] = "python3 editor.py"
    yield
    print(shell.attempt(f"{COMPOSE} logs --tail 30").stdout)
    shell.attempt(f"{COMPOSE} down --volumes")
    for image in ("fishery", "quorumlab"):
        shell.attempt(f"docker rmi --no-prune {image}:$QUORUMLAB_TAG")


@pytest.mark.usefixtures("compose")
def test_compose_runs_an_experiment_and_backs_it_up(shell: Shell, commands: str) -> None:
    shell.run(commands)
    restore = "pg_restore --data-only --table experiment --file - < ledger.dump"
    assert "liars" in shell.run(f"{COMPOSE} exec -T postgres {restore}")
    running = shell.run(f"{COMPOSE} ps --services --status running").split()
    assert set(running) == {"postgres", "prefect", "mlflow", "worker", "dashboard"}


@pytest.mark.usefixtures("compose")
def test_compose_runs_a_project(shell: Shell, commands: str) -> None:
    """The services first start without the project, as they do for a reader of the whole page."""
    project = shell.folder / "fishery"
    shell.run(f"""
        quorumlab init {project}
        echo inflection==0.5.1 > {project}/requirements.txt
        echo 'import inflection' >> {project}/model.py
        echo TOKEN=private > {project}/.env
        cp deployments/compose.env.example deployments/compose.env
        $EDITOR deployments/compose.env
        printf 'PROJECT_FOLDER={project}\\nPROJECT_IMAGE=fishery\\n' >> deployments/compose.env
        {COMPOSE} up --detach --build
    """)
    tagged = re.sub(r":\d+\.\d+\.\d+\b", ":$QUORUMLAB_TAG", commands)
    shell.run(tagged.replace("/srv/fishery", str(project)))
    assert zipfile.is_zipfile(shell.folder / "quotas.zip")
    assert "nightly-example" in shell.run(f"{COMPOSE} logs register")
    copied = shell.run("docker run --rm fishery:$QUORUMLAB_TAG ls -A /project").split()
    assert "model.py" in copied
    assert ".env" not in copied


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


def test_ray_cluster_runs_a_study(shell: Shell, commands: str) -> None:
    """The nodes stay in the foreground, so that the test stops only its own processes."""
    text = commands.replace("HEAD", "127.0.0.1").replace("6379", str(free_port()))
    head, node, run = (line.partition("#")[0] for line in text.splitlines())
    shell.environment |= PATIENT | {"RAY_AUTH_TOKEN_PATH": str(shell.folder / "token")}
    tutorial = blocks_of(ROOT / "docs/tutorial/first-experiment.md")
    model = next(block.text for block in tutorial if block.file == "queue_model.py")
    project = shell.folder / "queue"
    project.mkdir()
    (project / "queue_model.py").write_text(model)
    started = "grep 'Ray runtime started'"
    with tempfile.TemporaryDirectory() as short:
        shell.environment |= {"RAY_TMPDIR": short, "PYTHONUNBUFFERED": "1"}
        with (
            shell.serve(f"{head} --block > head.log", ready=f"{started} head.log"),
            shell.serve(
                f"{node} {' '.join(ANY_PORTS)} --block > node.log", ready=f"{started} node.log"
            ),
        ):
            assert "wait rises with load" in shell.run(f"cd queue\n{run}")


def test_worker_runs_a_deployment_of_your_own_server(shell: Shell, commands: str) -> None:
    (home := shell.folder / "server").mkdir()
    with prefect_server(home) as address:
        shell.environment["PREFECT_API_URL"] = address
        with shell.serve(commands, ready="grep 'Worker .* started' server-*.log"):
            shell.run("prefect deployment run quickstart/quickstart --watch")
    assert "finished" in shell.run("quorumlab status")
