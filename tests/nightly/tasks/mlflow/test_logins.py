"""Two users publish the same model to an MLflow server with logins."""

import httpx
import pytest
from mlflow import MlflowClient

from quorumlab.flows.services import mlflow_pages
from tests.support.commands.inline import call
from tests.support.commands.program import kill_everything
from tests.support.commands.projects import write
from tests.support.services.mlflow_server import start_mlflow
from tests.support.services.ports import free_port

PASSWORD = "only-for-this-test"
MODEL = "def shop(speed=1, seed=0):\n    return {'wait': seed % 100 / speed}\n"


@pytest.fixture
def address(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"shop.py": MODEL})
    port = free_port()
    server = start_mlflow(port, tmp_path / "mlflow.db", PASSWORD)
    monkeypatch.setenv("MLFLOW_TRACKING_PASSWORD", PASSWORD)
    yield f"http://127.0.0.1:{port}"
    kill_everything(server)


def test_second_user_is_told_what_to_do_and_sees_each_point_once(address, monkeypatch):
    def log_in(user):
        monkeypatch.setenv("MLFLOW_TRACKING_USERNAME", user)

    def sweep(user, *overrides):
        log_in(user)
        done = call(
            *("run", "-m", "--model", "shop.py:shop", "parameters.speed=1,2", "executor=inline"),
            *("orchestrator=none", "output.plots=false", "experiment.replicates=2"),
            *("tracking=mlflow_server", f"tracking.uri={address}", f"workspace={user}"),
            *(f"experiment.name={user}", *overrides),
            columns=400,
        )
        return done.out + done.err

    def runs_of_bob(group, kind):
        wanted = f"tags.`quorumlab.experiment` = 'bob' and tags.`quorumlab.kind` = '{kind}'"
        return client.search_runs([group.experiment_id], wanted)

    def as_admin(route, **values):
        httpx.post(
            f"{address}/api/{route}", json=values, auth=("admin", PASSWORD)
        ).raise_for_status()

    client = MlflowClient(address)
    for user in ("alice", "bob"):
        as_admin("2.0/mlflow/users/create", username=user, password=PASSWORD)
    assert "not published" not in sweep("alice")
    shared = client.get_experiment_by_name("shop")
    assert "ask for the permission EDIT, or set tracking.prefix=YOUR_NAME/" in sweep("bob")

    assert "not published" not in sweep("bob", "tracking.prefix=bob/")
    assert len(runs_of_bob(client.get_experiment_by_name("bob/shop"), "point")) == 2

    resource = {"resource_type": "experiment", "resource_id": shared.experiment_id}
    as_admin("3.0/mlflow/users/permissions/grant", username="bob", permission="EDIT", **resource)
    assert "not published" not in sweep("bob")
    assert "not published" not in sweep("bob", "experiment.replicates=4")
    assert sorted(run.info.run_name for run in runs_of_bob(shared, "point")) == [
        "speed-1",
        "speed-2",
    ]
    assert len(runs_of_bob(shared, "superseded")) == 3

    # The links need the login too. The shared experiment is not on the first page of a search.
    monkeypatch.setattr(mlflow_pages, "EXPERIMENTS_PER_PAGE", 1)
    page = f"{address}/#/experiments/{shared.experiment_id}/runs"
    printed = sweep("alice", "experiment.replicates=3")
    assert [
        line.split()[1].startswith(page) for line in printed.splitlines() if address in line
    ] == [True, True], printed
