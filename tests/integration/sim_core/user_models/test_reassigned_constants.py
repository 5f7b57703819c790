"""A constant that the user sets and another module replaces is an error. An initial value may change."""

import pytest

import quorumlab
from tests.support.commands.projects import USUAL, attempt, ran, write

SETTINGS = """\
BEDS = 10
MASKS = False
SIZES = [1, 2]
WARD = {"beds": 10}
class Config:
    beds = 10
"""
MODEL = """\
import settings
{top}
def simulate():
    {inside}
    return {{"got": {got}}}
"""
WORDS = ("--model", "m.py:simulate", "parameter_file=settings.py", *USUAL)


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_model(got, top="", inside=""):
    write({"settings.py": SETTINGS, "m.py": MODEL.format(top=top, inside=inside, got=got)})


@pytest.mark.parametrize(
    ("setting", "top", "inside", "place"),
    [
        ("BEDS=20", "settings.BEDS = 3", "", "m.py:2"),
        ("BEDS=20", "", "vars(settings).update([('BEDS', 3)])", "the model's code"),
        ("BEDS=20", "from settings import *; BEDS = 3", "", "m.py:2"),
        ("SIZES=[5]", "", "settings.SIZES = [3]", "m.py:4"),
        ("WARD.beds=20", "", "settings.WARD['beds'] = 3", "m.py:4"),
        ("Config.beds=20", "", "settings.Config.beds = 3", "m.py:4"),
        ("WARD.beds=20", "", "settings.WARD.update(beds=3)", "m.py:4"),
        ("WARD.beds=20", "", "settings.WARD.update({'beds': 3})", "m.py:4"),
    ],
    ids=["import", "computed name", "hidden", "list", "item", "class", "keyword", "dictionary"],
)
def test_run_fails_and_names_the_assignment(setting, top, inside, place):
    write_model("1", top, inside)
    done = attempt(*WORDS, f"parameters.{setting}")
    assert done.code != 0
    assert f"{place} gives {setting.partition('=')[0]} another value" in done.out + done.err


def test_script_fails_too():
    script = "BEDS = 10\nexec(open('local.py').read())\nprint('got:', BEDS)"
    write({"s.py": script, "local.py": "BEDS = 3"})
    done = attempt("--model", "s.py", "parameters.BEDS=20", *USUAL)
    assert (done.code != 0, "gives BEDS another value" in done.out + done.err) == (True, True)


def test_sweep_of_a_switch_that_the_model_always_turns_on_is_refused():
    write_model("int(settings.MASKS)", inside="settings.MASKS = True")
    done = attempt("-m", *WORDS, "parameters.MASKS=false,true", "experiment.name=masks")
    assert (done.code, "m.py:4 gives MASKS another value" in done.err) == (2, True), done.err
    assert set(quorumlab.load("masks").runs["state"]) == {"quarantined"}


def test_updates_and_constants_that_the_user_leaves_alone_are_no_error():
    inside = "settings.BEDS -= 1; settings.SIZES.reverse(); settings.MASKS = True"
    write_model("100 * settings.BEDS + settings.SIZES[0]", inside=inside)
    done = ran("-m", *WORDS, "parameters.BEDS=10,20", "parameters.SIZES=[3,4]")
    assert done.values("got") == [904, 1904]


def test_intervention_may_assign_a_swept_constant():
    source = """
        import settings
        class Ward:
            nights = 0
            def step(self):
                self.nights += settings.BEDS
            def metrics(self):
                return {"nights": self.nights}
        def close(model):
            settings.BEDS = 1
    """
    write({"settings.py": SETTINGS, "m.py": source})
    change = "intervention.step=2", "intervention.apply=m.py:close", "simulation.steps=3"
    done = ran("--model", "m.py:Ward", *WORDS[2:], "parameters.BEDS=20", *change)
    assert done.values("nights") == [20 + 20 + 1]
