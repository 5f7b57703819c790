"""Strings and enums are read as categories of a run, and as states of agents."""

import enum
from types import SimpleNamespace

import pytest

from quorumlab.sim_core.model_process.calling.stepping import Stepper
from quorumlab.sim_core.model_process.reading.report import Report
from quorumlab.sim_core.model_process.reading.text import parse_printed
from quorumlab.sim_core.user_models.script.parts.reading import look_up, summary

Weather = enum.Enum("Weather", "DRY WET")
Role = enum.IntEnum("Role", "UNAWARE TELLING BORED", start=0)


def test_strings_and_enums_are_kept_without_a_warning():
    report = Report()
    values = {"end": "draw", "sky": {"now": Weather.WET}, "role": Role.BORED, "wait": "2 min"}
    done = report.done(report.flatten(values | {"won": True}, has_series=True))
    assert done["categories"] == {"end": "draw", "sky.now": "WET", "role": "BORED"}
    assert done["metrics"] == {"role": 2, "wait": 2, "won": 1}
    assert done["warnings"] == []


@pytest.mark.parametrize("text", ["x" * 201, "two\nlines", "null\0", "\udc80"])
def test_string_that_is_no_name_is_shortened_and_stays_distinct(text):
    report = Report()
    done = report.done(report.flatten({"log": text, "other": text + "!", "n": 1}))
    log, other = done["categories"].values()
    assert log != other
    assert log.isprintable()
    assert len(log) < 80
    assert not done["warnings"]


def test_shortened_string_has_no_part_of_a_word():
    report = Report()
    report.flatten({"log": "failed with the key " + "s3cr3t" * 40})
    assert report.categories["log"].startswith("failed with the key ... #")


class Ward:
    """Gives its agents the states of one step after another."""

    def __init__(self, steps):
        self.steps = iter(steps)

    def step(self):
        self.people = [SimpleNamespace(state=state) for state in next(self.steps)]


def stepped(model, n_steps, attributes=("people.state",), extras=("states",)):
    binding = {"stop_when": None, "read_again": (), "guessed": (), "extras": extras}
    stepper = Stepper(model, {"collect": {"attributes": attributes}, "binding": binding})
    steps = [stepper.step() for _ in range(n_steps)]
    return steps, stepper.report.done(stepper.final())


def test_a_state_that_has_vanished_counts_zero():
    steps, done = stepped(Ward([["ill", "ill", None], ["well", "well"], []]), 3)
    assert [step.get("people.state.ill") for step in steps] == [2, 0, 0]
    assert [step.get("people.state.well") for step in steps] == [None, 2, 0]
    assert done["states"] == {"people.state": ["ill", "well"]}
    assert "not-kept" not in [each["code"] for each in done["warnings"]]


def test_all_members_of_an_enum_are_counted_only_with_the_extra():
    roles = [[Role.UNAWARE, Role.TELLING, Role.TELLING, Role.TELLING]]
    released = {"people.state.mean": 0.75, "people.state.min": 0, "people.state.max": 1}
    counts = {"people.state.UNAWARE": 1, "people.state.TELLING": 3, "people.state.BORED": 0}
    assert stepped(Ward(roles), 1)[0] == [released | counts]
    assert stepped(Ward(roles), 1, extras=())[0] == [released]


def test_names_of_agents_are_not_counted():
    _, done = stepped(Ward([[f"name {n}" for n in range(30)]] * 2), 2)
    assert done["metrics"] == {}
    assert "states" not in done
    assert ("not-kept", ["people.state"]) in [(w["code"], w["subjects"]) for w in done["warnings"]]


def test_a_stepped_model_has_the_categories_of_its_last_step():
    values = iter([{"n": 1, "a": "x", "b": "x", "c": "x"}, {"n": 2, "a": "y", "b": None}])
    model = SimpleNamespace(step=lambda: None, metrics=lambda: next(values))
    assert stepped(model, 2, attributes=())[1]["categories"] == {"a": "y"}


def test_the_plain_script_counts_states_too():
    found = {"role": summary([Role.TELLING, Role.TELLING]), "health": summary(["ill", None])}
    names = ["role.TELLING", "role.BORED", "role.mean", "health.ill", "health.dead"]
    assert [look_up(found, name) for name in names] == [[2], [0], [1], [1], [0]]


def test_a_printed_pair_ends_at_two_bars():
    text = "Heat: 800 || Hours: 8\nStrength: 80.5"
    assert parse_printed(text, Report()) == {"Heat": 800, "Hours": 8, "Strength": 80.5}
