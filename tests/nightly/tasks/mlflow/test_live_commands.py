"""Live updates with real processes, which are interrupted and killed."""

import shutil
import signal
import socket
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.commands.program import Program, kill_everything
from tests.support.faults.experiment import published
from tests.support.services.mlflow_server import start_mlflow
from tests.support.services.ports import free_port

pytestmark = pytest.mark.timeout(900)
MODEL = """
import os, time

def run(size=1, seed=0):
    while os.path.exists(f"{os.environ['GATES']}/{size}"):
        time.sleep(0.1)
    return {"y": size * seed}
"""
SWEEP = (
    *("run", "-m", "--model", "model.py:run", "parameters.size=1,2,3", "experiment.seeds=[10]"),
    *("experiment.name=sweep", "check_seed=false", "orchestrator=none", "output.plots=false"),
    *("validation.mode=off", "executor=processes", "executor.num_cpus=3", "limits.attempts=9"),
)


@pytest.fixture
def gates(tmp_path_factory):
    """Return a folder. The runs of a size wait while it has a file of that name."""
    folder = tmp_path_factory.mktemp("gates")
    for size in "23":
        (folder / size).touch()
    return folder


@pytest.fixture
def program(tmp_path, gates):
    (tmp_path / "model.py").write_text(MODEL)
    made = Program(tmp_path, {"GATES": str(gates), "COLUMNS": "999"})
    yield made
    made.stop_all()


def query(database, statement):
    time.sleep(0.2)
    if not database.exists():
        return {}
    with closing(sqlite3.connect(database, timeout=30)) as store:
        return dict(store.execute(statement))


def states(database):
    return query(database, "SELECT run_uuid, status FROM runs")


def await_means(program, process, database, *expected):
    def are_shown():
        means = "SELECT run_uuid, value FROM latest_metrics WHERE key = 'Outcome/y' AND NOT is_nan"
        are_running = list(states(database).values()) == ["RUNNING"] * 4
        return are_running and sorted(query(database, means).values()) == list(expected)

    program.wait_for(process, are_shown)


def expect_undisturbed_end(program, gates, database, runs):
    shutil.rmtree(gates)
    done = program.run("resume", "sweep")
    assert done.returncode == 0, done.stderr
    assert states(database) == dict.fromkeys(runs, "FINISHED")
    assert not list(program.workspace.glob("mlflow.running*"))
    assert program.run(*SWEEP, f"workspace={gates}").returncode == 0
    assert published(database) == published(gates / "mlflow.db")


def test_no_stop_leaves_a_run_running(program, gates):
    database, runs = program.workspace / "mlflow.db", None
    for number in (signal.SIGINT, signal.SIGKILL):
        process = program.start(*SWEEP)
        await_means(program, process, database, 10)
        runs = runs or states(database)
        assert program.run("status").returncode == 0
        assert states(database) == runs
        process.send_signal(number)
        process.communicate()
        while states(database) != dict.fromkeys(runs, "KILLED"):
            pass
    process = program.start(*SWEEP)
    await_means(program, process, database, 10)
    process.send_signal(signal.SIGSTOP)
    kill_everything(process)
    assert states(database) == runs
    assert (
        program.run(
            "run", "profile=edge", "simulation.steps=2", "experiment.replicates=2"
        ).returncode
        == 0
    )
    assert states(database) == dict.fromkeys(runs, "KILLED")
    expect_undisturbed_end(program, gates, database, runs)


def test_sweep_outlives_its_mlflow_and_its_driver(program, gates, tmp_path_factory):
    folder, port = tmp_path_factory.mktemp("served"), free_port()
    url, database = f"http://127.0.0.1:{port}", folder / "mlflow.db"
    server = start_mlflow(port, database)
    program.started.append(server)
    process = program.start(*SWEEP, "tracking=mlflow_server", f"tracking.uri={url}")
    await_means(program, process, database, 10)
    runs = states(database)
    kill_everything(server)
    (gates / "2").unlink()
    assert any("no live updates" in line for line in process.stdout)
    program.started.append(start_mlflow(port, database))
    await_means(program, process, database, 10, 20)
    copy = shutil.copytree(program.workspace, folder / "copy", symlinks=True)
    assert program.run("status", "--workspace", str(copy)).returncode == 0
    kill_everything(process)
    assert states(database) == runs
    assert program.run("status").returncode == 0
    assert states(database) == dict.fromkeys(runs, "KILLED")
    expect_undisturbed_end(program, gates, database, runs)


def test_runs_and_ctrl_c_do_not_wait_for_a_server_that_hangs(program, gates):
    with socket.create_server(("127.0.0.1", 0)) as server:
        uri = f"tracking.uri=http://127.0.0.1:{server.getsockname()[1]}"
        process = program.start(*SWEEP, "tracking=mlflow_server", uri)
        with server.accept()[0]:
            (gates / "2").unlink()
            program.wait_for(process, lambda: len(program.query("SELECT 1 FROM summary")) == 2)
            process.send_signal(signal.SIGINT)
            assert "interrupted" in process.communicate()[1]
    assert not list(program.workspace.glob("mlflow.running*"))


def test_runs_of_a_killed_publication_are_ended_or_the_reason_is_given(program, gates):
    shutil.rmtree(gates)
    program.environment["QUORUMLAB_FAULT"] = "publish.created:1:kill"
    program.run(*SWEEP)
    (program.workspace / "mlflow.running-0").write_text("damaged")
    advice = program.run("status").stdout.rpartition("To stop that, delete ")[2]
    # The fault kills the publisher at its first point, and then the driver, which takes over. So
    # there are the parent and two runs of that point.
    assert list(states(program.workspace / "mlflow.db").values()) == ["KILLED"] * 3
    Path(advice.strip()).unlink()
    assert "MLflow" not in program.run("status").stdout
