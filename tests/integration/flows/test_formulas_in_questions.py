"""A formula means the same in `load`, in `compare` and as a named outcome."""

import re
from pathlib import Path

import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from tests.support.commands.inline import call
from tests.support.commands.projects import ran, shared_project

TOWN = """
class Town:
    def __init__(self, size=10):
        self.size, self.day = size, 0

    def step(self):
        self.day += 1

    def metrics(self):
        return {"ill": [2, 8, 4][self.day - 1], "beds": self.size // 2}
"""


@pytest.fixture(scope="module", autouse=True)
def _experiment(tmp_path_factory):
    with shared_project(tmp_path_factory, {"town.py": TOWN}):
        sweep = "-m", "--model", "town.py:Town", "parameters.size=10,20", "simulation.steps=3"
        ran(*sweep, "experiment.replicates=1", "outcomes.peak=max(ill)", name="town")
        yield


@pytest.mark.parametrize(
    ("formula", "values"),
    [
        ("ill/size", [0.4, 0.2]),
        ("max(ill) / size", [0.8, 0.4]),
        ("max(ill)/min(ill)", [4, 4]),
        ("peak - beds", [3, -2]),
        ("peak > beds", [1, 0]),
        ("max(ill)/size>0.5", [1, 0]),
    ],
)
def test_load_computes_a_formula(formula, values):
    assert quorumlab.load("town", metrics=[formula]).runs[formula].tolist() == values


def test_compare_computes_a_formula():
    done = call("compare", "town", "--metric", "100 * max(ill) / size:lower", columns=400)
    assert done.code == 0, done
    assert re.search(r"size +80 +40 +-40 ", done.out)


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("ilL / size", "no metric 'ilL'"),
        ("ill-beds", "no metric 'ill-beds'"),
        ("size", "no metric"),
    ],
)
def test_unknown_name_is_refused(name, message):
    with pytest.raises(UserError, match=message):
        quorumlab.load("town", metrics=[name])


@pytest.mark.parametrize("stop", [(), ("stop_when=is_over",)])
def test_parameter_called_length_is_not_the_number_of_steps(stop):
    is_over = "    is_over = property(lambda self: self.day >= 3)\n"
    Path("road.py").write_text(TOWN.replace("size=10", "size=10, length=8") + is_over)
    road = "-m", "--model", "road.py:Town", "parameters.length=8,16", *stop
    outcomes = "outcomes.density=ill/length", "outcomes.days=length", "outcomes.rate=ill/days"
    outcomes = "outcomes.half=length/2", *outcomes, "outcomes.early='length < simulation.steps'"
    name = f"road{len(stop)}"
    size = f"simulation.steps={3 + len(stop)}", "experiment.replicates=1"
    ran(*road, *size, *outcomes, name=name)
    # A run has 3 steps and ends with 4 ill.
    results = quorumlab.load(name, metrics=["length", "2*ill/length", "length>5"])
    expected = {"density": [0.5, 0.25], "days": [3, 3], "rate": [4 / 3, 4 / 3]}
    expected |= {"2*ill/length": [1, 0.5], "length>5": [0, 0], "early": [len(stop)] * 2}
    assert {name: results.runs[name].tolist() for name in expected} == expected
    figure = quorumlab.load(name).figure(x="parameters.length", y=["ill/length", "32/length"])
    curves = [list(line.get_ydata()) for line in figure.axes[0].lines]
    assert ([0.5, 0.25] in curves, [4, 2] in curves) == (True, True)
    said = call("compare", name, columns=400).out
    assert said.index("density") < said.index("half")
    assert ("length is the parameter, and not the number of steps" in said) == bool(stop)


def test_condition_in_place_of_an_attribute_is_refused():
    refused = call("run", "--model", "town.py:Town", "stop_when='day>2'", columns=400)
    assert "a property that tests it" in refused.err


def test_result_goes_before_a_setting_of_its_name():
    Path("ward.py").write_text(TOWN.replace("size=10", "size=10, cost=7"))
    ward = "--model", "ward.py:Town", "parameters.cost=7"
    outcomes = "outcomes.each=cost/ill", "outcomes.dear=(cost>39) * 3"
    size = "simulation.steps=3", "experiment.replicates=1"
    ran(*ward, *size, "comparison.cost.ill=10", *outcomes, name="ward")
    # A run has 3 steps and ends with 4 ill, which cost 40.
    expected = {"ill/length": 4 / 3, "cost/ill": 10, "each*2": 20, "cost/ill>9": 1}
    for formula, value in expected.items():
        (run,) = quorumlab.load("ward", metrics=[formula]).runs.to_dict("records")
        assert (run[formula], run["each"], run["dear"]) == (value, 10, 3)
