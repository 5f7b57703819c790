"""Keys of the first release give the numbers that it gave."""

import json
from pathlib import Path

import pytest

from quorumlab import load, run
from tests.support.commands.inline import call, own_environment
from tests.support.surface.ab4ed16 import cases

EXPECTED = json.loads(Path(cases.__file__).with_name("results.json").read_text())
NO_TABLES = "output.tables=false"
"""The numbers are read from the ledger."""
BASE = (*cases.BASE, NO_TABLES)


@pytest.fixture(autouse=True)
def _environment():
    with own_environment():
        yield


def test_settings_of_the_model_give_the_old_numbers_also_after_a_resume(tmp_path):
    run(*BASE, "simulation.steps=23", points=cases.MODEL, workspace=tmp_path, quiet=True)
    done = run(*BASE, points=cases.MODEL, workspace=tmp_path, quiet=True)
    assert cases.figures(done) == EXPECTED["model"]
    assert call("verify", done.name, "--workspace", str(tmp_path)).code == 0


@pytest.mark.filterwarnings("ignore:cost\\..* is now:FutureWarning")  # the release's own keys
@pytest.mark.parametrize("name", cases.EXPERIMENTS)
def test_designs_stopping_rules_and_costs_give_the_old_points_and_runs(name, tmp_path):
    done = run(*BASE, *cases.EXPERIMENTS[name], workspace=tmp_path, quiet=True)
    assert cases.figures(done) == EXPECTED[name]


@pytest.mark.parametrize("name", cases.SEARCHES)
def test_searches_try_and_confirm_the_old_points(name, tmp_path):
    done = call(*cases.search_command(name, tmp_path), NO_TABLES)
    assert done.code == 0, done.err
    assert cases.figures(load(name, workspace=tmp_path)) == EXPECTED[name]
