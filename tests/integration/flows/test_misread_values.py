"""A value that YAML or Hydra would turn into another is refused with the way to quote it."""

import re
from pathlib import Path

import pytest

from quorumlab.flows.assembly.compose import compose_study
from quorumlab.sim_core.errors import ConfigurationError
from tests.support.commands.projects import USUAL, attempt, ran, shared_project, write

SHOP = """
    from dataclasses import dataclass

    @dataclass
    class Door:
        side: str = "north"
        locked: bool = False

    class Shop:
        def __init__(
            self, heating="on", opens="08:00", district="000", version="v1", masks=True, tills=2,
            days=("mon",), lights=(True,), rules={"late": "yes", "open": True}, door=Door(),
            extra=None, lift: bool | None = None, name: str = "a", pace="auto",
        ):
            self.right = int((heating, opens, district) == ("off", "7:30", "010"))
            self.mode, self.closed, self.tills = "day", False, tills
        def step(self):
            pass
        def metrics(self):
            return {"right": self.right}

    def policy(model, mode="day", closed=False):
        model.closed = closed
"""
HEAD = "model: shop.py:Shop\nsimulation: {steps: 2}\n"
GRID = 'points: {grid: ["parameters.%s", "parameters.tills=1,2"]}\n'
FIGURE = "figures: {f: {x: tills, y: right, where: {%s}}}"
DRAWN = "design: {samples: 2, factors: {%s}}\ndefaults: [{override /design: random}]"
MISREAD = {
    "parameters: {heating: off}": "off",
    "parameters: {heating: false}": "false",
    "parameters: {opens: 7:30}": "7:30",
    "parameters: {tills: 1:30.5}": "1:30.5",
    "parameters: {district: 010}": "010",
    "parameters: {tills: 010}": "010",
    "parameters: {district: 12}": "12",
    "parameters: {name: 12}": "12",
    "parameters: {version: 1.10}": "1.10",
    "parameters: {version: 2024_01}": "2024_01",
    "parameters: {version: 12e03}": "12e03",
    "parameters: {version: 0x1F}": "0x1F",
    "parameters:\n  version: #ff0000": "#ff0000",
    "parameters: {tills: yes}": "yes",
    "parameters: {extra: NO}": "NO",
    "parameters: {extra: {NO: 1}}": "NO",
    "parameters: {days: [mon, off]}": "off",
    "parameters: {rules: {late: no}}": "no",
    "parameters: {door: {side: On}}": "On",
    "parameters: {masks: &x off, heating: *x}": "off",
    "mode: off\nparameters:\n  heating: ${mode}": "off",
    "mode: off\nparameters:\n  heating: very ${mode}": "off",
    "points: {on: [parameters.tills=1], other: [parameters.tills=3]}": "on",
    "intervention: {step: 1, mode: off}": "off",
    "intervention: {step: 1, apply: shop.py:policy, mode: off}": "off",
    DRAWN % "parameters.heating: [on, off]": "on",
    "uncertainty: {factors: {parameters.heating: [on, off]}}": "on",
    "optimise: {metric: 'right:higher', factors: {parameters.heating: [on, off]}}": "on",
    "hydra: {sweeper: {params: {parameters.heating: off}}}": "off",
    "hydra: {job: {env_set: {MODE: 1.10}}}": "1.10",
    GRID % "heating=on,off" + FIGURE % "heating: off": "off",
    "validation: {mode: off}": "off",
    "tracking: off": "off",
    "defaults: [{override /tracking: off}]": "off",
    "experiment: {replicates: yes}": "yes",
}
AS_MEANT = {
    "parameters: {masks: off, lift: yes}": {"masks": False, "lift": True},
    "parameters: {lights: [on, off]}": {"lights": [True, False]},
    "parameters: {rules: {open: no}}": {"rules": {"late": "yes", "open": False}},
    "parameters: {door: {locked: yes}}": {"door": {"locked": True}},
    "parameters: {tills: 1_000, extra: 0.10}": {"tills": 1000, "extra": 0.1},
    "parameters: {pace: 1e-3, extra: true}": {"pace": 0.001, "extra": True},
    "parameters: {district: !!str 010, version: 08}": {"district": "010", "version": "08"},
    "worn: off\nparameters:\n  masks: ${worn}": {"masks": False},
    "check_seed: no\noutput: {plots: off}": {},
    "defaults:\n  - override /tracking: 'off'": {},
    "intervention: {step: 1, closed: yes}": {},
    "intervention: {step: 1, apply: shop.py:policy, closed: yes}": {},
    DRAWN % "parameters.masks: [on, off], parameters.tills: {low: 1, high: 9, log: yes}": {},
    GRID % "masks=true,false" + FIGURE % "masks: off": {},
}


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"shop.py": SHOP}):
        Path("conf/study").mkdir(parents=True)
        yield


def composed(study, *overrides):
    Path("conf/study/s.yaml").write_text(HEAD + study)
    return compose_study(["+study=s", *overrides], multirun=True)[0]


@pytest.mark.parametrize(("study", "text"), MISREAD.items(), ids=list(MISREAD))
def test_value_of_a_study_is_refused_with_its_file_and_its_quoted_form(study, text):
    with pytest.raises(ConfigurationError, match=f'(?s)study.s.yaml.*"{re.escape(text)}"'):
        composed(study)


@pytest.mark.parametrize(("study", "parameters"), AS_MEANT.items(), ids=list(AS_MEANT))
def test_value_that_fits_its_setting_is_accepted(study, parameters):
    assert composed(study).parameters.items() >= parameters.items()


@pytest.mark.parametrize(
    "override",
    [
        "parameters.version=1.10",
        "parameters.version=1.9,1.10",
        "parameters.days=[mon,1.10]",
        "parameters.door={locked: true, side: 1.10}",
        "+points.a=['parameters.version=1.10']",
    ],
)
def test_override_is_refused_too(override):
    with pytest.raises(ConfigurationError, match=r"='1\.10'"):
        composed("", override)


@pytest.mark.parametrize("change", ["closed=off", "tills=010"])
def test_string_for_a_switch_or_a_number_of_an_intervention_is_refused(change):
    composed("intervention: {step: 1}")
    done = attempt("+study=s", f"intervention.{change}", *USUAL)
    assert (done.code, "would get the string" in done.err) == (2, True), done.err


def test_quoted_and_typed_values_reach_the_model():
    composed('parameters: {heating: "off", opens: "7:30", district: "010"}')
    assert ran("+study=s", *USUAL).values("right") == [1]
    composed("")
    typed = "parameters.heating=off", "parameters.opens=7:30", "parameters.district=010"
    assert ran("+study=s", *typed, *USUAL).values("right") == [1]


def test_file_of_expectations_is_checked_too():
    expectation = "{type: expect_column_values_to_be_in_set, column: mode, value_set: [on, off]}"
    write({"checks.yaml": f"- {expectation}"})
    with pytest.raises(ConfigurationError, match=r'checks\.yaml.*"on"'):
        composed("validation: {expectations: checks.yaml}")
