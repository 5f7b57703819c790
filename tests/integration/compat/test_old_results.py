"""Keys of the first release give the numbers that it gave."""

import json
from pathlib import Path

import pytest

from quorumlab import run
from tests.inline import call, own_environment
from tests.surface.ab4ed16 import cases

EXPECTED = json.loads(Path(cases.__file__).with_name("results.json").read_text())


@pytest.fixture(autouse=True)
def _environment():
    with own_environment():
        yield


def test_settings_of_the_model_give_the_old_numbers_also_after_a_resume(tmp_path):
    run(*cases.BASE, "simulation.steps=23", points=cases.MODEL, workspace=tmp_path, quiet=True)
    done = run(*cases.BASE, points=cases.MODEL, workspace=tmp_path, quiet=True)
    assert cases.figures(done) == EXPECTED["model"]
    assert call("verify", done.name, "--workspace", str(tmp_path)).code == 0
