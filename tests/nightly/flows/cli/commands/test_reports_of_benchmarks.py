"""`quorumlab benchmark` keeps its reports, and finds what has become slower."""

import json
import os
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pandas as pd

from tests.benchmarks.programs.cases import ROOT
from tests.support.commands.program import Program


def test_case_that_is_slower_than_its_baseline_fails(tmp_path: Path) -> None:
    program = Program(tmp_path)
    sizes = ("--agents", "4", "--steps", "5", "--repeat", "8")
    measured = program.run("benchmark", *sizes, "--output", "measured.json")
    assert measured.returncode == 0, measured.stderr
    report = json.loads((tmp_path / "measured.json").read_text())
    assert [row["name"] for row in report["results"]] == ["run_4x5", "draw_4x5"]
    ratio = report["results"][0]["ratio"]
    ratio["samples"] = [sample / 9 for sample in ratio["samples"]]
    (tmp_path / "faster.json").write_text(json.dumps(report))
    argv = ("--baseline", "faster.json", "--output", "again.csv")
    assert program.run("benchmark", *sizes, *argv).returncode == 1
    assert len(pd.read_csv(tmp_path / "again.csv")) == 2
    other = program.run("benchmark", "insert", "--baseline", "faster.json")
    assert other.returncode == 2
    assert "no results for insert, only for draw_4x5, run_4x5" in other.stderr
    with closing(sqlite3.connect(program.workspace / "mlflow.db")) as tracking:
        assert tracking.execute("SELECT count(*) FROM runs").fetchall() == [(2,)]
    assert not (tmp_path / "mlruns").exists()


def test_whole_program_is_measured(tmp_path: Path) -> None:
    program = Program(tmp_path)
    done = program.run("benchmark", "tiny_alone", "insert", "--repeat", "1", "--output", "one.json")
    assert done.returncode == 0, done.stderr
    results = json.loads((tmp_path / "one.json").read_text())["results"]
    assert [(row["name"], row["success_rate"]) for row in results] == [
        ("tiny_alone", 1.0),
        ("insert", 1.0),
    ]


def test_shape_is_measured_beside_a_pool_and_logged(tmp_path: Path) -> None:
    workspace = tmp_path / "workspace"
    quick = ("orchestrator=none", "tracking=off", "output.plots=false")
    options = ("--scale", "0.002", "--repeat", "1", "--output", tmp_path / "one.json")
    command = [sys.executable, "-m", "tests.benchmarks.programs", "shape_points", *quick, *options]
    variables = os.environ | {"QUORUMLAB_WORKSPACE": str(workspace)}
    done = subprocess.run(command, cwd=ROOT, env=variables, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    ours, pool = json.loads((tmp_path / "one.json").read_text())["results"]
    assert ours["name"] == f"shape_points x0.002 {' '.join(quick)}"
    assert ours["ratio"]["to"] == pool["name"] == "pool_points x0.002"
    assert ours["disk_mb"] > pool["disk_mb"] > 0
    with closing(sqlite3.connect(workspace / "mlflow.db")) as tracking:
        logged = dict(tracking.execute("SELECT key, value FROM metrics").fetchall())
    for figure in ("driver_seconds", "peak_rss_mb", "disk_mb"):
        assert logged[f"{pool['name']}.{figure}"] == pool[figure]
    assert [v for k, v in logged.items() if k.endswith(".ratio")] == [ours["ratio"]["median"]]
