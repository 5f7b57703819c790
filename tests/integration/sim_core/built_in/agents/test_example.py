"""The project of `init --example network`. tests/nightly runs it from the wheel."""

import runpy
import sys
from pathlib import Path

import pytest
from rich.console import Console

import quorumlab
from quorumlab.flows.cli.commands.init.project import init_project
from quorumlab.flows.python.imported.model_objects import model_text
from quorumlab.mesa import AnomalyModel
from tests.support.docs.pages import ROOT, blocks_of
from tests.support.own_models.killed_models import check_resumes

QUICK = ("orchestrator=none", "tracking=off", "output.plots=false", "executor=inline")
SMALL = ("experiment.replicates=1", "parameters.nodes=9", "simulation.steps=15")


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.delenv("QUORUMLAB_WORKSPACE", raising=False)
    init_project(tmp_path / "voting", Console(quiet=True), example="network")
    monkeypatch.chdir(tmp_path / "voting")


def test_study_gives_what_the_model_gives_by_hand():
    done = quorumlab.run("+study=example", *QUICK, *SMALL, "validation=off", "check_seed=false")
    assert list(done.runs.label) == ["plain", "witness"]
    network = runpy.run_path("model.py")["Network"]
    for run in done.runs.itertuples():
        votes = done.table("votes").query("label == @run.label")
        model = network(run.label, nodes=9, rng=int(votes.model_seed.iloc[0]))
        for _ in range(15):
            model.step()
        assert run.recall == model.datacollector.model_vars["recall"][-1]
        assert list(votes.ballot) == model.datacollector.tables["votes"]["ballot"]


@pytest.mark.nightly
def test_agent_that_votes_twice_is_quarantined():
    blocks = blocks_of(ROOT / "docs/built-in/plugins.md")
    with Path("model.py").open("a") as file:
        file.writelines(block.text for block in blocks if "class Eager" in block.text)
    points = {voter: [f"parameters.voter={voter}"] for voter in ("plain", "eager")}
    done = quorumlab.run("model=voting", *QUICK, *SMALL, points=points)
    assert list(done.runs.state) == ["finished", "quarantined"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"example": "netwrk"}, "did you mean network"),
        ({"example": "network", "model": "model.py:Network"}, "Leave out --example or --model"),
        ({"example": "fishery"}, "model.py exists"),
    ],
)
def test_init_refuses_and_writes_nothing(options, message):
    before = set(Path().rglob("*"))
    with pytest.raises(quorumlab.UserError, match=message):
        init_project(Path(), Console(quiet=True), **options)
    assert set(Path().rglob("*")) == before


def test_agents_resume_under_the_name_that_releases_have_stored():
    Path("conf").rename("unused")  # the project has another model
    assert model_text(AnomalyModel) == f"{AnomalyModel.__module__}:AnomalyModel"
    text = "quorumlab.sim_core.models.anomaly.model:AnomalyModel"  # as 0.8.0 has written it
    check_resumes(text, sys.executable, "parameters.nodes=9", every=4, steps=8)
