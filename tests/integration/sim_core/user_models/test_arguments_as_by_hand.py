"""Calls that take one line by hand work, or their error prints a wrapper that does."""

import re

import pytest

from tests.support.commands.projects import attempt, ran, shared_project, write

FILES = {
    "town/prices.py": "RENT = 3",
    "town/town.py": "from .prices import RENT\ndef simulate(seed=0): return RENT + seed * 0",
    "calls.py": """
        import enum

        class Saver:
            def __init__(self, income):
                self.saved = income / 2

        def with_class(household, income=10, seed=0):
            return household(income=income).saved

        class Street:
            def __init__(self, household, seed=0):
                self.one = household(income=10)

            def step(self):
                return {"result": self.one.saved}

        def defaults(free=5):
            return {"tax": {"rate": 0.1, "free": free}}

        def with_defaults(settings, seed=0):
            return (15 - settings["tax"]["free"]) * settings["tax"]["rate"]

        Layout = enum.Enum("Layout", "ROW RING")

        def with_number(layout=Layout.ROW, seed=0):
            return {1: 9, 2: 10}[layout]

        def with_rates(rates=(10, 20), seed=0):
            return rates[0] + rates[1]
    """,
}
RATE = ("classes.settings=defaults", "parameters.settings.tax.rate=0.5")


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


@pytest.mark.parametrize(
    ("words", "by_hand"),
    [
        (["town/town.py:simulate"], 3),
        (["calls.py:with_defaults", *RATE], 5),
        (["calls.py:with_defaults", *RATE, "parameters.settings.free=1"], 7),
    ],
)
def test_call_works_and_so_does_its_script(words, by_hand):
    found = ran("--model", *words)
    assert found.values("result") == [by_hand] * 2
    assert any(run["details"].get("reproducible") for run in found.runs)


@pytest.mark.parametrize(
    ("name", "setting", "by_hand"),
    [
        ("with_class", "classes.household=Saver", 5),
        ("Street", "classes.household=Saver", 5),
        ("with_number", "parameters.layout=2", 10),
    ],
)
def test_printed_wrapper_works(name, setting, by_hand):
    steps = ["simulation.steps=2"] if name == "Street" else []
    done = attempt("--model", f"calls.py:{name}", setting, *steps, "--dry-run")
    advice = r"save this as (\S+), and use --model (\S+)(.*)\n((?:\s*\n|    .*\n)+)"
    file, model, without, code = re.search(advice, done.out + done.err).groups()
    write({file: code})
    found = ran("--model", model, *[setting] * (not without), *steps, "check_seed=false")
    assert found.values("result") == [by_hand] * 2


def test_index_sets_one_element_of_a_default_list():
    model = ("--model", "calls.py:with_rates", "experiment.replicates=1", "check_seed=false")
    assert ran(*model, "parameters.rates.1=5").runs[0]["metrics"]["result"] == 15
    assert ran(*model, "parameters.rates.-2=5").runs[0]["metrics"]["result"] == 25
    refused = attempt(*model, "parameters.rates.2=5")
    assert "set the whole list: 'parameters.rates=[...]'" in refused.err
    assert ran(*model, "parameters.rates=[1,2,5]").runs[0]["metrics"]["result"] == 3
