"""Other processes validate a large experiment, and the driver trusts only what they have passed."""

from contextlib import closing

import pytest
from sqlalchemy import text

from quorumlab.flows.commands.inspect import stored_plan
from quorumlab.flows.config.compose import compose_experiment
from quorumlab.sim_core.ledger import verify
from quorumlab.tasks import validation_process
from quorumlab.tasks.early_validation import EarlyValidation
from quorumlab.tasks.outcome import Effort
from quorumlab.tasks.session import open_session
from quorumlab.tasks.side_process import READING
from quorumlab.tasks.validate import validate
from tests.inline import run_inline

SMALL = "experiment.name=e", "simulation={nodes: 8, steps: 6}", "experiment.replicates=5"


@pytest.fixture
def session(tmp_path, monkeypatch):
    monkeypatch.setattr(verify, "MAX_RUNS", 1)
    run_inline(tmp_path, *SMALL)
    config, _ = compose_experiment([*SMALL, f"workspace={tmp_path}"])
    with open_session("e", config) as made:
        made.ledger.execute(text("UPDATE metrics SET tp = tp + 1 WHERE run = 2 AND step = 3"))
        yield made


def validate_early(session):
    specs = [run.spec for run in stored_plan(session.ledger, session.experiment()).runs]
    with closing(EarlyValidation(session, specs)) as early:
        for spec in specs:
            early.ended(spec.run_key)
        early.finish()
    READING.close()
    return Effort(validated=early.validated)


def test_driver_checks_only_the_run_that_did_not_pass(session, monkeypatch):
    checked, real = [], validation_process.changed_runs

    def changed_runs(*arguments):
        checked.extend(found := real(*arguments))
        return found

    monkeypatch.setattr(validation_process, "changed_runs", changed_runs)
    effort = validate_early(session)
    assert (sorted(effort.validated), checked) == ([1, 3, 4, 5], [])
    assert not validate(session, effort).success
    assert checked == [2]
    assert [run.id for run in session.ledger.runs_of("e") if run.state == "quarantined"] == [2]


def test_driver_validates_everything_if_the_process_dies(session, monkeypatch):
    monkeypatch.setattr(validation_process, "__name__", "this")  # a module that ends at once
    effort = validate_early(session)
    assert not effort.validated
    assert len({failure.run_id for failure in validate(session, effort).failed}) == 1
    assert [run.id for run in session.ledger.runs_of("e") if run.validated] == [1, 3, 4, 5]
