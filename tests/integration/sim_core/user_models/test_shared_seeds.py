"""A seed among the parameters varies, or a warning says that replicates share it. The advice is followed."""

import importlib
import re
import shlex
import sys

import pytest

import quorumlab
from tests.support.commands.projects import attempt, ran, write
from tests.support.model_oracle import nested_seeds
from tests.support.own_models.without_ledger import SEEDS

MODELS = """
import dataclasses, random

def nested(settings, size=1):
    return {"got": settings["seed"], "noise": random.random()}

def second(settings, seed=0):
    return {"got": settings["seed"], "own": seed}

def layout(settings):
    return {"got": settings["layout_seed"]}

def declared(layout_seed=1, seed=0):
    return {"got": layout_seed, "own": seed}

def wards(wards):
    return {"got": wards[1]["seed"]}

def anything(**given):
    return {"got": given["seed"]}

def share(seed=0.5):
    return {"got": seed, "noise": random.random()}

@dataclasses.dataclass
class Config:
    seed: int = 1

@dataclasses.dataclass
class Farm:
    costs: dict = dataclasses.field(default_factory=lambda: {"seed": 30, "fertiliser": 50})
    seed: int = 0

    def run(self):
        return {"got": self.costs["seed"], "other": self.costs["fertiliser"], "own": self.seed}

def unbounded(costs={"random_state": 30, "fertiliser": 50, "limit": float("inf")}, seed=0):
    return {"got": costs["random_state"], "other": costs["fertiliser"], "own": seed}

def spread(num_seed=5, n_seed=2, number_of_seed=1, seed=0):
    return {"got": num_seed, "own": seed}

def of_object(config):
    return {"got": config.seed, "noise": random.random()}

def wrapped(config, seed=0):
    return of_object(dataclasses.replace(config, seed=seed))
"""
NESTED = ("--model", "seeded.py:nested")
QUICK = ("tracking=off", "validation=off", "output.plots=false", "executor=inline")
LESS_USUAL = ("an override", "points", "a table", "a plain default")
SHARED = "All replicates share the seed in"


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"seeded.py": MODELS})


@pytest.fixture
def seeded(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    yield importlib.import_module("seeded")
    del sys.modules["seeded"]


@pytest.mark.parametrize(
    ("model", "setting"),
    [
        ("seeded.py:nested", "parameters.settings={seed: 3}"),
        ("seeded.py:second", "parameters.settings={seed: 3}"),
        ("seeded.py:layout", "parameters.settings={layout_seed: 3}"),
        ("seeded.py:declared", "parameters.layout_seed=3"),
        ("seeded.py:wards", "parameters.wards=[{seed: 2}, {seed: 3}]"),
        ("seeded.py:anything", "parameters.seed=3"),
        ("echo got: {random_seed}", "parameters.random_seed=3"),
    ],
)
def test_value_stays_with_a_warning_whose_advice_varies_it(model, setting):
    done = ran("--model", model, setting)
    assert done.values("got") == [3, 3]
    (warning,) = [each for each in done.warnings if SHARED in each]
    advice = shlex.split(re.search(r"its own, set (.*)\.$", warning)[1])
    kept = [] if advice[0].partition("=")[0] == setting.partition("=")[0] else [setting]
    varied = ran("--model", model, *kept, *advice)
    assert len(set(varied.values("got")) - {3}) == 2
    assert varied.warnings == []


@pytest.mark.parametrize("model", ["seeded.py:Farm", "seeded.py:unbounded"])
def test_number_in_a_default_stays_beside_another_seed_and_both_remedies_work(model):
    done = ran("--model", model)
    assert (done.values("got"), done.values("own")) == ([30, 30], list(SEEDS))
    (warning,) = done.warnings
    assert f"{SHARED} costs." in warning
    keep, vary = re.findall(r"set '(.*?)'", warning)
    kept = ran("--model", model, keep)
    assert (kept.values("got"), kept.warnings) == ([30, 30], [])
    assert "(2 reused)" in kept.said
    varied = ran("--model", model, vary)
    assert len(set(varied.values("got")) - {30}) == 2
    assert (varied.values("other"), varied.warnings) == ([50, 50], [])


def test_count_is_no_seed():
    assert ran("--model", "seeded.py:spread", "parameters.num_seed=6").warnings == []


def test_warning_depends_on_the_experiment_and_not_on_who_made_the_runs():
    words = (*NESTED, "parameters.settings.seed=3")
    assert SHARED in attempt(*words, "--dry-run").out
    assert SHARED in ran(*words).said
    again = ran(*words, name="again")
    assert "(2 reused)" in again.said
    assert SHARED in again.said
    assert any(SHARED in each for each in quorumlab.load("again").warnings)
    assert ran(*words, "experiment.replicates=1").warnings == []


@pytest.mark.parametrize(
    "words",
    [
        ("-m", *NESTED, "parameters.settings.seed=3,4", "parameters.size=1,2"),
        (*NESTED, "parameters.settings.seed=3", "seed_parameter=settings.seed"),
        ("--model", "seeded.py:second", "parameters.settings.seed=3", "further_seeds=[]"),
        ("--model", "seeded.py:share", "parameters.seed=1"),
    ],
)
def test_no_warning_about_a_seed_that_is_swept_or_declared_or_no_seed(words):
    assert SHARED not in ran(*words).said


@pytest.mark.parametrize("base", ["3", "null"])
def test_drawn_seed_reaches_the_model(base):
    factor = "uncertainty.factors={parameters.settings.seed: {low: 10, high: 999, integer: true}}"
    done = ran(*NESTED, f"parameters.settings.seed={base}", factor)
    assert all(10 <= seed <= 999 for seed in done.values("got"))
    assert SHARED not in done.said


def test_points_with_a_seed_each_are_no_sweep_of_seeds():
    a = "+points.a=['parameters.settings.seed=3']"
    b = "+points.b=['parameters.settings.seed=4','parameters.size=2']"
    assert SHARED in ran(*NESTED, a, b).said


def test_dictionary_from_python(seeded):
    def run(seed):
        parameters = {"settings": {"seed": seed, "shape": (2, 2)}}
        return quorumlab.run(*QUICK, model=seeded.nested, parameters=parameters, replicates=2)

    assert any(SHARED in each and "write None" in each for each in run(3).warnings)
    varied = run(None)
    assert (varied.runs["got"].tolist(), list(varied.warnings)) == (list(SEEDS), [])


def test_data_class_from_python(seeded):
    given = {"parameters": {"config": seeded.Config(seed=3)}, "replicates": 2}
    fixed = quorumlab.run(*QUICK, model=seeded.of_object, **given)
    assert fixed.runs["got"].tolist() == [3, 3]
    assert any(f"{SHARED} config.seed" in each for each in fixed.warnings)
    varied = quorumlab.run(*QUICK, "seed_parameter=seed", model=seeded.wrapped, **given)
    assert (varied.runs["got"].tolist(), list(varied.warnings)) == (list(SEEDS), [])


def first_seed_of(origin):
    """Return a seed of the oracle that has this origin, two or more replicates, and a deep seed."""
    cases = ((seed, nested_seeds.Nested.of(seed)) for seed in range(10_000))
    return next(
        seed
        for seed, case in cases
        if case.origin == origin
        and case.replicates > 1
        and len(case.keys) == 5
        and case.value == ("nothing" if origin in nested_seeds.DEFAULTS else 3)
    )


@pytest.mark.parametrize(
    "origin",
    [
        pytest.param(origin, marks=pytest.mark.nightly if origin in LESS_USUAL else ())
        for origin in (*nested_seeds.GIVEN, *nested_seeds.DEFAULTS)
    ],
)
def test_seed_at_any_depth_and_of_any_origin(origin, tmp_path):
    assert list(nested_seeds.differences(first_seed_of(origin), tmp_path / "project")) == []


@pytest.mark.parametrize(
    ("line", "called", "advice", "corrected"),
    [
        ("seed(None); rng = random", "random.seed", "Remove that call", "rng = random"),
        ("rng = RandomState(None)", "numpy.random.RandomState", "Pass a parameter `seed`", "rng = RandomState(seed)"),
    ],
)  # fmt: skip
def test_line_that_takes_no_seed_is_named(line, called, advice, corrected):
    source = """\
        import random
        from random import seed
        from numpy.random import RandomState
        def simulate({}):
            assert isinstance(RandomState(5), RandomState)
            {}
            return rng.random()
    """
    write({"m.py": source.format("", line)})
    (warning,) = ran("--model", "m.py:simulate").warnings
    assert f". m.py:6 calls {called}() without a seed, which" in warning
    assert advice in warning
    write({"m.py": source.format("seed=0" if "seed" in corrected else "", corrected)})
    assert ran("--model", "m.py:simulate").warnings == []
