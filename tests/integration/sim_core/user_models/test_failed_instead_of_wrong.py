"""A run fails if its numbers could be wrong, and the error's advice gives the right ones."""

import pytest

from quorumlab.sim_core.errors import ModelFailed
from tests.support.own_models.without_ledger import Project

MODELS = """
import mesa

def talks():
    print("level: 1000")
    print(("-" * 999 + "\\n") * 17_000)
    print("level: 1\\nlevel: 2\\nwait: 5")

def builds():
    model = mesa.Model()
    model.size = 7
    return model

class Shop:
    def __init__(self):
        self.sold = 0
    def step(self):
        self.sold += 2
    def run(self):
        self.sold = 50

class Kiosk(Shop):
    pass

def opens(days=0, at_once=False):
    shop = Kiosk()
    for _ in range(days):
        shop.step()
    if at_once:
        shop.run()
    return shop

class Late(mesa.Model):
    def __init__(self):
        super().__init__()
        self.count = 0
        self.datacollector = mesa.DataCollector({"count": "count"})

    def step(self):
        if self.steps > 30:
            self.count += 100
        self.datacollector.collect(self)
        self.count += 1
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    reading = "import json\ndef simulate(): return json.load(open({!r}))"
    files = {"m.py": MODELS, "rates.json": '{"rate": 1}', "near.py": reading.format("rates.json")}
    files["builder.py"] = "import m\ndef opens(): return m.Kiosk()"
    return Project(folder, files | {"far.py": reading.format(str(folder / "rates.json"))})


def test_parameter_file_must_be_read_from_its_copy(project):
    settings = "parameter_file=rates.json", "parameters.rate=2"
    with pytest.raises(ModelFailed, match=r"did not read its copy of rates\.json"):
        project.run("far.py:simulate", *settings)
    assert project.run("near.py:simulate", *settings).metrics == {"rate": 2}


def test_series_must_not_lose_its_beginning(project):
    with pytest.raises(ModelFailed, match="the series level would lack its beginning"):
        project.run("m.py:talks")
    assert project.run("m.py:talks", "collect.patterns.wait='wait: (.+)'").metrics == {"wait": 5}


def test_mesa_model_that_nobody_steps_is_no_result(project):
    with pytest.raises(ModelFailed, match="has taken no step"):
        project.run("m.py:builds")
    assert project.run("m.py:builds", "collect.attributes=[size]").metrics == {"size": 7}


def test_other_model_that_nobody_steps_is_no_result(project):
    for function in ("m.py:opens", "builder.py:opens"):
        with pytest.raises(ModelFailed, match="Kiosk that the function returns has taken no step"):
            project.run(function)
    for setting, sold in {
        "simulation.steps=4": 8,
        "collect.attributes=[sold]": 0,
        "parameters.days=3": 6,
        "parameters.at_once=true": 50,
    }.items():
        assert project.run("m.py:opens", setting).metrics == {"sold": sold}


def test_user_says_which_values_count_if_the_order_of_collecting_changes(project):
    late = "m.py:Late", "simulation.steps=32"
    with pytest.raises(ModelFailed, match=r"collect\.again=false"):
        project.run(*late)
    assert project.run(*late, "collect.again=false").metrics["count"] == 31 + 200
    assert project.run(*late, "collect.again=true").metrics["count"] == 32 + 200
