"""The libraries of later stages are imported while Prefect's server starts."""

import threading
from contextvars import copy_context

import pytest

from quorumlab.flows import warm_up
from quorumlab.flows.config.compose import compose_experiment
from quorumlab.sim_core.runs.plan import plan_runs


@pytest.mark.parametrize(
    ("steps_until_it_answers", "expected"),
    [(0, []), (1, ["scipy.special"]), (2, ["scipy.special", "pandas"])],
)
def test_imports_happen_in_this_thread_and_only_until_the_server_answers(
    steps_until_it_answers, expected, tmp_path, monkeypatch
):
    config, points = compose_experiment([f"workspace={tmp_path}", "orchestrator=prefect"])
    plan, imported = plan_runs(config, points), []
    monkeypatch.setattr(warm_up, "is_starting", lambda: len(imported) < steps_until_it_answers)
    with monkeypatch.context() as patch:
        patch.setattr(
            "importlib.import_module",
            lambda name: imported.append((name, threading.current_thread())),
        )
        copy_context().run(warm_up.warm_up, config, plan)
    assert imported == [(name, threading.current_thread()) for name in expected]
