"""`replay --script` gives the stored numbers of each kind of model, without quorumlab."""

from pathlib import Path

import numpy as np
import pytest

from tests.support.commands.inline import call
from tests.support.commands.projects import shared_project
from tests.support.own_models.kinds_of_models import (
    FILES,
    KINDS,
    expect_stored_numbers_and_unchanged_files,
    last_run,
)
from tests.support.own_models.replayed import numbers_of_script, stored_numbers
from tests.support.own_models.without_ledger import SEEDS


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


@pytest.mark.parametrize("kind", KINDS)
def test_script_gives_the_stored_numbers_and_changes_no_file(kind):
    expect_stored_numbers_and_unchanged_files(kind)


def test_script_builds_a_generator_of_numpy_and_seeds_the_global_one():
    run = last_run("arrays.py:draw")
    assert run["metrics"]["x"] == np.random.default_rng(SEEDS[1]).random()
    assert numbers_of_script(run) == stored_numbers(run)


def test_script_says_if_the_model_has_changed_since_the_run():
    Path("changing.py").write_text("def f(seed): return seed")
    run = last_run("changing.py:f")
    assert call("replay", run["run_id"], "--script").err == ""
    Path("changing.py").write_text("def f(seed): return -seed")
    printed = call("replay", run["run_id"], "--script")
    assert "changing.py changed" in printed.err
    compile(printed.out, "repeat.py", "exec")
