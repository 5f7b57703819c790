"""Where the calls of a model that logs go, and what becomes of its log in long runs."""

import random
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from mlflow import MlflowClient

from quorumlab.flows.python.reading.load_results import load
from quorumlab.sim_core.runs.activity import ActivityFiles
from tests.support.commands.inline import call, own_environment
from tests.support.commands.program import kill_everything
from tests.support.commands.projects import attempt, outputs, ran, run, write
from tests.support.services.mlflow_server import start_mlflow
from tests.support.services.ports import free_port

SEEDS = "experiment.seeds=[1,2]"
ON_A_SERVER = """
    import random
    import mlflow

    mlflow.set_tracking_uri("{address}")
    mlflow.set_experiment("ours")

    def train(seed=0, reads=False):
        random.seed(seed)
        mlflow.log_metric("draw", random.random())
        mlflow.log_text(f"seed {{seed}}", "note.txt")
        if reads:
            mlflow.search_experiments()
"""
STEPPED = """
    import mlflow

    class Town:
        def __init__(self, seed=0):
            self.seed = seed
            self.days = 0
            self.run_id = mlflow.start_run().info.run_id
            mlflow.log_metric("founded", 1900 + seed)

        def step(self):
            self.days += 1
            if self.days % 2:
                mlflow.log_metric("size", self.seed * self.days, step=self.days, run_id=self.run_id)
"""
STEPPED_WITH_WANDB = """
    import wandb

    class Town:
        def __init__(self, seed=0):
            self.days = seed
            wandb.init()

        def step(self):
            self.days += 1
            wandb.log({"size": self.days})
"""
WITH_WANDB = """
    import wandb

    def train(seed=0):
        wandb.login()
        run = wandb.init(project="town", mode={mode!r})
        for step in range(3):
            wandb.log({{"ill": seed * step}})
        run.summary["best"] = seed
"""
WAITING = """
    import time
    from pathlib import Path
    from tensorboardX import SummaryWriter

    def train():
        writer = SummaryWriter(write_to_disk=False)
        for step in range(100_000):
            writer.add_scalar("loss", step / 4, step)
        while not Path({seen!r}).exists():
            time.sleep(0.1)
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    with own_environment():
        yield


def test_server_gets_each_run_once_and_no_trial_check_or_replay(tmp_path):
    port = free_port()
    address = f"http://127.0.0.1:{port}"
    write({"m.py": ON_A_SERVER.format(address=address)})
    server = start_mlflow(port, tmp_path / "mlflow.db")
    try:
        client = MlflowClient(address)
        assert attempt("--model", "m.py:train", SEEDS, "--dry-run").code == 0
        assert client.get_experiment_by_name("ours") is None
        done = ran("--model", "m.py:train", SEEDS)
        assert done.warnings == []
        assert call("replay", done.keys[0]).code == 0
        assert "(2 reused)" in ran("--model", "m.py:train", SEEDS).said
        sent = client.search_runs([client.get_experiment_by_name("ours").experiment_id])
        notes = [Path(client.download_artifacts(each.info.run_id, "note.txt")) for each in sent]
        reading = ran("--model", "m.py:train", SEEDS, "parameters.reads=true", "check_seed=false")
    finally:
        kill_everything(server)
    draws = [random.Random(seed).random() for seed in (1, 2)]
    assert done.values("draw") == draws
    assert sorted(each.data.metrics["draw"] for each in sent) == sorted(draws)
    assert [each.info.status for each in sent] == ["FINISHED"] * 2
    assert sorted(note.read_text() for note in notes) == ["seed 1", "seed 2"]
    assert all(each["details"]["uses_server"] for each in reading.runs)


def test_runs_share_a_new_database_outside_the_project(tmp_path):
    address = f"sqlite:///{(tmp_path / 'store.db').as_posix()}"
    write({"m.py": ON_A_SERVER.format(address=address)})
    first = ran("--model", "m.py:train", SEEDS, "executor=processes")
    assert first.warnings == []
    assert any(each["details"].get("reproducible") for each in first.runs)
    assert "(1 reused)" in ran("--model", "m.py:train", "experiment.seeds=[1,3]").said
    client = MlflowClient(address)
    sent = client.search_runs([client.get_experiment_by_name("ours").experiment_id])
    draws = [random.Random(seed).random() for seed in (1, 2, 3)]
    assert sorted(each.data.metrics["draw"] for each in sent) == sorted(draws)
    reading = ran("--model", "m.py:train", SEEDS, "parameters.reads=true", "check_seed=false")
    assert all(each["details"]["uses_server"] for each in reading.runs)


def test_stepped_model_keeps_its_log_through_a_checkpoint():
    write({"m.py": STEPPED})
    settings = "--model", "m.py:Town", SEEDS, "checkpoint.every=5"
    assert ran(*settings, "simulation.steps=10").warnings == []
    done = ran(*settings, "simulation.steps=14", name="e")
    assert done.warnings == []
    assert [each["resumed_from_step"] for each in done.runs] == [10, 10]
    assert done.values("size") == [13, 26]
    assert done.values("founded") == [1901, 1902]
    results = load("e")
    odd = list(range(1, 14, 2))
    second = results.steps.query("replicate == 1").dropna(subset="size")
    assert dict(zip(second["step"], second["size"], strict=True)) == {day: 2 * day for day in odd}
    logged = results.table("logged").query("replicate == 0")
    assert list(logged["value"]) == [1901, *odd]


def test_wandb_goes_on_counting_its_steps_after_a_checkpoint(monkeypatch):
    monkeypatch.setenv("WANDB_MODE", "disabled")
    write({"m.py": STEPPED_WITH_WANDB})
    settings = "--model", "m.py:Town", SEEDS, "checkpoint.every=5"
    ran(*settings, "simulation.steps=10")
    done = ran(*settings, "simulation.steps=14", name="e")
    assert [each["resumed_from_step"] for each in done.runs] == [10, 10]
    assert list(load("e").table("logged").query("replicate == 0")["at_step"]) == list(range(14))


def test_dry_run_does_not_reach_the_server_of_wandb(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as server:
        monkeypatch.setenv("WANDB_BASE_URL", f"http://127.0.0.1:{server.getsockname()[1]}")
        monkeypatch.setenv("WANDB_API_KEY", "0" * 40)
        monkeypatch.setenv("WANDB_ERROR_REPORTING", "false")
        write({"m.py": WITH_WANDB.format(mode="online")})
        done = attempt("--model", "m.py:train", SEEDS, "--dry-run")
        assert "two runs with the same seed agree" in done.out
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()


def test_offline_run_of_wandb_keeps_its_files(monkeypatch, tmp_path):
    monkeypatch.setenv("WANDB_MODE", "offline")
    monkeypatch.setenv("WANDB_ERROR_REPORTING", "false")
    monkeypatch.setenv("NETRC", str(tmp_path / "netrc"))
    write({"m.py": WITH_WANDB.format(mode="offline")})
    done = ran("--model", "m.py:train", SEEDS)
    assert done.warnings == []
    assert (done.values("ill"), done.values("best")) == ([2, 4], [1, 2])
    assert len(outputs("wandb/offline-run-*/*.wandb")) == 2


def test_latest_of_many_values_shows_while_the_run_goes_on(tmp_path):
    seen = tmp_path / "seen"
    write({"m.py": WAITING.format(seen=str(seen))})

    def watch():
        try:
            for _ in range(1_200):
                activity = ActivityFiles(Path("workspace")).read("e")
                if activity and any(each.logged == "loss 2.5e+04" for each in activity.executing):
                    return str(activity.executing[0])
                time.sleep(0.1)
            return ""
        finally:
            seen.touch()

    with ThreadPoolExecutor() as pool:
        shown = pool.submit(watch)
        run("m.py:train", "experiment.name=e")
    assert "last logged: loss 2.5e+04" in shown.result()
    assert list(load("e").steps["loss"]) == [step / 4 for step in range(100_000)]
