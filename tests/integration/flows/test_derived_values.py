"""A value such as `${parameters.out}` follows its source, however that is set. Hydra's sweep is the reference."""

import json
import random
from pathlib import Path

import pytest

import quorumlab
from quorumlab.flows.assembly.compose import compose_study
from quorumlab.flows.config.parse.command import choose_model
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.methods.choice import first_plan, planner_of
from quorumlab.sim_core.methods.history import Round
from tests.support.commands.inline import QUICK, call
from tests.support.commands.projects import ran, shared_project, write

FILES = {
    "m.py": """
        def f(out=1, back=1, a=0, b=0, c=0, rates=None):
            return {"trip": out + back}
    """,
    "d.csv": "metric,value,sd\ntrip,20,1\n",
    "s.csv": "scenario,out,back\nnear,10,\nfar,20,\ndetour,20,25\n",
}
TRIP = ("--model", "m.py:f", "parameters.out=1.0", "parameters.back=${parameters.out}")
WAYS = {
    "design": ["design=grid", "design.factors={KEY: VALUES}"],
    "draws": ["uncertainty.factors={KEY: VALUES}", "experiment.replicates=12"],
    "search": ["optimise.factors={KEY: VALUES}", "optimise.metric=f1:lower", "optimise.start=[]"],
    "calibration": [
        "calibrate.factors={KEY: VALUES}",
        "calibrate.data=d.csv",
        "calibrate.runs=200",
    ],
}


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


def runs_by(way, key, values, *overrides):
    """Return the planned runs when `key` gets some values in one of the five ways."""
    own = [word.replace("KEY", key).replace("VALUES", str(values)) for word in WAYS.get(way, ())]
    own = own or [f"{key}={','.join(map(str, values))}"]
    config, points = compose_study([*overrides, *own], multirun=True)
    if way == "calibration":  # its first round only tries the median
        later = Round(points, draws=[{key: value} for value in values])
        return [run.spec for run in planner_of(config).plan(later).runs]
    return [run.spec for run in first_plan(config, points).runs]


def settings_of(runs):
    return {json.dumps(run.resolved().identity, sort_keys=True) for run in runs}


def random_study(rng):
    """Return parameters that depend on `out`, on each other and on keys outside the model's settings."""
    references = ["${parameters.out}", "${alias}", "${parameters.rates.${key}}"]
    references += ["${table[${key}]}", "${list[1]}", "${experiment.seed}"]
    parameters = {"out": 1, "rates": {"r1": 0.5, "r2": "high", "r3": None}}
    for name in rng.sample(["back", "a", "b", "c"], 4):
        one, other = rng.choices(references, k=2)
        parameters[name] = rng.choice([one, f"{one}/x_{other}.csv", "${.out}"])
        references.append(f"${{parameters.{name}}}")
    parameters[name] = rng.choice([[one, 7], {"deep": other, "up": "${..out}"}])
    return {
        "alias": "${parameters.out}",
        "key": "r${alias}",
        "table": {"r1": 10, "r2": 20.0, "r3": True},
        "list": ["${table.${key}}", "${list.0}"],
        "parameters": parameters,
        "experiment": {"replicates": 2},
    }


@pytest.mark.nightly_except("0", "1")
@pytest.mark.parametrize("seed", range(6))
def test_same_values_give_the_same_runs_in_all_five_ways(seed):
    write({"conf/study/random.yaml": json.dumps(random_study(random.Random(seed)))})
    study = ("parameters.out", [2, 3], *choose_model("m.py:f", None), "+study=random")
    swept = runs_by("sweep", *study)
    assert len(settings_of(swept)) == 2
    for way in WAYS:
        runs = runs_by(way, *study)
        assert settings_of(runs) == settings_of(swept), way
        if way in ("design", "search"):
            assert {run.run_key for run in runs} == {run.run_key for run in swept}


def test_formula_gives_the_same_runs_in_all_five_ways():
    words = (*choose_model("m.py:f", None), "parameters.out=1", "parameters.a=${calc:-${.out}}")
    for way in ("sweep", *WAYS):
        runs = runs_by(way, "parameters.out", [2, 3], *words, "parameters.b=${calc:${.a} ** 2}")
        given = (run.resolved().config.parameters for run in runs)
        assert {(each["out"], each["b"]) for each in given} == {(2, 4), (3, 9)}, way


@pytest.mark.parametrize("way", ["design", "draws", "search"])
def test_built_in_model_follows_too(way):
    follows = "churn.recovery_rate=${churn.crash_rate}"
    runs = runs_by(way, "churn.crash_rate", [0.2, 0.3], "churn.crash_rate=0.1", follows)
    churn = [run.resolved().config.churn for run in runs]
    assert {(each.crash_rate, each.recovery_rate) for each in churn} == {(0.2, 0.2), (0.3, 0.3)}


def test_cell_of_a_table_replaces_a_derived_value_and_an_empty_one_leaves_it():
    found = ran(*TRIP, "design=table", "design.path=s.csv", "experiment.replicates=1")
    assert found.values("trip") == [20, 40, 45]


def test_each_point_has_its_own_derived_values_also_when_it_is_extended():
    points = ("+points.same=[]", "+points.fixed=['parameters.back=100']")
    ran(*TRIP, *points, "uncertainty.factors={parameters.out: {low: 5, high: 9}}", name="drawn")
    assert call("resume", "drawn", "experiment.replicates=4").code == 0
    runs = quorumlab.load("drawn").runs
    out = runs["parameters.out"].tolist()
    assert runs["trip"].tolist() == [2 * x for x in out[:4]] + [x + 100 for x in out[4:]]
    assert call("replay", runs["run_id"][3]).code == call("verify", "drawn").code == 0


def test_fit_of_twice_the_way_out():
    prior = "calibrate.factors={parameters.out: {low: 0, high: 30}}"
    quick = [f"{key}={value}" for key, value in QUICK.items()]
    fit = quorumlab.calibrate(
        *TRIP[2:], prior, *quick, "isolation=none", model="m.py:f", data=Path("d.csv"), runs=400
    )
    found = fit.estimates.loc["parameters.out"]
    assert [found["low"], found["high"]] == pytest.approx([9.02, 10.98], abs=0.3)


@pytest.mark.parametrize("way", ["draws", "search", "calibration"])
def test_resolver_follows_a_design_and_is_refused_elsewhere(way):
    model = (*choose_model("m.py:f", None), "parameters.out=1")
    study = ("parameters.out", [2, 3], *model, "parameters.back='${oc.select:parameters.out,0}'")
    assert {run.config.parameters["back"] for run in runs_by("design", *study)} == {2, 3}
    with pytest.raises(
        ConfigurationError, match=r"parameters\.back is .* such as \${parameters.out}"
    ):
        runs_by(way, *study)


def test_name_with_a_dot_follows_a_design_and_is_refused_for_draws():
    write({"conf/study/dot.yaml": "parameters: {out: 1, a: {St. Gallen: '${parameters.out}'}}"})
    study = ("parameters.out", [2, 3], *choose_model("m.py:f", None), "+study=dot")
    assert runs_by("design", *study)[0].config.parameters["a"] == {"St. Gallen": 2}
    with pytest.raises(ConfigurationError, match="under a name with a dot"):
        runs_by("draws", *study)


def test_steps_follow_a_design_and_no_draw():
    study = ("simulation.nodes", [8, 9], "simulation.steps=${simulation.nodes}")
    assert {run.steps for run in runs_by("design", *study)} == {8, 9}
    with pytest.raises(ConfigurationError, match=r"simulation\.steps is .* a fixed value"):
        runs_by("draws", *study)
