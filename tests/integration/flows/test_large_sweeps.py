"""A large sweep sets its numbers on composed points, and gets what composing each point would give."""

import sys
from pathlib import Path

import pytest

from quorumlab.flows.assembly import similar_points
from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.parse.command import choose_model
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.planning.plan import plan_runs
from tests.support.commands.projects import write

MODEL = "def run(a=1, b=0.5, c=0, rule='x', seed=0):\n    return a + b\n"
GRID = ["parameters.a=range(1,7)", "parameters.b=0,1e-3,0.5,1.0,2,-3"]


@pytest.fixture(autouse=True)
def composed(tmp_path, monkeypatch):
    """Compare only two values of each key, and count the points that are composed in full."""
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL})
    calls = []
    load_values = similar_points.load_values

    def counting(name, overrides):
        calls.append(overrides)
        return load_values(name, overrides)

    monkeypatch.setattr(similar_points, "load_values", counting)
    monkeypatch.setattr(similar_points, "N_COMPARED", 2)
    return calls


def plan_of(overrides):
    is_own = any("parameters." in word for word in overrides)
    model = choose_model("m.py:run", Path(sys.executable)) if is_own else []
    config, points = compose_experiment([*model, *overrides], multirun=True)
    plan = plan_runs(config, points)
    keys = [run.spec.run_key for run in plan.runs]
    return [point.model_dump_json() for point in points], keys


@pytest.mark.parametrize(
    ("overrides", "n_composed"),
    [
        (GRID, 3),
        ([*GRID, "parameters.rule=x,y"], 6),
        ([*GRID, "parameters.c=${calc:2 * ${parameters.a}}"], 3),
        ([*GRID, "parameters.c=${oc.select:parameters.a}"], 36),
        ([*GRID, "+hydra.job.env_set.SIZE=${parameters.a}"], 36),
        (["simulation.nodes=range(20,25)", "churn.crash_rate=0,0.1,0.2"], 3),
    ],
    ids=["numbers", "words", "formula", "resolver", "variable", "built-in"],
)
def test_points_and_keys_are_those_of_composing_each(overrides, n_composed, composed, monkeypatch):
    overrides = [*overrides, "experiment.replicates=1"]
    quick = plan_of(overrides)
    assert len(composed) == n_composed
    monkeypatch.setattr(similar_points, "_number_in", lambda _: None)
    assert plan_of(overrides) == quick


def test_number_with_a_further_effect_is_always_composed(composed, monkeypatch):
    load_values = similar_points.load_values

    def completing(name, overrides):
        values, study = load_values(name, overrides)
        values["parameters"]["c"] = values["parameters"]["a"]
        return values, study

    monkeypatch.setattr(similar_points, "load_values", completing)
    points, _ = plan_of(["parameters.a=range(1,7)"])
    assert '"c":6' in points[-1]


def test_invalid_number_late_in_a_sweep_is_refused():
    with pytest.raises(ConfigurationError, match=r"churn\.crash_rate"):
        plan_of(["churn.crash_rate=0,0.1,0.2,0.3,7"])


def test_setting_of_the_experiment_cannot_follow_a_late_number():
    seed = "experiment.seed=${calc:'max(50, ${parameters.a})'}"
    with pytest.raises(ConfigurationError, match="points may not differ in experiment"):
        plan_of(["parameters.a=2,3,4,100", seed])


@pytest.mark.nightly
def test_sweep_may_have_more_than_ten_thousand_points():
    model = choose_model("m.py:run", Path(sys.executable))
    sweep = ["parameters.a=range(101)", "parameters.c=range(100)", "experiment.replicates=1"]
    _, points = compose_experiment([*model, *sweep], multirun=True)
    assert len(points) == 10_100
    assert points[-1].settings["parameters"] == {"a": 100, "b": 0.5, "c": 99, "rule": "x"}
