"""MLflow's list tells points apart, and scripts still find them by their labels."""

from mlflow import MlflowClient
from mlflow.data import get_source

from tests.support.commands.projects import ran, write


def test_long_labels_are_listed_by_their_values_and_found_by_their_names(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": "def f(delivery_interval=1, size=1): return {'y': delivery_interval * size}"})
    sweep = "parameters.delivery_interval=5,10", "parameters.size=2,3", "experiment.replicates=1"
    ran("-m", "--model", "m.py:f", *sweep, "tracking=mlflow_local")
    client = MlflowClient(f"sqlite:///{tmp_path}/workspace/mlflow.db")
    groups = [each.experiment_id for each in client.search_experiments()]
    points = client.search_runs(groups, "tags.`quorumlab.kind` = 'point'")
    assert {run.info.run_name: run.inputs.dataset_inputs[0].dataset.name for run in points} == {
        f"delivery_interval-{interval}_size-{size}": f"delivery_interval {interval}, size {size}"
        for interval in (5, 10)
        for size in (2, 3)
    }
    (found,) = client.search_runs(groups, "run_name = 'delivery_interval-10_size-3'")
    assert found.data.metrics["Outcome/y"] == 30
    assert found.data.tags["mlflow.runName"] == "delivery_interval-10_size-3"

    # The values are not taken for a user's data set, which would be copied to the successor.
    ran("-m", "--model", "m.py:f", *sweep, "experiment.replicates=2", "tracking=mlflow_local")
    points = client.search_runs(groups, "tags.`quorumlab.kind` = 'point'")
    assert {len(run.inputs.dataset_inputs) for run in points} == {1}
    assert get_source(points[0].inputs.dataset_inputs[0]).to_dict() == {"tags": {}}
