"""Models in a user's Python 3.11, whose newest Mesa is 3.3."""

from pathlib import Path

import numpy as np
import pytest

from tests.integration.sim_core.user_models.test_no_further_guesses import MESA
from tests.support.commands.projects import ran, shared_project
from tests.support.own_models.interpreters import environment_with, python_of
from tests.support.own_models.killed_models import check_resumes
from tests.support.own_models.misleading_models import FILES, UNCHECKED
from tests.support.own_models.without_ledger import Project

WOLVES = "mesa.examples.advanced.wolf_sheep.model:WolfSheep"


@pytest.fixture(scope="module")
def python(tmp_path_factory, package_index):
    folder = tmp_path_factory.mktemp("mesa")
    return str(environment_with(folder, "mesa==3.3.*", "networkx", python=python_of("3.11")))


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES | {"plant.py": MESA}):
        yield


def test_finished_models_are_freed_although_mesa_counts_their_agents(python):
    settings = "isolation=none", "simulation.steps=1", "experiment.replicates=12", UNCHECKED
    found = ran("--model", "agents.py:Counted", "--python", python, *settings)
    assert max(found.values("kept")) <= 2


def test_collector_that_precedes_a_step_with_an_argument_is_read_again(python):
    settings = "parameters.hours=3", "simulation.steps=4", "experiment.replicates=1"
    found = ran("--model", "plant.py:Split", "--python", python, *settings)
    last = [found.values(name) for name in ("year", "output", "twice")]
    assert (last, found.warnings) == ([[2023], [12], [24]], [])


def test_grass_grows_by_the_events_of_a_simulator(python, tmp_path):
    """`simulator.run_for(40)` leaves 127.7 sheep with these seeds. `step()` leaves none."""
    parameters = "parameters.grass_regrowth_time=5", "parameters.initial_wolves=5"
    runs = Project(tmp_path, {}, Path(python)).runs(WOLVES, *parameters, "simulation.steps=40", n=3)
    assert round(np.mean([run.metrics["Sheep"] for run in runs]), 1) == 127.7


def test_killed_model_resumes_with_its_simulator_and_its_counter_of_agents(python):
    check_resumes(WOLVES, python)
