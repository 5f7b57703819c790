"""quorumlab behaves like an ordinary library in its caller's process."""

import json
import os
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

import quorumlab
from quorumlab.flows.python.callers_environment import borrowed_environment
from tests.support.commands.projects import write
from tests.support.docs.pages import ROOT

ALONE = ("tracking=off", "output.plots=false", "executor=inline", "check_seed=false")
ALONE += ("experiment.replicates=2",)
MODEL = """
import os

def simulate(rate=1.0, seed=0):
    return {"y": seed % 5, "has_cache": float("NUMBA_CACHE_DIR" in os.environ)}
"""
CALLER = """
import json, os, sys

def changes():
    return sorted(name for name in {*before, *os.environ} if before.get(name) != os.environ.get(name))

before = dict(os.environ)
import quorumlab, quorumlab.network, numba
from quorumlab.sim_core.built_in.engine import philox
imported = changes()
for rate in (1, 2):
    results = quorumlab.run(*sys.argv[1:], model="m.py:simulate", parameters={"rate": rate}, quiet=True)
    assert (results.state, set(results.runs["has_cache"])) == ("finished", {0})
print(json.dumps([imported, changes(), numba.config.CACHE_DIR]))
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL})


@pytest.mark.parametrize(
    "overrides",
    [
        pytest.param(("output.plots=false",), id="default"),
        pytest.param(
            ("orchestrator=prefect", "executor=ray_local"), id="services", marks=pytest.mark.nightly
        ),
    ],
)
def test_only_the_documented_variables_remain(overrides):
    names = ("PATH", "HOME", "PYTHONPATH", "http_proxy", "https_proxy")
    environment = {name: os.environ[name] for name in names if name in os.environ}
    command = [sys.executable, "-c", CALLER, *overrides]
    done = subprocess.run(
        command, env=environment | {"LANG": "C.UTF-8"}, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    imported, changed, cache_folder = json.loads(done.stdout)
    documented = (ROOT / "docs/reference/api.md").read_text()
    assert (imported, cache_folder) == ([], "")
    assert [name for name in changed if f"`{name}`" not in documented] == []


def test_next_call_gets_its_variables_again_unless_the_caller_has_set_them(monkeypatch):
    monkeypatch.setenv("RAY_SECOND", "caller")
    with borrowed_environment():
        with borrowed_environment():
            os.environ |= {"RAY_FIRST": "ours", "RAY_SECOND": "ours"}
        assert os.environ["RAY_FIRST"] == "ours", "another call is still running"
    assert (os.environ.get("RAY_FIRST"), os.environ["RAY_SECOND"]) == (None, "caller")
    monkeypatch.setenv("RAY_SECOND", "changed")
    with borrowed_environment():
        assert (os.environ.pop("RAY_FIRST"), os.environ["RAY_SECOND"]) == ("ours", "changed")


@pytest.mark.nightly
def test_compiled_code_is_cached_in_a_folder_that_is_named_after_all_sources():
    code = "from quorumlab.sim_core.built_in.engine import kernels as k; from numba.core.dispatcher import Dispatcher as D; print(*{f.stats.cache_path for f in vars(k).values() if isinstance(f, D) and f.stats.cache_path})"
    environment = {name: value for name, value in os.environ.items() if name != "NUMBA_CACHE_DIR"}
    folders = subprocess.check_output([sys.executable, "-c", code], env=environment, text=True)
    assert {Path(folder).parent.name[:9] for folder in folders.split()} == {"compiled-"}


@pytest.mark.parametrize("quiet", [True, False])
def test_warning_about_an_argument_is_in_the_results_and_obeys_quiet(quiet, capfd):
    rates = {"rate": [1.0, float("nan")]}
    results = quorumlab.run(*ALONE, model="m.py:simulate", parameters=rates, quiet=quiet)
    printed = "".join(capfd.readouterr())
    assert sum("rate has nan" in warning for warning in results.warnings) == 1
    assert (printed == "") if quiet else (printed.count("rate has nan") == 1)


def test_version_and_errors_are_public():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    assert quorumlab.__version__ == project["version"]
    assert issubclass(quorumlab.ServiceUnavailable, quorumlab.QuorumlabError)
    write({"bad.py": "def simulate(seed=0): raise ValueError('no')"})
    with pytest.raises(quorumlab.RunFailed):
        quorumlab.run(*ALONE, model="bad.py:simulate", quiet=True, raise_on_failure=True)
