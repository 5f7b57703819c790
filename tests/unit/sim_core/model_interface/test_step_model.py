"""A `StepModel` gives what a plain loop over its steps gives, however it is interrupted."""

import pickle  # noqa: TID251 - as Prefect and Ray do

import numpy as np
import pytest

from quorumlab import ModelSettings, StepModel, load
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface import registry
from tests.support.commands.inline import heads, run_inline, runs_with_work

TANK = ("model=tank", "experiment.name=e", "experiment.replicates=2", "experiment.seed=7")


class TankSettings(ModelSettings):
    inflow: float = 1.0


class Tank(StepModel):
    """Its numbers depend on the types in its state."""

    name = "tank"
    settings = TankSettings

    def first_state(self, _settings, rng):
        levels = rng.random((3, 2), dtype=np.float32).T
        return {"levels": levels, "small": np.float32(0.1), "count": 2**40, "is_open": True}

    def step(self, settings, state, rng):
        assert (type(state["count"]), type(state["is_open"])) == (int, bool)
        state["levels"] += rng.exponential(settings.inflow)
        state["small"] *= 1.1
        state["count"] = state["count"] ** 2 % 1_000_003
        state["is_open"] = not state["is_open"]
        return {
            "level": state["levels"].max(),
            "small": state["small"],
            "count": state["count"] if state["is_open"] else None,
        }


@pytest.fixture
def tank(monkeypatch):
    monkeypatch.setitem(registry.loaded, "tank", model := Tank())
    return model


def by_hand(model, seed, replicate, steps):
    """Follow the guide on plug-ins."""

    def rng(step):
        return np.random.default_rng(np.random.SeedSequence(seed, spawn_key=(replicate, step)))

    settings = TankSettings(model="tank", inflow=2.0)
    state = model.first_state(settings, rng(0))
    return [model.step(settings, state, rng(step)) for step in range(1, steps + 1)]


def test_resumed_runs_equal_a_plain_loop(tmp_path, tank):
    settings = (*TANK, "inflow=2.0", "output.tables=true")
    whole = run_inline(tmp_path / "whole", *settings, "simulation.steps=9")
    run_inline(tmp_path, *settings, "simulation.steps=4", "checkpoint.every=3")
    resumed = run_inline(tmp_path, *settings, "simulation.steps=9", "checkpoint.every=3")
    assert [run.resumed_from_step for run in runs_with_work(resumed)] == [4, 4]
    assert heads(resumed) == heads(whole)
    steps = load("e", workspace=tmp_path).steps
    for run in resumed.results.all_runs.each():
        rows = by_hand(tank, 7, run.replicate, 9)
        for name in rows[0]:
            expected = np.array([row[name] for row in rows], dtype=float)
            np.testing.assert_array_equal(steps[steps["run_id"] == run.run_id][name], expected)
        assert (run.metrics["level"], run.metrics["count"]) == (rows[-1]["level"], None)


@pytest.mark.parametrize(
    ("state", "metrics", "message"),
    [
        ({"queue": [1, 2]}, [{}], "state['queue'] cannot be saved"),
        ({"names": np.array(["a"])}, [{}], "state['names'] cannot be saved"),
        ({"huge": 10**30}, [{}], "state['huge'] cannot be saved"),
        ({"all": (GRID := np.zeros(4)), "left": GRID[:2]}, [{}], "share their data"),
        (None, [{}], "first_state() has returned None"),
        ({}, [None], "step() has returned None"),
        ({}, [{"x": "many"}], "one number for each metric"),
        ({}, [{"x": 1}, {"y": 1}], "step 2 returns different metrics than the previous step: x, y"),
    ],
)
def test_what_cannot_be_stored_is_named(tmp_path, tank, state, metrics, message):
    answers = iter(metrics)
    tank.first_state, tank.step = lambda *_: state, lambda *_: next(answers)
    outcome = run_inline(tmp_path, *TANK[:2], "experiment.replicates=1", "simulation.steps=2")
    assert message in outcome.results.all_runs.error[0]


@pytest.mark.parametrize("change", ["self.calls += 1", "self.seen.append(1)", "self.new = 1"])
def test_state_in_the_model_itself_is_refused(tmp_path, tank, change):
    tank.calls, tank.seen = 0, []
    tank.step = lambda *_: exec(change, {"self": tank}) or {"x": 1}
    outcome = run_inline(tmp_path, *TANK)
    assert "the model has changed self." in outcome.results.all_runs.error[0]


def test_model_that_reads_its_horizon_must_say_so_and_is_not_extended(tmp_path, tank):
    def step(settings, state, _rng):
        state["done"] += 1 / settings.simulation.steps
        return state

    tank.first_state, tank.step = lambda *_: {"done": 0.0}, step
    refused = run_inline(tmp_path / "refused", *TANK, "simulation.steps=4")
    assert "reads_horizon = True" in refused.results.all_runs.error[0]
    tank.reads_horizon = True
    run_inline(tmp_path, *TANK, "simulation.steps=4")
    longer = run_inline(tmp_path, *TANK, "simulation.steps=8")
    assert [run.metrics["done"] for run in longer.results.all_runs.each()] == [1, 1]


@pytest.mark.usefixtures("tank")
def test_experiment_can_be_sent_to_another_process():
    config = registry.experiment_config({"model": "tank", "inflow": 3})
    assert pickle.loads(pickle.dumps(config)) == config


def test_setting_with_a_key_of_quorumlab_is_refused(tmp_path, tank):
    class Clashing(ModelSettings):
        output: float = 1.0

    tank.settings = Clashing
    with pytest.raises(ConfigurationError, match=r"Clashing\.output: .* Rename"):
        run_inline(tmp_path, *TANK)
