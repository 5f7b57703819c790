"""Each of Mesa's examples gives the cells of a run by hand, in environments without PyArrow."""

import subprocess
import sys

import pytest

import quorumlab
from tests.support.commands.projects import ran
from tests.support.own_models.interpreters import environment_with, python_of
from tests.support.own_models.recording import EXAMPLES, assert_as_collected, by_hand
from tests.support.own_models.without_ledger import SEEDS

NEVER_COLLECT = ("BoidFlockers", "ConwaysGameOfLife", "MultiLevelAllianceModel")


@pytest.fixture(scope="module", params=["3.3", "3.5"])
def python(request, tmp_path_factory, package_index):
    version = request.param
    base = python_of("3.11") if version == "3.3" else sys.executable
    folder = tmp_path_factory.mktemp("mesa")
    found = environment_with(folder, f"mesa=={version}.*", "networkx", python=base)
    subprocess.run([found, "-E", "-c", "import mesa.examples"], check=True)  # writes bytecode
    assert subprocess.run([found, "-c", "import pyarrow"], check=False).returncode
    return found


def test_no_example_is_left_out(python):
    files = python.parents[1].glob("lib/*/site-packages/mesa/examples/*/*/model.py")
    assert {file.parent.name for file in files} == {name.split(".")[1] for name in EXAMPLES}


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda name: name.split(":")[1])
def test_tables_are_those_of_the_collector(example, python, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    model, parameters = f"mesa.examples.{example}", EXAMPLES[example]
    given = [f"parameters.{key}={value}" for key, value in parameters.items()]
    steps = ("collect.every=1", "simulation.steps=8")
    ran("--model", model, "--python", str(python), *given, *steps, name="e")
    expected = by_hand([(model, parameters, seed, 8) for seed in SEEDS], python)
    n_cells = assert_as_collected(quorumlab.load("e"), expected)
    assert bool(n_cells) != example.endswith(NEVER_COLLECT)
