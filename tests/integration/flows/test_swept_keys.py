"""The factors are the keys that a study sweeps, whatever the model receives."""

import pytest

import quorumlab
from tests.support.commands.projects import NUMBERS, ran, shared_project

MODEL = """
    def f(shares=(0.5, 0.5), water=1.0):
        return {"crop": water * (10 + 20 * shares[0] + 5 * shares[1])}
"""
REST = "parameters.shares=[0.5,'${calc:1 - ${parameters.shares.0}}']"


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": MODEL}):
        yield


def results_of(*overrides):
    name = f"swept{next(NUMBERS)}"
    ran("--model", "m.py:f", "experiment.replicates=1", *overrides, name=name)
    return quorumlab.load(name)


def drawn(results, **fields):
    (line,) = results.figure(y="crop", errorbar="none", **fields).axes[0].lines
    return line.get_xydata().tolist()


def test_item_of_a_list_is_a_factor():
    grid = "+points={grid:['parameters.shares.0=0,0.25,1','parameters.water=1,2']}"
    results = results_of(REST, grid)
    frame = results.to_frame()
    assert [*frame["crop"]] == [*frame["water"] * (15 + 15 * frame["shares.0"])]
    assert drawn(results, x="shares.0", where={"water": 2}) == [[0, 30], [0.25, 37.5], [1, 60]]


def test_variable_is_a_factor_and_a_part_that_does_not_sweep_it_has_its_default():
    parts = "+points={grid:['q=1,2,4'],dry:['parameters.water=0']}"
    results = results_of("+q=3", "parameters.shares=['${q}',0]", "outcomes.each=crop/q", parts)
    assert results.means[["q", "crop"]].to_numpy().tolist() == [[1, 30], [2, 50], [4, 90], [3, 0]]
    assert [*results.means["each"]] == [30, 25, 22.5, 0]
    assert drawn(results, x="q", where={"water": 1}) == [[1, 30], [2, 50], [4, 90]]


def test_variable_with_the_name_of_a_parameter_gets_no_second_column():
    results = results_of("-m", "+water=1,2", "parameters.water=${water}")
    assert [name for name in results.runs if "water" in name] == ["parameters.water"]
