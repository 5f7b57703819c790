"""Under every executor, points get their own CPUs and variables, and a copied value is stored nowhere."""

import zipfile
from contextlib import ExitStack

import pytest

from tests.support.commands.program import Program
from tests.support.services.ray_cluster import ray_cluster
from tests.support.services.timed_project import QUICK, files_with, most_at_once

COPIED = "walrus-in-a-teapot"
MODEL = """
import os, time

THREADS, TOKEN = int(os.environ["OPENBLAS_NUM_THREADS"]), os.environ["TOKEN"]

def f(seed, size=1, seconds=0.0):
    began = time.time()
    if seconds and size == 1:  # until a second small run has begun
        os.system('echo >> $MEETING; until [ $(wc -l < $MEETING) -gt 1 ]; do sleep 0.2; done')
    time.sleep(seconds)
    times = {"began": began, "ended": time.time()} if seconds else {}
    return {"threads": THREADS, "letters": len(TOKEN), "y": seed % 7, **times}
"""
FILE = """
program: m.py:f
parameters: {size: 1}
experiment: {replicates: 5}
resources: {cpus: "${parameters.size}"}
hydra: {job: {env_set: {OMP_NUM_THREADS: "${resources.cpus}"}, env_copy: [TOKEN, MEETING]}}
"""
RUN = ("run", "model=own", "design=grid", "+design.factors={parameters.size:[1,2]}")


@pytest.fixture
def project(tmp_path):
    folder = tmp_path / "project"
    (folder / "conf/model").mkdir(parents=True)
    (folder / "conf/model/own.yaml").write_text(FILE)
    (folder / "m.py").write_text(MODEL)
    return Program(folder, {"TOKEN": COPIED, "MEETING": str(tmp_path / "meeting")})


@pytest.mark.parametrize("executor", ["processes", "ray_local", "ray_cluster"])
def test_two_cpus_hold_one_large_run_or_two_small_ones(project, executor):
    settings = f"executor={executor}", "parameters.seconds=0.5", "check_seed=false", *QUICK
    with ExitStack() as stack:
        folders = [project.folder]
        if executor == "ray_cluster":
            cluster = stack.enter_context(ray_cluster())
            cluster.add_node(project.folder, cpus=2)
            project.environment |= cluster.environment | {"RAY_ADDRESS": cluster.address}
            folders.append(cluster.folder)
        done = project.run(*RUN, *settings, "executor.num_cpus=2", "limits.max_seconds=180")
        assert done.returncode == 0, done.stdout + done.stderr
        assert files_with(COPIED, *folders) == []
        runs = [run["metrics"] for run in project.summary()["runs"]]
        if executor == "ray_cluster":
            refused = project.run("run", "model=own", "-m", "parameters.size=2,3,4", *settings)
            assert refused.returncode == 3
            assert "a run needs 4 CPUs" in refused.stderr
    assert [run["threads"] for run in runs] == [1] * 5 + [2] * 5
    assert {run["letters"] for run in runs} == {len(COPIED)}
    assert most_at_once(runs[:5]) == most_at_once([*runs, *runs[5:]]) == 2


def test_services_and_archive_have_set_values_and_no_copied_one(project, tmp_path):
    done = project.run(*RUN, "experiment.name=e", "logging.level=DEBUG", "output.plots=false")
    assert done.returncode == 0, done.stdout + done.stderr
    assert project.run("replay", project.summary()["runs"][-1]["run_id"]).returncode == 0
    file = tmp_path / "e.zip"
    assert project.run("archive", "e", str(file)).returncode == 0
    with zipfile.ZipFile(file) as archive:
        archive.extractall(tmp_path / "unpacked")
    assert files_with(COPIED, tmp_path) == []
    repeated = project.run("reproduce", str(file), "../again", "--yes")
    assert repeated.returncode == 0, repeated.stdout + repeated.stderr
    assert "identical" in repeated.stdout
    refused = Program(tmp_path).run("reproduce", str(file), "without", "--yes")
    assert "'TOKEN' is not set" in refused.stderr
    assert "--install" not in refused.stderr
