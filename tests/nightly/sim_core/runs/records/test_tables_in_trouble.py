"""Tables are those of a run by hand after a kill, on a cluster without a shared folder, and after a full disk."""

import os
import subprocess

import numpy as np
import pytest

import quorumlab
from tests.support.commands.program import Program
from tests.support.own_models.recording import TOWN, assert_as_collected, by_hand
from tests.support.own_models.without_ledger import SEEDS
from tests.support.services.ray_cluster import ray_cluster

BOLTZMANN = "mesa.examples.basic.boltzmann_wealth_model.model:BoltzmannWealth"
QUICK = ("orchestrator=none", "tracking=off", "output.plots=false", "experiment.name=e")
NOISE = """
import numpy, pandas
def f(rows, seed):
    rng = numpy.random.default_rng(seed)
    return {"x": 1, "noise": pandas.DataFrame({"y": rng.random(rows)}), "eye": numpy.eye(900)}
"""


def command(steps, *more, model=BOLTZMANN):
    size = (f"simulation.steps={steps}", "experiment.replicates=2", "collect.every=1")
    return "run", "--model", model, *size, *QUICK, *more


def succeed(program, *arguments):
    done = program.run(*arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return quorumlab.load("e", workspace=program.workspace)


def assert_as_by_hand(results, steps):
    assert assert_as_collected(results, by_hand([(BOLTZMANN, {}, seed, steps) for seed in SEEDS]))


def test_kill_and_extension(tmp_path):
    program = Program(tmp_path)
    program.kill_at("commit.after", 3, *command(300, "checkpoint.every=30"))
    assert_as_by_hand(succeed(program, "resume", "e"), 300)
    assert sum(run["resumed_from_step"] for run in program.summary()["runs"]) == 3 * 30
    assert_as_by_hand(succeed(program, *command(320, "checkpoint.every=30")), 320)
    assert [run["resumed_from_step"] for run in program.summary()["runs"]] == [300, 300]
    succeed(program, "verify")


def test_cluster_without_a_shared_folder(tmp_path):
    with ray_cluster() as cluster:
        cluster.add_node(hidden=tmp_path)
        program = Program(tmp_path, cluster.environment | {"RAY_ADDRESS": cluster.address})
        assert_as_by_hand(succeed(program, *command(20, "executor=ray_cluster")), 20)
        (tmp_path / "m.py").write_text(NOISE)
        rows = 3_000_000  # too large to travel with the result
        large = ("--model", "m.py:f", f"parameters.rows={rows}", "experiment.replicates=1")
        succeed(program, "run", *large, *QUICK[:-1], "experiment.name=f", "executor=ray_cluster")
    found = quorumlab.load("f", workspace=program.workspace).table("noise")["y"]
    np.testing.assert_array_equal(found, np.random.default_rng(SEEDS[0]).random(rows))
    eye = quorumlab.load("f", workspace=program.workspace).arrays("eye")["array"][0]
    np.testing.assert_array_equal(eye, np.eye(900))
    succeed(program, "verify")


@pytest.fixture
def small_disk(tmp_path):
    """Yield a program whose workspace has 6 MB, and a function that changes this size."""
    if os.geteuid() != 0:
        pytest.skip("mounting a small file system needs root")
    program = Program(tmp_path)
    program.workspace.mkdir()
    mount = ["mount", "-t", "tmpfs", "tmpfs", program.workspace, "-o"]
    subprocess.run([*mount, "size=6m"], check=True)
    yield program, lambda size: subprocess.run([*mount, f"remount,size={size}"], check=True)
    subprocess.run(["umount", "--lazy", program.workspace], check=True)


def test_full_disk_loses_no_finished_run(small_disk):
    """The first steps do not show that this model's tables grow."""
    program, resize = small_disk
    grows = '"noise": lambda m: m.rng.random(60_000 * (m.steps == 9)).tolist(), "phase"'
    (program.folder / "m.py").write_text(TOWN.replace('"phase"', grows))
    done = program.run(
        "run",
        "--model",
        "m.py:Town",
        "simulation.steps=10",
        "collect.every=1",
        "experiment.replicates=16",
        *QUICK,
    )
    said = " ".join((done.stdout + done.stderr).split())
    assert done.returncode != 0
    assert "Traceback" not in said
    assert "No space left" in said or "is full" in said
    resize("100m")
    finished = set(program.query("SELECT run, head, metrics FROM summary"))
    assert 0 < len(finished) < 16
    results = succeed(program, "resume", "e")
    assert finished < set(program.query("SELECT run, head, metrics FROM summary"))
    seeds = [run["details"]["seed"] for run in program.summary()["runs"]]
    assert_as_collected(
        results, by_hand([("m:Town", {}, s, 10) for s in seeds], folder=program.folder)
    )
    succeed(program, "verify")
