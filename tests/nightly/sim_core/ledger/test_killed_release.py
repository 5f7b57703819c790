"""Today's code resumes what the code of 0.8.0 has left, if the libraries are the same."""

import json
import os
import random
import signal
import subprocess
import sys
from pathlib import Path

import pytest

import quorumlab
from quorumlab.sim_core.user_models.process.request import seed_of
from tests.integration.sim_core.ledger.earlier.used_project import FILES, LAST_COMMANDS
from tests.integration.sim_core.ledger.earlier.write_workspaces import STARTUP
from tests.support.commands.inline import call, own_environment
from tests.support.commands.projects import write
from tests.support.docs.pages import ROOT
from tests.support.own_models.interpreters import python_of

RELEASE = "17ed33e2"
MAIN = "from quorumlab.flows.cli.main import main; main()"


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    """Return a function that runs a command with the release's code, and returns its exit code."""
    packed = subprocess.run(["git", "archive", RELEASE], cwd=ROOT, capture_output=True, check=False)
    if packed.returncode:
        pytest.skip(f"needs the whole history: {packed.stderr.decode()}")
    checkout, startup = tmp_path_factory.mktemp("release"), tmp_path_factory.mktemp("startup")
    subprocess.run(["tar", "-x", "-C", checkout], input=packed.stdout, check=True)
    (faults,) = checkout.glob("tests/**/startup/sitecustomize.py")
    (startup / "sitecustomize.py").write_text(STARTUP.format(faults=str(faults)))
    path = os.pathsep.join(map(str, (startup, checkout / "deployments/package")))

    def run(*arguments, fault=""):
        variables = os.environ | {"PYTHONPATH": path, "QUORUMLAB_FAULT": fault}
        command = [sys.executable, "-P", "-c", MAIN, *arguments]
        return subprocess.run(command, env=variables, check=False).returncode

    return run


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(FILES)
    with own_environment():
        yield


def kill_and_resume(release, name, *options):
    """Let the release be killed after its first checkpoint. Return the results after `resume`."""
    arguments = (*LAST_COMMANDS[name].arguments, *options)
    assert release(*arguments, fault="commit.after:1:kill") == -signal.SIGKILL
    done = call("resume", name, columns=400)
    assert (done.code, "starts over" in done.out + done.err) == (0, False), done
    summary = json.loads(Path("workspace/experiments", name, "summary.json").read_text())
    assert 8 in [run["resumed_from_step"] for run in summary["runs"]]
    assert "ledger verified" in call("verify", name, columns=400).out
    results = quorumlab.load(name)
    assert getattr(results.config, "stamp", 0) == 0, "today's code has begun it"
    return results


@pytest.mark.parametrize("name", ["network-halted", "stock-halted", "town-halted"])
def test_experiment_ends_as_the_release_ends_it_without_a_kill(release, name):
    found = kill_and_resume(release, name)
    assert release(*LAST_COMMANDS[name].arguments, "workspace=whole") == 0
    whole = quorumlab.load(name, workspace="whole")
    assert found.runs["ledger_head"].tolist() == whole.runs["ledger_head"].tolist()
    assert found.steps.equals(whole.steps)


def test_model_in_its_own_python_3_11_goes_on(release):
    found = kill_and_resume(release, "stock-halted", "--python", python_of("3.11"))
    generators = [(price, random.Random(seed_of(2, n))) for price in (1, 2) for n in range(2)]
    sales = [sum(price * 3 * each.random() for _ in range(24)) for price, each in generators]
    assert found.runs["sales"].tolist() == pytest.approx(sales)
