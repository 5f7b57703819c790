"""What a model logs to MLflow, Weights & Biases or TensorBoard is a result. The libraries are real."""

import csv
import random
from pathlib import Path

import pytest

from quorumlab.flows.python.reading.load_results import load
from tests.support.commands.inline import own_environment
from tests.support.commands.projects import attempt, outputs, ran, write

SEEDS = "experiment.seeds=[1,2]"
WITH_MLFLOW = """
    import random
    import mlflow

    mlflow.set_experiment("at the import")

    def train(seed=0):
        rng = random.Random(seed)
        print("learning rate: 0.5")
        mlflow.log_params({"seed": seed})  # this starts a run, which is never ended
        for step in range(0, 50, 10):
            mlflow.log_metric("loss", rng.random(), step=step)
        for step in (15, 45):
            mlflow.log_metrics({"eval/return": seed * step}, step=step)
        for value in (3, 2, 1):
            mlflow.MlflowClient().log_metric(mlflow.active_run().info.run_id, "unstepped", value)
        own = mlflow.active_run().info.run_id
        assert len(mlflow.MlflowClient().get_metric_history(own, "loss")) == 5
        mlflow.MlflowClient().create_registered_model("ours")
        mlflow.log_metric("accuracy", seed / 4 * mlflow.get_run(own).data.metrics["unstepped"])
        mlflow.log_text(f"seed {seed}", "note.txt")
"""
WITH_OTHERS = """
    from pathlib import Path
    import numpy as np
    import wandb
    from tensorboardX import SummaryWriter

    def train(seed=0):
        wandb.login()
        run = wandb.init(project="town", config={"rate": 2})
        Path(run.dir, "weights.txt").write_text("1")
        with SummaryWriter("board") as writer:
            for step in range(3):
                wandb.log({"wait": {"mean": seed + step}}, commit=False)
                run.log({"both": np.float32(step * wandb.config.rate), "text": "7"})
                writer.add_scalar("both", -1, step)
                writer.add_scalar("charts/ill", np.array([seed * step]), global_step=100 * step)
        wandb.log({"both": 9}, step=10)
        run.summary["best"] = seed
        wandb.summary.update({"both": 5})
        for inner in range(2):
            with SummaryWriter(f"seed-{inner}") as writer:
                writer.add_scalar("score", seed + inner, 1)
        return {"wait": {"mean": 0.5}}
"""
FAILING = """
    import os
    from tensorboardX import SummaryWriter

    writer = SummaryWriter(write_to_disk=False)
    writer.add_scalar("loss", 0.5, 10)
    writer.add_scalar("loss", 0.25, 20)
    os._exit(3)
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    with own_environment():
        yield


def curve(results, name, seed):
    """Return a series of one run by its steps."""
    steps = results.steps
    own = steps[steps["replicate"] == seed - 1].dropna(subset=name)
    return dict(zip(own[f"{name}.step"], own[name], strict=True))


@pytest.mark.nightly_except("none")
@pytest.mark.parametrize("isolation", ["none", "fork", "process"])
def test_mlflow_gives_series_with_their_steps_and_needs_no_database(isolation):
    write({"m.py": WITH_MLFLOW})
    peak = "outcomes.peak='max(`eval/return`)'"
    done = ran("--model", "m.py:train", SEEDS, f"isolation={isolation}", peak, name="e")
    assert done.warnings == []
    assert "logs to MLflow" in done.binding["metrics"]
    assert any(run["details"].get("reproducible") for run in done.runs)
    assert not any("uses_server" in run["details"] for run in done.runs)
    results = load("e")
    for seed in (1, 2):
        rng = random.Random(seed)
        assert curve(results, "loss", seed) == {step: rng.random() for step in range(0, 50, 10)}
        assert curve(results, "eval/return", seed) == {15: seed * 15, 45: seed * 45}
        assert curve(results, "unstepped", seed) == {0: 3, 1: 2, 2: 1}
    assert results.figure(x="loss.step", y="loss").axes[0].get_xlabel() == "step"
    assert list(results.runs["accuracy"]) == [0.25, 0.5]
    assert list(results.runs["peak"]) == [45, 90]
    assert "learning rate" not in results.runs
    files = [path for path in outputs("**/*") if path.is_file()]
    assert [(path.parent.name, path.read_text()) for path in files] == [
        ("mlflow_artifacts", "seed 1"),
        ("mlflow_artifacts", "seed 2"),
    ]


def test_wandb_and_tensorboard_add_to_what_the_model_returns(monkeypatch):
    monkeypatch.setenv("WANDB_MODE", "disabled")  # whoever runs the tests may be logged in
    write({"m.py": WITH_OTHERS})
    done = ran("--model", "m.py:train", SEEDS, name="e")
    (warning,) = done.warnings
    assert "logs score in several passes" in warning
    assert any(run["details"].get("reproducible") for run in done.runs)
    results = load("e", metrics=["mean(score.value)"])
    assert curve(results, "both", 2) == {0: 0, 1: 2, 2: 4, 10: 9}
    assert curve(results, "charts/ill", 2) == {0: 0, 100: 2, 200: 4}
    assert curve(results, "logged.wait.mean", 2) == {0: 2, 1: 3, 2: 4}
    expected = {"wait.mean": 0.5, "best": 2, "summary.both": 5, "mean(score.value)": 2.5}
    assert results.runs.iloc[1][list(expected)].to_dict() == expected
    assert not {"score", "score.value", "text"} & set(results.runs)
    assert len(outputs("wandb/*/files/weights.txt")) == 2


def test_script_that_dies_keeps_what_it_has_logged():
    write({"m.py": FAILING})
    assert attempt("--model", "m.py", "experiment.replicates=1").code != 0
    (file,) = Path("workspace").rglob("logged.csv")
    assert list(csv.reader(file.read_text("utf-8-sig").splitlines())) == [
        ["name", "step", "value"],
        ["loss", "10", "0.5"],
        ["loss", "20", "0.25"],
    ]
