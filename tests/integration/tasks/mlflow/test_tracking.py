"""MLflow shows what the ledger says, whatever interrupts the publication."""

from __future__ import annotations

import json
import math
import re
import shutil
import sqlite3
import threading
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, HTTPServer
from itertools import count
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock

import pytest
from mlflow import MlflowClient
from mlflow.entities import Run
from rich.console import Console

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.cli.commands.clean.deletion import delete_named
from quorumlab.flows.recovery.publishing import publish_experiments
from quorumlab.flows.recovery.reconcile import reconcile_workspace
from quorumlab.sim_core.errors import RunFailed, ServiceUnavailable
from quorumlab.sim_core.settings import TrackingConfig
from quorumlab.tasks.mlflow.store.client import mlflow_client
from quorumlab.tasks.report.drawing.study_figures import StudyFigures
from tests.support.commands.direct import run_experiment
from tests.support.commands.inline import call
from tests.support.ledger.ledger_tools import rechain
from tests.support.network.choices import write_table
from tests.support.services.ports import free_port
from tests.support.surface.services import lost_in_mlflow

SMALL = (
    "profile=edge",
    "adaptation.enabled=false",
    "tracking=mlflow_local",
    "experiment.name=mine",
    "experiment.replicates=2",
    "simulation.nodes=6",
    "simulation.flows_per_node=8",
    "simulation.steps=10",
    "adversary=none,flipper",
)


def run(folder: Path, *overrides: str) -> None:
    """Give the command that runs and publishes the experiment."""
    config, points = compose_experiment([*SMALL, *overrides, f"workspace={folder}"], multirun=True)
    with suppress(RunFailed):
        run_experiment(config, points)


def client_of(folder: Path) -> MlflowClient:
    return MlflowClient(tracking_uri=f"sqlite:///{folder / 'mlflow.db'}")


def published(folder: Path) -> list[Run]:
    """Return the MLflow runs of the experiment."""
    client = client_of(folder)
    found = client.get_experiment_by_name("experiment")
    return list(client.search_runs([found.experiment_id])) if found else []


def content(folder: Path) -> dict[str, Any]:
    """Return the content of MLflow's runs by their names, each of which exists once."""
    client, found = client_of(folder), {}
    for each in published(folder):
        name, data = each.info.run_name, each.data
        assert name not in found
        found[name] = {
            "status": each.info.status,
            "params": data.params,
            "metrics": {
                key: "NaN" if math.isnan(value) else value  # so that it equals itself
                for key, value in data.metrics.items()
                if not key.startswith("system/")
            },
            "curve": [
                (point.step, point.value, point.timestamp)
                for point in client.get_metric_history(each.info.run_id, "steps/messages_sent")
            ],
        }
    return found


def summary(folder: Path) -> dict[str, Any]:
    return json.loads((folder / "experiments" / "mine" / "summary.json").read_text())


def test_a_point_is_a_run_with_means_curves_and_its_replicates(folder: Path) -> None:
    path = write_table(folder)["traffic"]["path"]
    files = ("output={tables: true, plots: true}", "monitoring.enabled=true")
    run(folder, "traffic=table", f"traffic.path={path}", "traffic.columns.label=kind", *files)
    runs = {each.info.run_id: each for each in published(folder)}
    client, found = client_of(folder), summary(folder)
    for point in found["points"]:
        data = runs[point["mlflow_run_id"]].data
        assert data.params["adversary"] == point["label"]
        means = {name: m["mean"] for name, m in point["metrics"].items() if m["mean"] is not None}
        assert means.items() <= {(k.removeprefix("Outcome/"), v) for k, v in data.metrics.items()}
        logged = {key.removeprefix("Outcome/"): value for key, value in data.metrics.items()}
        assert point["metrics"]["messages_sent"]["sd"] == 0
        assert "messages_sent_ci_low" not in logged
        for end in ("ci_low", "ci_high"):
            ends = {name: logged[f"{name}_{end}"] for name in means if f"{name}_{end}" in logged}
            assert ends
            assert ends == {name: point["metrics"][name][end] for name in ends}
        assert len(client.get_metric_history(point["mlflow_run_id"], "steps/messages_sent")) == 10
        table = client.download_artifacts(point["mlflow_run_id"], "replicates.csv")
        assert len(Path(table).read_text().splitlines()) == 1 + 2
        assert Path(table).read_text("utf-8-sig").startswith("run_id,")
        (mean,) = client.get_metric_history(point["mlflow_run_id"], "messages_sent")
        assert mean.step == 0
    (whole,) = runs.keys() - {point["mlflow_run_id"] for point in found["points"]}
    assert runs[whole].data.params["simulation.nodes"] == "6"
    assert "table.csv" in runs[whole].data.params["data"]
    assert runs[whole].data.metrics["system/driver_rss_megabytes"] > 0
    uploaded = {file.path for file in client.list_artifacts(whole)}
    assert {"summary.json", "report.html", "comparison.json", "plots", "steps.parquet"} <= uploaded
    assert lost_in_mlflow(client, "built-in model") == []


@pytest.fixture
def _no_pictures(monkeypatch):
    """`publish` always draws them, which takes seconds. test_every_model.py looks for them."""
    monkeypatch.setattr(
        "quorumlab.tasks.stages.write_results._write_figures", lambda *_: (StudyFigures({}, []), [])
    )


@pytest.mark.nightly
@pytest.mark.usefixtures("_no_pictures")
def test_publishing_again_completes_what_is_missing_and_doubles_nothing(folder: Path) -> None:
    run(folder)
    before, client = content(folder), client_of(folder)
    ids = {each.info.run_id for each in published(folder)}
    run(folder)
    assert {each.info.run_id for each in published(folder)} == ids
    for lose in (
        lambda: client.delete_run(ids.pop()),
        lambda: client.delete_experiment(published(folder)[0].info.experiment_id),
        lambda: [path.unlink() for path in folder.glob("mlflow.db*")],
    ):
        lose()
        publish_experiments(folder, "mine", None, Console(quiet=True))
        assert content(folder) == before


@pytest.mark.nightly
@pytest.mark.parametrize("storage", ["/proc/of-the-server", "hdfs://nowhere.invalid/files"])
def test_metrics_are_published_to_a_server_that_stores_no_files(
    folder: Path, storage: str, caplog: pytest.LogCaptureFixture
) -> None:
    with mlflow_client(TrackingConfig(), folder) as client:
        client.create_experiment("experiment", artifact_location=storage)
    server = ("tracking=mlflow_server", f"tracking.uri={client_of(folder).tracking_uri}")
    run(folder, *server, "logging.level=WARNING")
    assert [each.info.status for each in published(folder)] == ["FINISHED"] * 3
    assert caplog.text.count("--serve-artifacts") == 1


def test_server_with_a_login_names_the_variables_that_work(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Login(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            is_known = self.headers["Authorization"] == "Basic bWU6bWU="  # me:me
            self.send_response(200 if is_known else 401)
            self.end_headers()
            self.wfile.write(b"{}" if is_known else b"You are not authenticated.")

    def ask() -> None:
        uri = f"http://127.0.0.1:{server.server_port}"
        with mlflow_client(TrackingConfig(kind="mlflow_server", uri=uri), tmp_path) as client:
            client.get_experiment_by_name("experiment")

    with HTTPServer(("127.0.0.1", 0), Login) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        with pytest.raises(ServiceUnavailable) as refused:
            ask()
        for name in re.findall(r"MLFLOW_\w+", str(refused.value)):
            monkeypatch.setenv(name, "me")
        ask()
        server.shutdown()


@pytest.mark.nightly
@pytest.mark.usefixtures("_no_pictures")
def test_wrong_address_is_not_remembered(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MLFLOW_HTTP_REQUEST_MAX_RETRIES", "0")
    run(folder)
    before = content(folder)
    with pytest.raises(ServiceUnavailable):
        publish_experiments(folder, "mine", "http://127.0.0.1:1", Console(quiet=True))
    publish_experiments(folder, "mine", None, Console(quiet=True))
    assert content(folder) == before


def test_changed_points_are_replaced_and_others_stay(folder: Path) -> None:
    run(folder)
    before = {point["label"]: point["mlflow_run_id"] for point in summary(folder)["points"]}
    run(folder, "adversary=none,flipper,silent")
    after = {point["label"]: point["mlflow_run_id"] for point in summary(folder)["points"]}
    assert before.items() <= after.items()
    shutil.rmtree(folder / "mlartifacts" / "experiment" / after["none"])  # a user has made room
    run(folder, "adversary=none,flipper,silent", "simulation.steps=14")
    grown = content(folder)
    assert grown.keys() == {"mine", "none", "flipper", "silent"}
    assert len(grown["none"]["curve"]) == 14
    left = {path.name for path in (folder / "mlartifacts" / "experiment").iterdir()}
    assert left == {each.info.run_id for each in published(folder)}


@pytest.mark.nightly
def test_verdicts_come_first(folder: Path) -> None:
    done = call("run", "-m", *SMALL, "output.tables=true", f"workspace={folder}")
    before, _, after = done.out.partition("writing results")
    assert ("Compared with" in before, "Compared with" in after) == (True, False)


class KilledError(BaseException):
    """Nothing catches it, as nothing catches a kill."""


@pytest.mark.nightly_except("log_batch")
@pytest.mark.parametrize("call", ["create_run", "log_batch", "set_terminated", "delete_run"])
def test_killed_publication_is_completed_by_the_next_command(
    folder: Path, monkeypatch: pytest.MonkeyPatch, call: str
) -> None:
    run(folder)
    original, calls = getattr(MlflowClient, call), count(1)

    def kill_at_the_second_call(*arguments: Any, **options: Any) -> Any:
        if next(calls) == 2:
            raise KilledError
        return original(*arguments, **options)

    with monkeypatch.context() as patch:
        patch.setattr(MlflowClient, call, kill_at_the_second_call)
        with pytest.raises(KilledError):
            run(folder, "simulation.steps=14")
    run(folder, "simulation.steps=14")
    found = content(folder)
    assert found.keys() == {"mine", "none", "flipper"}
    assert {each["status"] for each in found.values()} == {"FINISHED"}
    assert len(found["none"]["curve"]) == 14


@pytest.mark.usefixtures("_no_pictures")
def test_a_server_that_is_away_is_named_without_its_password(
    folder: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """The experiment finishes, and is published later."""
    monkeypatch.setenv("MLFLOW_HTTP_REQUEST_MAX_RETRIES", "0")
    address = f"127.0.0.1:{free_port()}"
    monkeypatch.setenv("MLFLOW_TRACKING_URI", f"http://me:secret@{address}")
    run(folder, "tracking=mlflow_server", "logging.level=WARNING")
    assert re.search(rf"http://\*\*\*@{re.escape(address)}", caplog.text)
    assert "secret" not in caplog.text
    (folder / "current").mkdir()
    monkeypatch.chdir(folder / "current")
    publish_experiments(folder, None, f"sqlite:///{folder / 'mlflow.db'}", Console(quiet=True))
    assert {each.info.status for each in published(folder)} == {"FINISHED"}
    assert list((folder / "current").iterdir()) == [], "files belong into the workspace"


def test_server_without_an_address_is_refused_before_work_starts(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("MLFLOW_TRACKING_URI", raising=False)
    done = call("run", *SMALL[:-1], "tracking=mlflow_server", f"workspace={folder}")
    assert done.code == 2
    assert "tracking.uri" in done.err
    assert not (folder / "ledger.db").exists()


@pytest.mark.nightly
def test_reconcile_goes_on_after_an_experiment_without_an_address(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("MLFLOW_HTTP_REQUEST_MAX_RETRIES", "0")
    monkeypatch.setenv("MLFLOW_TRACKING_URI", f"http://127.0.0.1:{free_port()}")
    run(folder, "tracking=mlflow_server")
    with monkeypatch.context() as patch:
        patch.setattr(MlflowClient, "create_run", MagicMock(side_effect=OSError("disk full")))
        run(folder, "experiment.name=other")
    monkeypatch.delenv("MLFLOW_TRACKING_URI")
    assert not reconcile_workspace(folder, Console(quiet=True))
    assert {each.data.tags["quorumlab.experiment"] for each in published(folder)} == {"other"}


@pytest.mark.nightly
def test_failed_run_is_published_and_replaced_by_its_result(folder: Path) -> None:
    for limit, status in (("1e-9", "FAILED"), ("60", "FINISHED")):
        run(folder, f"limits.max_seconds={limit}")
        assert [each.info.status for each in published(folder)] == [status] * 3


@pytest.mark.nightly
def test_run_that_fails_again_in_the_same_way_counts_as_published(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    failing = MagicMock(side_effect=ValueError("overflow"))
    monkeypatch.setattr("quorumlab.sim_core.runs.worker.batch.simulate_replicates", failing)
    for _ in range(2):
        run(folder, "output.tables=true", "executor=inline")
    assert summary(folder)["counts"]["failed"] == 4
    assert reconcile_workspace(folder, Console(quiet=True))


def test_point_with_a_quarantined_run_has_no_means(folder: Path) -> None:
    run(folder)
    with closing(sqlite3.connect(folder / "ledger.db")) as db, db:
        [(key,)] = db.execute("SELECT run_key FROM run WHERE id = 2")
        db.execute("UPDATE metrics SET tp = tp + 1 WHERE run = 2 AND step = 3")
    rechain(folder / "ledger.db", key)
    run(folder, "validation.mode=strict")
    found = content(folder)
    assert (found["none"]["status"], found["flipper"]["status"]) == ("FAILED", "FINISHED")
    assert "messages_sent" not in found["none"]["metrics"]


def test_deleted_experiment_is_deleted_in_mlflow_and_others_stay(folder: Path) -> None:
    run(folder)
    run(folder, "experiment.name=other")
    delete_named(folder, "mine", Console(quiet=True))
    assert {each.data.tags["quorumlab.experiment"] for each in published(folder)} == {"other"}


def test_nothing_is_published_unless_asked_for(tmp_path: Path) -> None:
    run(tmp_path, "tracking=off")
    assert list(tmp_path.glob("mlflow*")) == []
