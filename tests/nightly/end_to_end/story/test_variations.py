"""The tutorial's story from a git URL, with a model of Mesa's, `prefect deploy` and a flow of the user's."""

import shutil
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from quorumlab.tasks.services.service_processes import password_of
from tests.support.browser.fixtures import serve
from tests.support.commands.installed import install
from tests.support.commands.program import Program
from tests.support.docs.pages import ROOT, execute
from tests.support.services.workspace_services import Services

pytestmark = pytest.mark.timeout(1_800)
FLOW = """
import quorumlab
from prefect import flow

@flow
def mine():
    done = quorumlab.run(
        "parameters.density=0.5", model="model.py:Schelling", replicates=5, raise_on_failure=True
    )
    assert len(done.runs) == 5
"""
DEPLOYMENT = "  - {name: mine, entrypoint: 'flows.py:mine', work_pool: {name: quorumlab}}\n"


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("from git")
    pip = [sys.executable, "-m", "pip", "wheel", "--no-index", "--no-deps", "--no-build-isolation"]
    execute(Program(folder), *pip, f"git+{ROOT.as_uri()}")
    program = install(next(folder.glob("*.whl")), folder, "all")
    program.environment |= {
        "PREFECT_HOME": str(folder / "prefect_home"),
        "QUORUMLAB_OVERRIDES": "output.plots=false validation=off tracking=off simulation.steps=5",
    }
    shutil.copy(
        Path(find_spec("mesa").origin).parent / "examples/basic/schelling/model.py", program.folder
    )
    done = program.run("init", "--model", "model.py:Schelling")
    assert done.returncode == 0, done.stderr
    yield from serve(program)


def test_form_of_a_published_model_runs_on_ray(project):
    services = Services(project, ())
    sent = services.trigger("model/schelling", {"homophily": [0.2, 0.6], "name": "form"})
    assert services.end_of(sent) == ("COMPLETED", "")
    summary = services.ask("GET", "artifacts/summary/latest").json()["data"]
    assert "homophily 0.6 is lower" in summary
    assert "Ray worker" in summary


def test_prefect_deploys_the_project_with_a_flow_of_the_users(project):
    services = Services(project, ())
    (project.folder / "flows.py").write_text(FLOW)
    with (project.folder / "prefect.yaml").open("a") as file:
        file.write(DEPLOYMENT)
    login = {
        "PREFECT_API_URL": services.entries["Prefect"]["address"],
        "PREFECT_API_AUTH_STRING": password_of(project.workspace),
    }
    prefect = [str(project.command.with_name("python")), "-m", "prefect"]
    execute(
        Program(project.folder, project.environment | login),
        *prefect,
        "--no-prompt",
        "deploy",
        "--all",
    )
    sent = services.trigger("mine/mine", {})
    assert services.end_of(sent) == ("COMPLETED", "")
    below = {"flow_runs": {"parent_flow_run_id": {"any_": [sent.json()["id"]]}}}
    (subflow,) = services.ask("POST", "flow_runs/filter", below).json()
    tasks = services.ask(
        "POST", "task_runs/filter", {"flow_runs": {"id": {"any_": [subflow["id"]]}}}
    )
    assert any(task["name"].startswith("simulate") for task in tasks.json())
