"""Runs that today's code cannot continue are simulated again, and nothing stored is lost."""

from __future__ import annotations

import time

import pytest

from quorumlab.sim_core.built_in.adapter import identity
from quorumlab.sim_core.errors import ExperimentConflict
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.experiment_locks import present
from quorumlab.sim_core.ledger.upkeep.keep_old import keep_old
from tests.support.commands.inline import OutcomeListener, heads, run_inline

SMALL = ("experiment.replicates=1", "simulation={nodes: 4, flows_per_node: 4, steps: 4}")
MINE = (*SMALL, "experiment.name=mine")


def another_numpy(patch):
    patch.setattr(identity, "model_version", lambda: "another")
    patch.setattr("quorumlab.tasks.history.growth.version", lambda _: "9.9")
    return f"numpy {identity.np.__version__} -> 9.9"


def another_reader(patch):
    pin = identity.read_pin().model_copy(update={"readers": {"synthetic": 1}})
    patch.setattr(identity, "read_pin", lambda: pin)
    return "the way its data files are read"


@pytest.mark.parametrize("change", [another_numpy, another_reader])
def test_cause_is_named_and_old_results_are_kept_apart(tmp_path, monkeypatch, change):
    before, listener = heads(run_inline(tmp_path, *MINE)), OutcomeListener()
    cause = change(monkeypatch)
    after = heads(run_inline(tmp_path, *MINE, listener=listener))
    assert before.keys().isdisjoint(after)
    (warning,) = [text for text in listener.warnings if cause in text]
    kept = warning.split()[-1]
    with opened(tmp_path) as (workspace, ledger):
        assert {run.run_key: run.head for run in ledger.runs_of(kept)} == before
        assert min(before) in (workspace.experiment(kept) / "summary.json").read_text()


def test_run_with_checkpoints_of_another_format_is_simulated_again(tmp_path, monkeypatch, caplog):
    expected = heads(run_inline(tmp_path / "whole", *MINE, "simulation.steps=6"))
    run_inline(tmp_path, *MINE)
    monkeypatch.setattr("quorumlab.sim_core.runs.checkpoints.SCHEMA", 99)
    assert heads(run_inline(tmp_path, *MINE, "simulation.steps=6")) == expected
    assert "expected schema 99" in caplog.text
    assert "simulated again from step 0" in caplog.text


def test_dated_names_are_valid_and_distinct_and_a_running_experiment_keeps_its_own(tmp_path):
    name, day = "x" * 64, time.strftime("%Y-%m-%d", time.localtime(1e9))
    for ending in (f"-{day}", f"-{day}-2"):
        run_inline(tmp_path, *SMALL, f"experiment.name={name}")
        with opened(tmp_path) as (workspace, ledger):
            ledger.set_experiment(name, created_at=1e9)
            with present(ledger.engine, name), pytest.raises(ExperimentConflict, match="running"):
                keep_old(ledger, workspace, name)
            assert ledger.experiment(keep_old(ledger, workspace, name)).name.endswith(ending)
