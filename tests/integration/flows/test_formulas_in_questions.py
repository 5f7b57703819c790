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


ROAD = TOWN.replace("size=10", "size=10, length=8")
ROAD += "    is_over = property(lambda self: self.day >= 3)\n"
ADVICE = "Write parameters.length for the parameter, or run.length for the steps"


@pytest.mark.parametrize(
    "settings",
    [
        ("parameters.length=200", "outcomes.long='length > 150'"),
        ("outcomes.density=ill/length",),
        ("parameters.length=200", "comparison.cost={length: 2}"),
    ],
)
def test_plain_length_is_refused_if_a_model_with_steps_has_such_a_parameter(settings):
    Path("road.py").write_text(ROAD)
    size = "simulation.steps=3", "experiment.replicates=1"
    refused = call("run", "--model", "road.py:Town", *size, *settings, columns=400)
    assert (refused.code, ADVICE in refused.err) == (2, True), refused.err


def test_advice_on_length_gives_the_parameter_and_the_steps():
    Path("road.py").write_text(ROAD)
    road = "-m", "--model", "road.py:Town", "parameters.length=8,16", "stop_when=is_over"
    outcomes = "outcomes.long='parameters.length > 10'", "outcomes.rate=ill/run.length"
    ran(*road, "simulation.steps=4", "experiment.replicates=1", *outcomes, name="road")
    # A run has 3 steps and ends with 4 ill.
    expected = {"run.length": [3, 3], "run.length<4": [1, 1], "ill/parameters.length": [0.5, 0.25]}
    results = quorumlab.load("road", metrics=list(expected))
    expected |= {"long": [0, 1], "rate": [4 / 3, 4 / 3]}
    assert {name: results.runs[name].tolist() for name in expected} == expected
    assert not [warning for warning in results.warnings if "length" in warning]
    for name in ("length", "length>5", "ill/length"):
        with pytest.raises(UserError, match=ADVICE):
            quorumlab.load("road", metrics=[name])
    with pytest.raises(UserError, match=ADVICE):
        results.figure(x="parameters.length", y="32/length")


def test_length_of_a_function_is_its_parameter():
    Path("rod.py").write_text("def simulate(length=1):\n    return {'mass': 3 * length}\n")
    rod = "-m", "--model", "rod.py:simulate", "parameters.length=100,200", "experiment.replicates=1"
    ran(*rod, "outcomes.long='length > 150'", "outcomes.size=length", name="rod")
    results = quorumlab.load("rod", metrics=["length<150", "mass/length"])
    expected = {"long": [0, 1], "size": [100, 200], "length<150": [1, 0], "mass/length": [3, 3]}
    assert {name: results.runs[name].tolist() for name in expected} == expected
    lines = results.figure(x="length", y=["mass", "length/4"]).axes[0].lines
    assert [25, 50] in [list(line.get_ydata()) for line in lines]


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
