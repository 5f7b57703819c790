"""An intervention assigns what the model's author would assign."""

from enum import Enum, IntEnum, StrEnum
from types import SimpleNamespace
from typing import Optional

import pytest

from quorumlab.sim_core.model_process.calling.intervention import assign
from quorumlab.sim_core.user_models.settings.binding_words import change_in_words

Rule = Enum("Rule", {"CLOSED": "closed", "OPEN": "open"})
Level = IntEnum("Level", {"LOW": 1, "HIGH": 2})
Word = StrEnum("Word", {"YES": "yes", "NO": "no"})


@pytest.mark.parametrize(
    ("present", "given", "expected"),
    [
        (Rule.CLOSED, "open", Rule.OPEN),
        (Rule.CLOSED, "OPEN", Rule.OPEN),
        (Rule.CLOSED, None, None),
        (Level.LOW, 2, Level.HIGH),
        (Word.YES, "no", Word.NO),
        ([Rule.CLOSED], ["open", "closed"], [Rule.OPEN, Rule.CLOSED]),
        ({Level.LOW}, ["HIGH"], {Level.HIGH}),
        ("closed", "open", "open"),
        (None, "open", "open"),
        ((1, 2), [3], [3]),
    ],
)
def test_value_becomes_a_member_where_the_model_holds_one(present, given, expected):
    model = SimpleNamespace(rule=present, rules={Level.LOW: present}, list=[present])
    for path in ("rule", "rules.LOW", "list.0"):
        assign(model, path, given)
    found = [model.rule, model.rules[Level.LOW], model.list[0]]
    assert list(map(repr, found)) == [repr(expected)] * 3


def test_empty_attribute_follows_its_annotation():
    class Town:
        rule: Rule | None = None
        unknown: OnlyForTypeCheckers = None  # noqa: F821

        def __init__(self, levels: Optional[list[Level]] = None):  # noqa: UP045
            self.levels = levels or []

    town = Town()
    for path, value in {"rule": "open", "levels": [2], "unknown": "open"}.items():
        assign(town, path, value)
    assert repr([town.rule, town.levels, town.unknown]) == repr([Rule.OPEN, [Level.HIGH], "open"])


def test_scenario_of_mesa_is_changed_although_it_is_frozen():
    class Scenario:  # as in Mesa 3.5 and 4, which need a newer Python
        __module__ = "mesa.experimental.scenarios.scenario"

        def __setattr__(self, name, value):
            raise TypeError("Scenario is frozen")

    class Rules(Scenario):
        rule = Rule.CLOSED

    model = SimpleNamespace(scenario=Rules())
    assign(model, "scenario.rule", "open")
    assert (model.scenario.rule, Rules.rule) == (Rule.OPEN, Rule.CLOSED)


@pytest.mark.parametrize(
    ("sections", "varying", "words"),
    [
        ([{}, {"step": 5, "a": {"b": "x"}}], [], "sets a.b to x at step 5 in 1 of 2 points"),
        ([{"step": 5, "a": n} for n in range(9)], [], "sets a to one of 9 values at step 5"),
        ([{"step": 1, "apply": "p.py:f", "a": 2}], [], "calls p.py:f with a 2 at step 1"),
        ([{"step": None, "a": 1}], [], "none, because intervention.step is null"),
        (
            [{"step": None, "a": None}],
            ["intervention.step", "intervention.a"],
            "sets a to a varying value at a varying step",
        ),
    ],
)
def test_line_has_the_values_and_steps_of_all_points(sections, varying, words):
    assert change_in_words(sections, varying, checkpoints=None).startswith(words)
