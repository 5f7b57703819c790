"""The reading half needs the ledger alone, and hopeless experiments stop early."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from quorumlab import load
from quorumlab.flows.experiment import report_experiment
from quorumlab.sim_core.errors import RunFailed
from quorumlab.sim_core.model_interface import registry
from quorumlab.sim_core.model_interface.capabilities import Sizing
from quorumlab.sim_core.runs.planning.plan import Point, plan_runs
from quorumlab.tasks.session import open_session
from quorumlab.tasks.stages.register import register
from tests.support.commands.direct import run_experiment
from tests.support.commands.inline import call
from tests.support.own_models.batched_walk import (
    RandomWalk,
)

POINTS = [Point(label=f"drift-{n}", settings={"walk": {"drift": n}}) for n in range(4)]
DOUBT = "the walk [has] no seed"


class Walk(RandomWalk, Sizing):
    def __init__(self):
        self.fails = lambda _drift, _replicate: False

    def together(self, _settings):
        return 1

    def start(self, settings, replicates, options):
        if self.fails(settings.walk.drift, replicates[0].number):
            raise ValueError("no legs")
        walks = super().start(settings, replicates, options)

        def advance(*arguments):
            return [replace(p, details={"warnings": [DOUBT]}) for p in walks.advance(*arguments)]

        return Mock(advance=advance)


@pytest.fixture
def model(monkeypatch):
    monkeypatch.setitem(registry.loaded, Walk.name, made := Walk())
    return made


def walks(workspace, steps=2, replicates=25, tracking="off"):
    return registry.experiment_config(
        {
            "model": Walk.name,
            "workspace": str(workspace),
            "simulation": {"steps": steps},
            "experiment": {"name": "walks", "replicates": replicates},
            "executor": {"kind": "inline"},
            "orchestrator": {"kind": "none"},
            "tracking": {"kind": tracking},
            "output": {"tables": False, "plots": False},
        }
    )


def test_experiment_stops_when_the_first_runs_of_every_point_fail_alike(tmp_path, model):
    model.fails = lambda *_: True
    with pytest.raises(RunFailed, match=r"not run of 100 runs.*no legs.*quorumlab resume walks"):
        run_experiment(walks(tmp_path), POINTS)
    failed = load("walks", workspace=tmp_path).runs.query("state == 'failed'")
    assert len(failed) < 25
    assert failed["label"].nunique() == 4

    resumed = call("resume", "walks", "--workspace", str(tmp_path))
    assert "100 failed" in resumed.err
    assert resumed.out.count("no legs") == 1
    assert "compare" not in resumed.out


@pytest.mark.parametrize(
    ("fails", "n_failed"),
    [(lambda drift, _: drift < 3, 75), (lambda _, replicate: replicate < 9, 36)],
    ids=["all points but the last", "unlucky seeds"],
)
def test_all_runs_are_tried_if_any_of_the_first_succeeds(tmp_path, model, fails, n_failed):
    model.fails = fails
    with pytest.raises(RunFailed, match=f"^{n_failed} failed of 100 runs"):
        run_experiment(walks(tmp_path), POINTS)


def test_finished_experiment_is_shown_with_its_warnings_after_the_code_changed(tmp_path, model):
    first = run_experiment(walks(tmp_path, replicates=2), POINTS)
    model.version, model.fails = lambda: "another", lambda *_: True
    resumed = call("resume", "walks", "--workspace", str(tmp_path))
    assert resumed.code == 0, resumed.err
    assert "8 of 8 runs finished (8 reused)" in resumed.out
    assert "nothing simulated" in resumed.out
    assert resumed.out.count(DOUBT) == 1
    results = load("walks", workspace=tmp_path)
    assert list(results.runs["run_id"]) == list(first.results.all_runs.run_id)
    assert results.warnings == [DOUBT]


def test_publishing_leaves_alone_what_another_command_is_extending(tmp_path, model):
    run_experiment(walks(tmp_path, replicates=1), POINTS)
    longer = walks(tmp_path, steps=4, replicates=1)
    with open_session("walks", longer) as other:
        plan = register(other, plan_runs(longer, POINTS))
        other.ledger.claim(plan.name, [run.spec for run in plan.runs])

        outcome = report_experiment("walks", walks(tmp_path, replicates=1, tracking="mlflow_local"))

        assert outcome.publication is None
        assert other.experiment().state == "running"
        assert {row.horizon for row in other.ledger.runs_of("walks")} == {4}
