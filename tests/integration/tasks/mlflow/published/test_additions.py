"""Publishing keeps what users added in MLflow, also across moves, renames and upgrades."""

from __future__ import annotations

import re
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path
from unittest.mock import MagicMock

import pytest
from mlflow import MlflowClient
from mlflow.entities import Dataset, DatasetInput, LoggedModelOutput
from scipy import stats

import quorumlab
from quorumlab.sim_core.built_in.adapter import identity
from tests.integration.tasks.mlflow.test_tracking import KilledError, client_of, published, run
from tests.support.commands.inline import call
from tests.support.surface.services import lost_in_mlflow

NOTE = "mlflow.note.content"


def named(folder: Path, name: str, experiment: str = "mine"):
    (found,) = [
        each
        for each in published(folder)
        if (each.info.run_name, each.data.tags.get("quorumlab.experiment")) == (name, experiment)
    ]
    return found


def annotate(client: MlflowClient, run_id: str) -> None:
    client.set_tag(run_id, "reviewed", "yes")
    client.set_tag(run_id, NOTE, client.get_run(run_id).data.tags[NOTE] + "\nUse in the paper.")
    client.log_param(run_id, "figure", "3")
    client.log_metric(run_id, "grade", 1.0, step=1)
    client.log_metric(run_id, "grade", 2.0, step=2)
    client.log_text(run_id, "my analysis", "notes/why.txt")


def expect_annotations(client: MlflowClient, found) -> None:
    run_id = found.info.run_id
    assert (found.data.tags["reviewed"], found.data.params["figure"]) == ("yes", "3")
    assert found.data.tags[NOTE].count("Use in the paper.") == 1
    assert [value.value for value in client.get_metric_history(run_id, "grade")] == [1.0, 2.0]
    assert Path(client.download_artifacts(run_id, "notes/why.txt")).read_text() == "my analysis"


def test_description_shows_the_figure_of_its_own_run_once(folder):
    for n in (2, 3):
        run(folder, f"experiment.replicates={n}", "output.plots=true", "comparison.metrics=[f1]")
    whole = named(folder, "mine")
    ((path, run_id),) = re.findall(
        r"\(get-artifact\?path=(.*)&run_uuid=(.*)\)", whole.data.tags[NOTE]
    )
    assert run_id == whole.info.run_id
    assert Path(client_of(folder).download_artifacts(run_id, path)).read_text().startswith("<svg")


def test_additions_survive_more_replicates_a_kill_and_more_steps(folder, monkeypatch):
    run(folder)
    client, first = client_of(folder), named(folder, "none").info
    for name in ("none", "mine"):
        annotate(client, named(folder, name).info.run_id)
    client.update_run(first.run_id, name="my favourite")
    child = client.create_run(first.experiment_id, tags={"mlflow.parentRunId": first.run_id})
    with monkeypatch.context() as patch:
        patch.setattr(MlflowClient, "log_artifact", MagicMock(side_effect=KilledError))
        with pytest.raises(KilledError):
            run(folder, "experiment.replicates=3")
    run(folder, "experiment.replicates=3")
    run(folder, "experiment.replicates=3", "simulation.steps=12")
    point, whole = named(folder, "my favourite"), named(folder, "mine")
    for found in (point, whole, client.get_run(first.run_id)):
        expect_annotations(client, found)
    assert client.get_parent_run(child.info.run_id).info.run_id == point.info.run_id
    assert point.data.params["simulation.steps"] == "12"
    assert "6 of 6 runs" in whole.data.tags[NOTE]
    assert "4 of 4 runs" not in whole.data.tags[NOTE]
    assert len(published(folder)) == 4


@pytest.mark.nightly
def test_replicates_are_children_on_request_and_an_annotated_one_stays(folder):
    run(folder, "tracking.replicates=true")
    client, child = client_of(folder), named(folder, "none / 1").info.run_id
    run(folder, "tracking.replicates=true", "experiment.replicates=3")
    point, results = named(folder, "none"), quorumlab.load("mine", workspace=folder)
    runs = results.runs[results.runs["label"] == "none"]
    assert client.get_parent_run(child).info.run_id == point.info.run_id
    assert client.get_run(child).data.metrics["wall_seconds"] == runs["wall_seconds"].iloc[1]
    duration = point.info.end_time - point.info.start_time
    assert duration == pytest.approx(1e3 * runs["wall_seconds"].sum(), abs=1)
    assert point.data.params["simulation.nodes"] == "6"
    annotate(client, child)
    run(folder, "experiment.replicates=3")
    expect_annotations(client, named(folder, "none / 1 (superseded)"))
    assert len(published(folder)) == 4


@pytest.mark.nightly
def test_run_with_a_logged_model_stays_beside_its_successor(folder):
    run(folder)
    client, old = client_of(folder), named(folder, "none").info
    model = client.create_logged_model(old.experiment_id, source_run_id=old.run_id)
    client.log_outputs(old.run_id, [LoggedModelOutput(model.model_id, 0)])
    client.log_inputs(old.run_id, [DatasetInput(Dataset("survey", "1", "local", "{}"))])
    run(folder, "experiment.replicates=3")
    assert named(folder, "none (superseded)").info.run_id == old.run_id
    assert named(folder, "none").inputs.dataset_inputs[0].dataset.name == "survey"


@pytest.mark.nightly
def test_replicates_and_superseded_runs_have_the_names_of_the_manual(folder, database):
    server = ("tracking=mlflow_server", f"tracking.uri='sqlite:///{shutil.copy(database, folder)}'")
    settings = (*server, "tracking.replicates=true", "tracking.prefix=/Shared/")
    run(folder, *settings, "experiment.replicates=1")
    client = client_of(folder)
    group = client.get_experiment_by_name("/Shared/experiment").experiment_id
    (old,) = client.search_runs([group], "run_name = 'none'")
    model = client.create_logged_model(group, source_run_id=old.info.run_id)
    client.log_outputs(old.info.run_id, [LoggedModelOutput(model.model_id, 0)])
    run(folder, *settings)
    assert lost_in_mlflow(client, "replicates") == []


def test_curve_has_the_interval_of_its_mean(folder):
    run(folder, "experiment.replicates=4", "simulation.steps=30", "simulation.flows_per_node=20")
    steps = quorumlab.load("mine", workspace=folder).steps.query("label == 'none'")
    low, high = stats.ttest_1samp(
        steps.groupby("run_id")["messages_sent"].sum(), 0
    ).confidence_interval()
    last = named(folder, "none").data.metrics
    assert low < high
    assert last["steps/messages_sent_ci_low"] == pytest.approx(low)
    assert last["steps/messages_sent_ci_high"] == pytest.approx(high)


@pytest.mark.nightly
def test_experiment_that_starts_over_leaves_its_runs_to_the_kept_one(folder, monkeypatch):
    run(folder)
    client, old = client_of(folder), named(folder, "none").info.run_id
    annotate(client, old)
    monkeypatch.setattr(identity, "model_version", lambda: "another")
    run(folder)
    (kept,) = (path.name for path in (folder / "experiments").glob("mine-*"))
    assert "reviewed" not in named(folder, "none").data.tags
    assert call("publish", kept, "--workspace", str(folder)).code == 0
    assert named(folder, "none", kept).info.run_id == old
    assert len(published(folder)) == 6


@pytest.mark.nightly
def test_copied_workspace_uses_its_own_files(folder):
    first, second = folder / "first", folder / "the second"
    run(first)
    annotate(client_of(first), named(first, "none").info.run_id)
    shutil.copytree(first, second)
    before = set((first / "mlartifacts").rglob("*"))
    run(second, "experiment.replicates=3")
    assert set((first / "mlartifacts").rglob("*")) == before
    shutil.rmtree(first)
    expect_annotations(client_of(second), named(second, "none"))


@pytest.mark.nightly
def test_runs_of_a_deleted_group_stay_deleted(folder):
    run(folder, "experiment.name=other")
    client_of(folder).delete_experiment(published(folder)[0].info.experiment_id)
    run(folder)
    assert {each.data.tags["quorumlab.experiment"] for each in published(folder)} == {"mine"}


@pytest.mark.nightly
def test_files_that_could_not_be_stored_are_published_later(folder, database):
    shutil.copy(database, folder)
    client, store = client_of(folder), folder / "store"
    store.write_text("a file, so nothing can be stored below it")
    client.create_experiment("experiment", artifact_location=str(store))
    run(folder, "tracking=mlflow_server", f"tracking.uri={client.tracking_uri}")
    store.unlink()
    assert call("publish", "mine", "--workspace", str(folder)).code == 0
    assert len(list(store.rglob("replicates.csv"))) == 2


@pytest.mark.nightly
def test_database_of_a_newer_mlflow_is_named(folder, database, caplog):
    shutil.copy(database, folder)
    with closing(sqlite3.connect(folder / "mlflow.db")) as connection, connection:
        connection.execute("UPDATE alembic_version SET version_num = 'ffffffffffff'")
    run(folder, "logging.level=WARNING")
    assert "a newer MLflow wrote it" in caplog.text
