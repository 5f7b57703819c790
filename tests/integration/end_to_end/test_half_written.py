"""Wherever a command is killed, nothing half-written looks whole, and what it leaves is removed later."""

import json
import os
import signal
import socket
from pathlib import Path

import pandas as pd
import pytest

from quorumlab.sim_core.system.folders.temporary import HIDDEN, TemporaryFolder
from quorumlab.sim_core.system.machine import fault_points
from tests.support.commands.inline import QUICK, call, own_environment
from tests.support.commands.program import Program
from tests.support.commands.projects import shared_project

MODEL = """
def run(seed=0, a=1):
    return {"y": a, "rows": [{"x": i} for i in range(3)], "others": [{"x": i} for i in range(5)]}
"""
ROWS_OF_A_RUN, N_POINTS = {"rows": 3, "others": 5}, 4
FOLDER = Path("workspace/experiments/e")


@pytest.fixture(autouse=True)
def _project(tmp_path_factory):
    with own_environment(), shared_project(tmp_path_factory, {"m.py": MODEL}):
        yield


@pytest.fixture
def program(tmp_path):
    return Program(Path.cwd(), {"TMPDIR": str(tmp_path)})


def sweep(replicates):
    settings = QUICK | {"output.tables": "true", "experiment.replicates": replicates}
    words = ("run", "-m", "--model", "m.py:run", "parameters.a=1,2,3,4", "experiment.name=e")
    return (*words, "check_seed=false", *(f"{key}={value}" for key, value in settings.items()))


def runs_by_file():
    """Return how many runs each file and data set holds for one who reads it now."""
    found = {
        name: len(pd.read_parquet(FOLDER / "tables" / name)) / n_rows
        for name, n_rows in ROWS_OF_A_RUN.items()
        if (FOLDER / "tables" / name).exists()
    }
    if (FOLDER / "runs.parquet").exists():
        found["runs"] = len(pd.read_parquet(FOLDER / "runs.parquet"))
    if (FOLDER / "summary.json").exists():
        found["summary"] = len(json.loads((FOLDER / "summary.json").read_text())["runs"])
    return found


def expect_one_result(found, *sizes):
    assert set(found.values()) in [set(), *({N_POINTS * size} for size in sizes)], found
    if "summary" in found:
        assert found.keys() == {"rows", "others", "runs", "summary"}


def left(temporary):
    folders = [path for path in temporary.glob("quorumlab-*") if path.name.count("-") > 1]
    return [*folders, *temporary.glob("*/checkouts-*/*"), *Path().rglob(".quorumlab-*")]


def kill(program, fault, *command):
    environment = program.environment | {"QUORUMLAB_FAULT": f"{fault}:kill"}
    done = Program(program.folder, environment).run(*command)
    assert done.returncode == -signal.SIGKILL, done


def test_folder_has_one_result_at_each_moment_of_a_run_and_its_extension(monkeypatch):
    moments = []

    def look(point):
        if point.startswith("write."):
            moments.append(runs_by_file())

    monkeypatch.setattr(fault_points, "actions", [look])
    for replicates in (1, 2):
        assert call(*sweep(replicates)).code == 0
    assert len(moments) > 2 * 2 * N_POINTS
    for found in moments:
        expect_one_result(found, 1, 2)
    assert runs_by_file() == dict.fromkeys(("rows", "others", "runs", "summary"), 2 * N_POINTS)


def test_next_command_completes_a_killed_extension_and_removes_its_folders(program, tmp_path):
    assert call(*sweep(1)).code == 0
    (notes := FOLDER / "tables/rows/_notes.txt").write_text("mine")
    kill(program, "write.exchange:3", *sweep(2))  # two old tables are gone, and a new one is built
    assert not list(FOLDER.glob("tables/**/*.parquet"))
    assert not (FOLDER / "summary.json").exists()
    assert {path.parent for path in left(tmp_path)} >= {tmp_path, FOLDER}
    assert program.run("resume", "e").returncode == 0
    assert runs_by_file() == dict.fromkeys(("rows", "others", "runs", "summary"), 2 * N_POINTS)
    assert left(tmp_path) == []
    assert [path.read_text() for path in FOLDER.rglob(f"{notes.stem}*")] == ["mine"]


@pytest.mark.nightly_except("True")
@pytest.mark.parametrize("is_there", [False, True])
def test_killed_export_has_no_files_and_can_be_repeated(program, tmp_path, is_there):
    assert call(*sweep(1)).code == 0
    if is_there:
        Path("out").mkdir()
    kill(program, "write.file:4", "export", "e", "out")
    assert Path("out").exists() == is_there
    assert not list(Path().glob("out/[!.]*"))
    assert call("export", "e", "out").code == 0
    assert len(pd.read_parquet("out/tables/rows.parquet")) == 3 * N_POINTS
    assert left(tmp_path) == []


@pytest.mark.nightly
def test_clean_removes_what_kills_have_left_on_any_host(program, tmp_path):
    kill(program, "write.exchange:1", *sweep(1))
    kill(program, "write.file:2", "resume", "e")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(socket, "gethostname", lambda: "compute-node")
        with TemporaryFolder(FOLDER, HIDDEN) as of_other_host:
            pass
    of_other_host.mkdir()
    assert program.run("clean").returncode == 0
    recent = left(tmp_path)
    assert {path.suffix for path in recent} == {"", ".unfinished"}
    assert FOLDER / of_other_host.name in recent
    for path in recent:
        os.utime(path, (0, 0))
    assert program.run("clean").returncode == 0
    assert left(tmp_path) == []
