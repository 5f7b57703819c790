"""Experiments from Python: the results of the command line, as tables."""

from __future__ import annotations

from pathlib import Path

import pytest

from quorumlab import load, run
from quorumlab.sim_core.errors import ConfigurationError, UserError
from tests.support.commands.inline import call

SMALL = (
    "experiment.name=small", "experiment.replicates=3", "simulation.nodes=12", "simulation.steps=20",
    "executor=inline", "tracking=off", "output.plots=false",
)  # fmt: skip
POINTS = {"honest": [], "liars": ["adversary=poisoner", "adversary.share=0.4"]}


def test_results_are_tables_and_those_of_the_command_line(tmp_path: Path) -> None:
    done = run(*SMALL, points=POINTS, workspace=tmp_path / "python", quiet=True)
    assert (done.name, done.state) == ("small", "finished")
    assert done.runs["label"].tolist() == ["honest"] * 3 + ["liars"] * 3
    assert len(done.steps) == 6 * 20
    mean = done.points.set_index(["label", "metric"])["mean"]["liars", "f1"]
    assert mean == pytest.approx(done.runs[done.runs["label"] == "liars"]["f1"].mean())
    compared = done.compare("honest", metrics=["f1", "messages_sent"])
    assert compared["metric"].tolist() == ["f1", "messages_sent"]
    assert load("small", workspace=tmp_path / "python").runs.equals(done.runs)

    points = ["+points.honest=[]", "+points.liars=['adversary=poisoner','adversary.share=0.4']"]
    command = ("run", *SMALL, *points, "orchestrator=none", f"workspace={tmp_path / 'command'}")
    assert call(*command).code == 0
    other = load("small", workspace=tmp_path / "command").runs
    assert other["ledger_head"].equals(done.runs["ledger_head"])


def test_top_sources_of_some_steps(tmp_path: Path) -> None:
    argv = (*SMALL, "simulation.steps=30")
    done = run(*argv, workspace=tmp_path, quiet=True)
    with pytest.raises(UserError, match=r"ledger\.detail=alerts"):
        done.top_sources(done.runs["run_id"][0])
    done = run(*argv, "ledger.detail=alerts", workspace=tmp_path, quiet=True)
    found = done.top_sources(done.runs["run_id"][0], first_step=15, last_step=25)
    assert found["alerts"].min() >= 10
    assert found["last_step"].between(15, 25).all()
    assert done.top_sources(done.runs["run_id"][0], first_step=99).empty


def test_failed_runs_are_in_the_results(tmp_path: Path) -> None:
    done = run(*SMALL, "limits.memory_mb=1", "checkpoint.every=2", workspace=tmp_path, quiet=True)
    assert done.state == "failed"
    assert done.runs["error"].str.contains("limits.memory_mb").all()


def test_mistakes_are_user_errors(tmp_path: Path) -> None:
    with pytest.raises(ConfigurationError, match="liars"):
        run(*SMALL, points={"liars": "adversary=poisoner"}, workspace=tmp_path)  # type: ignore[dict-item]
    with pytest.raises(ConfigurationError, match="adversery"):
        run("adversery=poisoner", workspace=tmp_path)
    with pytest.raises(UserError):
        load("small", workspace=tmp_path / "nothing")


def test_workspace_can_be_one_of_the_overrides(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    small = ("simulation={nodes: 4, flows_per_node: 4, steps: 2}", "experiment.replicates=1")
    quick = ("executor=inline", "tracking=off", "output.plots=false")
    assert len(run(*small, *quick, "workspace=elsewhere", quiet=True).runs) == 1
    assert [path.parent.name for path in tmp_path.glob("*/ledger.db")] == ["elsewhere"]
