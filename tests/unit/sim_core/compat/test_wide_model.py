"""Plug-in models of the releases, which inherit every optional method from one class."""

import runpy

import pytest

from quorumlab.sim_core import model_registry
from quorumlab.sim_core.model_interface.capabilities import misused_capability
from quorumlab.sim_core.user_models.settings import ExternalSettings
from tests.support.commands.inline import call, heads, own_environment, run_inline
from tests.support.docs.pages import ROOT

RELEASED = runpy.run_path(str(ROOT / "tests/support/wide_random_walk.py"))
WALKS = ("model=random_walk", "experiment.name=e", "experiment.replicates=2", "checkpoint.every=3")
QUICK = ("executor=inline", "orchestrator=none", "tracking=off", "output.plots=false")
CALLED = [
    "as_of",
    "change_step",
    "check",
    "check_state",
    "checkpoint_every",
    "code_versions",
    "complete",
    "describe",
    "describe_metrics",
    "digest",
    "expectations",
    "identity",
    "kept",
    "least_step_seconds",
    "look_ahead",
    "memory_mb",
    "needs",
    "prepare",
    "rehearse",
    "settings_before_change",
    "size",
    "step_metrics",
    "together",
]
"""The optional methods of 9c10224, except those that only a cluster or an upgrade calls."""
HEADS = {
    "a40f90a75e92f968e80b1d295e6ad2185c249d3b4fea2901a6da3fcde29665ba": "6573d40b03a63c8f5dfee91d5fa2b5814ec2c293584e69dc0e760aa1d5c12131",
    "2f3f5b57f9f95907cf027e708bc3c045b634a5d9e476f9620e66cbca6a341b7d": "744903c461eea454531f80d54cc3a51ac3db6bdd6352e0be80810327064036eb",
}
"""What 9c10224 gives for `WALKS` and 10 steps."""


@pytest.fixture(autouse=True)
def _environment():
    with own_environment():
        yield


def install(monkeypatch, members):
    model = type("Walk", (RELEASED["RandomWalk"],), members | {"__module__": __name__})()
    monkeypatch.setitem(model_registry.loaded, "random_walk", model)
    assert misused_capability(model) is None


def test_example_of_the_release_keeps_its_keys_and_heads(tmp_path, monkeypatch):
    install(monkeypatch, {})
    run_inline(tmp_path, *WALKS, "simulation.steps=4")
    assert heads(run_inline(tmp_path, *WALKS, "simulation.steps=10")) == HEADS


def test_every_optional_method_is_still_called(tmp_path, monkeypatch):
    called = set()

    def noting(name):
        def method(self, *arguments):
            called.add(name)
            result = getattr(super(type(self), self), name)(*arguments)
            return 2 if name == "change_step" else result

        return method

    install(monkeypatch, {name: noting(name) for name in CALLED})
    run = ("run", *WALKS, *QUICK, f"workspace={tmp_path}", "-m", "walk.drift=0,1")
    for command in (
        (*run, "simulation.steps=4", "--dry-run"),
        (*run, "simulation.steps=4"),
        (*run, "simulation.steps=8"),
        ("compare", "e", "--workspace", str(tmp_path)),
    ):
        done = call(*command)
        assert done.code == 0, done.err
    assert called == set(CALLED)


def test_text_that_begins_with_warning_is_one(tmp_path, monkeypatch):
    lines = [("floor", "flat"), ("", "WARNING: it is slippery")]
    install(monkeypatch, {"describe": lambda *_: iter(lines)})
    run = ("run", *WALKS, *QUICK, f"workspace={tmp_path}", "simulation.steps=4")
    dry, real = call(*run, "--dry-run").out, call(*run).out
    assert (dry.count("flat"), dry.count("WARNING: it is slippery")) == (1, 1)
    assert ("flat" in real, "it is slippery" in real, "WARNING: " in real) == (False, True, False)


def test_built_in_models_have_every_method():
    wide = RELEASED["Model"]
    network, external = map(model_registry.load_model, ("network", "external"))
    for model in (network, external):
        assert isinstance(model, wide)
        assert all(callable(getattr(model, name)) for name in (*CALLED, "on_node"))
    assert (network.complete({"a": 1}), network.checks_seed) == ({"a": 1}, False)
    plain = ExternalSettings(program="model.py:run")
    assert (external.change_step(plain), external.kept("all")) == (None, {"step_metric"})
    assert "f1" in network.describe_metrics(None)
