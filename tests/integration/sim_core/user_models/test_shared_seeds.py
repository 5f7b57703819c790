"""A seed among the parameters varies, or is refused if replicates would share it. The advice is followed."""

import importlib
import random
import sys

import pytest

import quorumlab
from quorumlab.sim_core.errors import ConfigurationError
from tests.support.commands.projects import attempt, ran, write
from tests.support.model_oracle import nested_seeds
from tests.support.model_oracle.fixed_seeds import varied
from tests.support.own_models.without_ledger import SEEDS

MODELS = """
import dataclasses, json, random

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

def outbreak(infection_seed=5, seed=3, town={"ward_seed": 2}):
    return {"ill": infection_seed, "sown": seed, "ward": town["ward_seed"], "noise": random.random()}

def of_object(config):
    return {"got": random.Random(config.seed).random(), "noise": random.random()}

def landscape(land_seed=7, rain_seed=8):
    return {"land": random.Random(land_seed).random(), "rain": random.Random(rain_seed).random()}

def from_file():
    with open("settings.json") as file:
        return {"got": json.load(file)["layout_seed"]}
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
def test_value_is_refused_and_can_be_varied(model, setting):
    refused = attempt("--model", model, setting)
    assert (refused.code, f"{SHARED} parameters." in refused.err) == (2, True)
    done = ran("--model", model, setting, "fixed_seeds=vary")
    seeds = [run["model_seed"] for run in done.runs]
    assert (done.values("got"), done.warnings) == ([varied(3, seed) for seed in seeds], [])


def test_one_parameter_stays_and_reaches_its_generator_unchanged():
    words = ("--model", "seeded.py:landscape")
    assert f"{SHARED} parameters.land_seed, parameters.rain_seed, so" in attempt(*words).err
    done = ran(*words, "fixed_seeds=[parameters.land_seed]")
    assert done.values("land") == 2 * [random.Random(7).random()]
    assert done.values("rain") == [random.Random(varied(8, seed)).random() for seed in SEEDS]
    assert done.warnings == []


def test_seed_in_a_parameter_file_is_varied():
    write({"settings.json": '{"seed": 1, "layout_seed": 3}'})
    words = ("--model", "seeded.py:from_file", "parameter_file=settings.json")
    assert f"{SHARED} parameters.layout_seed" in attempt(*words).err
    done = ran(*words, "fixed_seeds=vary")
    assert done.values("got") == [varied(3, seed % 2**31) for seed in SEEDS]
    assert done.warnings == []


@pytest.mark.nightly_except("seeded.py:Farm")
@pytest.mark.parametrize("model", ["seeded.py:Farm", "seeded.py:unbounded"])
def test_number_in_a_default_that_seeds_nothing_stays(model):
    done = ran("--model", model)
    assert (done.values("got"), done.values("own"), done.warnings) == ([30, 30], list(SEEDS), [])


def test_count_is_no_seed():
    assert ran("--model", "seeded.py:spread", "parameters.num_seed=6").warnings == []


def test_refusal_offers_that_a_parameter_is_no_seed():
    words = ("--model", "seeded.py:outbreak")
    assert "set 'not_seeds=[infection_seed]'" in attempt(*words).err
    done = ran(*words, "not_seeds=[infection_seed,seed,town.ward_seed]")
    assert [done.values(name) for name in ("ill", "sown", "ward")] == [[5, 5], [3, 3], [2, 2]]
    assert done.values("noise") == [random.Random(seed).random() for seed in SEEDS]
    assert done.warnings == []


def test_parameter_that_is_no_seed_stays_while_a_seed_varies():
    done = ran("--model", "seeded.py:outbreak", "not_seeds=[infection_seed]", "fixed_seeds=vary")
    assert (done.values("ill"), done.values("ward")) == ([5, 5], [varied(2, s) for s in SEEDS])


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (("seeded.py:outbreak", "not_seeds=[infection_sed]"), "infection_seed"),
        (("seeded.py:outbreak", "not_seeds=[seed]", "seed_parameter=seed"), "names seed too"),
        (("seeded.py:landscape", "not_seeds=[land_seed,rain_seed]"), f"{SHARED} seeded.py:"),
    ],
    ids=["misspelt", "both", "it seeds a generator"],
)
def test_wrong_claim_that_a_parameter_is_no_seed_is_refused(words, said):
    done = attempt("--model", *words)
    assert (done.code, said in done.err) == (2, True), done.err


def test_refusal_depends_on_the_experiment_and_not_on_who_made_the_runs():
    words = (*NESTED, "parameters.settings.seed=3")
    assert ran(*words, "experiment.replicates=1").warnings == []
    assert SHARED in attempt(*words, "--dry-run").err
    assert SHARED in attempt(*words).err


def test_sampled_points_do_not_all_get_one_seed():
    factors = "design.factors={parameters.size: {low: 1, high: 9}}"
    words = (*NESTED, "design=random", "design.samples=3", factors, "parameters.settings.seed=null")
    refused = attempt(*words, "experiment.replicates=1")
    assert (refused.code, "set design.seed_per_point=true" in refused.err) == (2, True)
    done = ran(*words, "experiment.replicates=1", "design.seed_per_point=true")
    assert len(set(done.values("got"))) == 3


@pytest.mark.nightly_except("words0")
@pytest.mark.parametrize(
    "words",
    [
        ("-m", *NESTED, "parameters.settings.seed=3,4", "parameters.size=1,2"),
        (*NESTED, "parameters.settings.seed=3", "seed_parameter=settings.seed"),
        (
            "-m",
            "--model",
            "seeded.py:landscape",
            "parameters.land_seed=3,4",
            "seed_parameter=rain_seed",
        ),
        ("--model", "seeded.py:share", "parameters.seed=1"),
    ],
)
def test_no_refusal_of_a_seed_that_is_swept_or_declared_or_no_seed(words):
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
    assert SHARED in attempt(*NESTED, a, b).err


def test_dictionary_from_python(seeded):
    def run(seed, *settings):
        given = {"parameters": {"settings": {"seed": seed, "shape": (2, 2)}}, "replicates": 2}
        return quorumlab.run(*QUICK, *settings, model=seeded.nested, **given).runs["got"].tolist()

    with pytest.raises(ConfigurationError, match=f"{SHARED} parameters.settings.seed"):
        run(3)
    assert run(3, "fixed_seeds=vary") == [varied(3, seed) for seed in SEEDS]
    assert run(None) == list(SEEDS)


def test_data_class_from_python(seeded):
    given = {
        "model": seeded.of_object,
        "parameters": {"config": seeded.Config(seed=3)},
        "replicates": 2,
    }
    with pytest.raises(ConfigurationError, match=f"{SHARED} seeded.py:"):
        quorumlab.run(*QUICK, **given)
    found = quorumlab.run(*QUICK, "fixed_seeds=vary", **given)
    assert found.runs["got"].tolist() == [random.Random(varied(3, s)).random() for s in SEEDS]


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


@pytest.mark.nightly_except("a study", "data classes")
@pytest.mark.parametrize(
    "origin",
    [
        pytest.param(origin, marks=pytest.mark.nightly if origin in LESS_USUAL else ())
        for origin in (*nested_seeds.GIVEN, *nested_seeds.DEFAULTS)
    ],
)
def test_seed_at_any_depth_and_of_any_origin(origin, tmp_path):
    assert list(nested_seeds.differences(first_seed_of(origin), tmp_path / "project")) == []
