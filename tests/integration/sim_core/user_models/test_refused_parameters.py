"""A value that the model would accept, but misread, is refused. What the user insists on arrives as it is."""

import pytest

from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from tests.support.own_models.without_ledger import Project, warnings_of

MODELS = """
import math
from dataclasses import dataclass
from typing import Literal

@dataclass
class Ward:
    is_open: bool = True

def flu(masks=False, beds=10, limit=None, config={"infection_rate": 0.1, "tests": True, "age_10": 1}):
    return len(repr([masks, beds, limit, config]))
def ward(ward=Ward()): return ward.is_open
def needed(masks: bool): return masks
def annotated(masks: bool | Literal["auto"] = False, beds: int | str = 3): return len(f"{masks}{beds}")
def any_name(infection=0.1, **options): return 100 * infection + options.get("recovery", 0)
def passes_on(**options): return math.isclose(1, 1.05, **options)
"""
FILES = {"m.py": MODELS, "script.py": "MASKS = False\nprint('ill:', 40 if MASKS else 100)"}
CONFIG = {"infection_rate": 0.1, "tests": True, "age_10": 1}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    return Project(tmp_path_factory.mktemp("project"), FILES)


@pytest.mark.parametrize(
    ("model", "override", "message"),
    [
        ("m.py:flu", "masks=no", "write true or false"),
        ("m.py:flu", "masks=flase", "write true or false"),
        ("m.py:flu", "config.tests=off", "write true or false"),
        ("m.py:ward", "ward.is_open=no", "write true or false"),
        ("m.py:needed", "masks=no", "write true or false"),
        ("script.py", "MASKS=no", "write true or false"),
        ("m.py:flu", "limit=None", "write null"),
        ("m.py:flu", "limit='inf'", "write inf without quotes"),
        ("m.py:flu", "beds='0,5'", "is a number"),
        ("m.py:flu", "beds=off", "is a number"),
        ("m.py:flu", "beds=1/3", "calc"),
        ("m.py:flu", "config.infection_rte=0.5", "did you mean infection_rate"),
        ("m.py:any_name", "infecton=0.5", "did you mean infection"),
        ("m.py:any_name", "recovry=0.5", "did you mean recovery"),
    ],
)
def test_value_that_cannot_work_is_refused(project, model, override, message):
    with pytest.raises(ConfigurationError, match=message) as refusal:
        project.check(model, f"parameters.{override}")
    assert refusal.value.key == f"parameters.{override.partition('=')[0]}"


@pytest.mark.parametrize(
    ("overrides", "arguments"),
    [
        ("parameters.beds=auto", [False, "auto", None, CONFIG]),
        ("parameters.masks=auto classes.masks=object", ["auto", 10, None, CONFIG]),
        ("parameters.masks=true classes.masks=object", [True, 10, None, CONFIG]),
        ("classes.masks=object", [False, 10, None, CONFIG]),
        ("parameters.config.age_20=2", [False, 10, None, CONFIG | {"age_20": 2}]),
        ("parameters.config={tests:off,_replace_:true}", [False, 10, None, {"tests": "off"}]),
    ],
)
def test_value_that_is_meant_arrives(project, overrides, arguments):
    project.check("m.py:flu", *overrides.split())
    run = project.run("m.py:flu", *overrides.split(), is_checked=True)
    assert run.metrics == {"result": len(repr(arguments))}
    assert not warnings_of(run)


def test_annotation_allows_a_string(project):
    arguments = "m.py:annotated", "parameters.masks=auto", "parameters.beds=1-4"
    project.check(*arguments)
    assert project.run(*arguments).metrics == {"result": len("auto1-4")}


def test_name_that_the_code_never_mentions_is_passed_on_with_a_note(project):
    project.check("m.py:passes_on", "parameters.rel_tol=0.1")
    run = project.run("m.py:passes_on", "parameters.rel_tol=0.1")
    assert run.metrics == {"result": 1}
    assert "does not mention parameters.rel_tol" in warnings_of(run)
    assert not warnings_of(project.run("m.py:any_name", "parameters.recovery=1"))


def test_run_of_a_point_that_was_not_planned_at_the_start_fails(project):
    with pytest.raises(ModelFailed, match="write true or false"):
        project.run("m.py:flu", "parameters.masks=no")
