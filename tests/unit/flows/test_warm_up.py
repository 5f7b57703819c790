"""The libraries of later stages are imported while runs are simulated."""

import threading

from quorumlab.flows import experiment, warm_up
from quorumlab.flows.config.compose import compose_experiment
from quorumlab.sim_core.runs.plan import plan_runs


def test_later_stages_wait_for_the_current_import_alone(tmp_path, monkeypatch):
    events, simulated = [], threading.Event()
    simulate, validate = experiment.simulate, experiment.validate

    def slow_import():
        simulated.wait()
        threading.Event().wait(0.3)
        events.append("imported")

    def simulate_and_tell(*arguments):
        try:
            return simulate(*arguments)
        finally:
            simulated.set()

    def tell_and_validate(*arguments):
        events.append("validate")
        return validate(*arguments)

    steps = [slow_import, lambda: events.append("not needed yet")]
    monkeypatch.setattr(warm_up, "_steps", lambda *_: steps)
    monkeypatch.setattr(experiment, "simulate", simulate_and_tell)
    monkeypatch.setattr(experiment, "validate", tell_and_validate)
    config, points = compose_experiment(
        [
            f"workspace={tmp_path}",
            "simulation={nodes: 4, flows_per_node: 4, steps: 2}",
            "experiment.replicates=1",
            "executor=inline",
            "tracking=off",
            "output.plots=false",
        ]
    )
    warm_up.begin_warm_up(config, plan_runs(config, points))
    experiment.run_experiment(config, points)
    assert events == ["imported", "validate"]
