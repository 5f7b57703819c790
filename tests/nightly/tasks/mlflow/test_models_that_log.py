"""A model that logs to MLflow by itself gets a note, whose advice keeps all its runs."""

from pathlib import Path

from mlflow import MlflowClient

from tests.support.commands.inline import QUICK, call, own_environment
from tests.support.commands.program import kill_everything
from tests.support.services.mlflow_server import start_mlflow
from tests.support.services.ports import free_port

MODEL = """
import mlflow

def simulate(size=1):
    {first}
    with mlflow.start_run():
        mlflow.log_metric("area", size**2)
        mlflow.log_text(f"size {{size}}", "note.txt")
    return {{"area": size**2}}
"""
NOTE = "The model logs to MLflow in its private copy"


def sweep(name, first):
    Path("squares.py").write_text(MODEL.format(first=first))
    quick = [f"{key}={value}" for key, value in QUICK.items()]
    points = ["parameters.size=2,3", "experiment.replicates=1", f"experiment.name={name}"]
    done = call("run", "-m", "--model", "squares.py:simulate", *points, *quick, columns=1000)
    assert done.code == 0, done
    return done.out + done.err


def test_server_keeps_the_runs_that_private_copies_lose(tmp_path, tmp_path_factory, monkeypatch):
    monkeypatch.chdir(tmp_path)
    port = free_port()
    address = f"http://127.0.0.1:{port}"
    with own_environment():
        assert NOTE in sweep("local", "")
        server = start_mlflow(port, tmp_path_factory.mktemp("served") / "mlflow.db")
        try:
            said = sweep("served", f"mlflow.set_tracking_uri({address!r})")
            assert "warning" not in said
            assert NOTE not in said
            client = MlflowClient(address)
            notes = {
                run.data.metrics["area"]: client.download_artifacts(run.info.run_id, "note.txt")
                for run in client.search_runs(["0"])
            }
        finally:
            kill_everything(server)
    assert {area: Path(file).read_text() for area, file in notes.items()} == {
        4: "size 2",
        9: "size 3",
    }
