"""A stage is given a file, a folder or an address that it cannot use."""

import pytest

from quorumlab.sim_core.errors import ConfigurationError, DataError, UserError, WorkspaceError
from quorumlab.sim_core.settings.experiment import TrackingConfig
from quorumlab.tasks.executors.ray.shared_ray import find_shared_ray
from quorumlab.tasks.history.night_verdict import verdict_of
from quorumlab.tasks.mlflow.reminders import Reminder
from quorumlab.tasks.mlflow.store.client import tracking_address
from quorumlab.tasks.read_table import read_tables
from tests.support.faults.refusals import refused


def test_folder_without_a_table_is_refused(tmp_path):
    (tmp_path / "plot.png").touch()
    (tmp_path / ".hidden.csv").write_text("a\n1\n")
    with refused(DataError, "the folder has no table. Table files end in .csv"):
        read_tables([str(tmp_path)], [], tmp_path)


@pytest.mark.parametrize("text", ["{", "[]", "{}", "7"])
def test_damaged_records_are_named(tmp_path, text):
    for name in ("ray.json", "regression.json", "reminder"):
        (tmp_path / name).write_text(text)
    with refused(UserError, "Run quorumlab down, then up"):
        find_shared_ray(tmp_path)
    with refused(WorkspaceError, "regression.json is damaged. Restore it, or move it away"):
        verdict_of(tmp_path)
    with refused(WorkspaceError, "the file that lists these runs is damaged"):
        Reminder.read(tmp_path / "reminder")


def test_address_that_was_not_stored_must_be_given_again(tmp_path, monkeypatch):
    monkeypatch.delenv("MLFLOW_TRACKING_URI", raising=False)
    with refused(ConfigurationError, "Set MLFLOW_TRACKING_URI to that address again"):
        tracking_address(TrackingConfig(kind="mlflow_caller"), tmp_path)


def test_runs_are_not_looked_for_on_another_server(tmp_path, monkeypatch):
    monkeypatch.setenv("MLFLOW_TRACKING_URI", f"sqlite:///{tmp_path}/other.db")
    tracking = TrackingConfig(kind="mlflow_server")
    reminder = Reminder(tracking=tracking, address_hash="0" * 64, group="a", identity="b", tags={})
    with refused(ConfigurationError, "MLFLOW_TRACKING_URI now names a different server"):
        reminder.same_tracking(tmp_path)
