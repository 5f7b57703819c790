"""Calibrations and draws of the built-in model."""

import json

import pandas as pd
import pytest

import quorumlab
from tests.support.commands.inline import QUICK, call, run_inline

SETTINGS = [f"{key}={value}" for key, value in (QUICK | {"validation.mode": "strict"}).items()]
NETWORK = ("simulation={nodes: 20, flows_per_node: 5, steps: 8}", "adversary=poisoner")
PRIOR = "calibrate.factors={adversary.share: {low: 0, high: 0.6}}"


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_planted_share_of_malicious_nodes_is_recovered(tmp_path):
    planted = run_inline(
        tmp_path / "truth",
        *NETWORK,
        "adversary.share=0.4",
        "experiment.seed=9",
        "experiment.replicates=1",
    )
    observed = pd.DataFrame(planted.results.all_runs[:1].metrics)[
        ["false_confirmations", "messages_sent"]
    ]
    found = quorumlab.calibrate(*NETWORK, PRIOR, *SETTINGS, data=observed, runs=300, quiet=True)
    share = found.estimates.loc["adversary.share"]
    assert share["low"] < 0.4 < share["high"] < share["low"] + 0.3
    assert found.runs["replicate"].tolist() == list(range(300))
    assert found.posterior.equals(pd.read_csv(found.folder / "posterior.csv"))
    assert json.loads((found.folder / "calibration.json").read_text())["n_runs"] == 300
    assert call("replay", found.runs["run_id"][250]).code == 0
    assert call("reconcile").code == 0
    assert call("resume", found.name).code == 0
    assert call("reconcile").code == 0
    assert found.posterior.equals(pd.read_csv(found.folder / "posterior.csv"))
    assert "is a calibration" in call("compare", found.name).err
    later = quorumlab.run(
        *NETWORK, *SETTINGS, f"uncertainty.table={found.name}", replicates=5, quiet=True
    )
    assert later.state == "finished"
    assert set(later.runs["adversary.share"]) <= set(found.posterior["adversary.share"])


@pytest.mark.parametrize(
    ("data", "overrides", "message"),
    [
        ("step,alerts\n8,1\n", [], "simulation.steps=9"),
        ("metric,value\nmessage_sent,1\n", [], "messages_sent"),
        ("step,alerts\n1,-1\n", ["calibrate.noise=poisson"], "is for counts"),
        ("f1\n1\n", ["calibrate.factors={adversary.share: {low: 0, high: 2}}"], "not allowed"),
        ("f1\n1\n", ["uncertainty.factors={voting.competence: [1]}"], "Leave out uncertainty"),
        ("f1\n1\n", ["+points.a=['adversary.share=0']"], "has one point"),
    ],
)
def test_mistake_is_named_before_anything_runs(tmp_path, data, overrides, message):
    (tmp_path / "data.csv").write_text(data)
    done = call("calibrate", *NETWORK, PRIOR, *SETTINGS, "calibrate.data=data.csv", *overrides)
    assert (done.code, message in done.err) == (2, True), done.err
    assert not (tmp_path / "workspace" / "ledger.db").exists()
