"""`quorumlab benchmark` measures whole runs, and logs them."""

from __future__ import annotations

import json
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest

from quorumlab.flows.benchmarks.samples import measure_program
from quorumlab.sim_core.errors import QuorumlabError
from tests.support.commands.program import Program


def test_shape_is_measured_beside_a_pool_and_logged(tmp_path: Path) -> None:
    program = Program(tmp_path)
    quick = ("orchestrator=none", "tracking=off", "output.plots=false")
    options = ("--scale", "0.002", "--repeat", "1", "--output", "one.json")
    done = program.run("benchmark", "shape_points", *quick, *options)
    assert done.returncode == 0, done.stderr
    ours, pool = json.loads((tmp_path / "one.json").read_text())["results"]
    assert ours["name"] == f"shape_points x0.002 {' '.join(quick)}"
    assert ours["ratio"]["to"] == pool["name"] == "pool_points x0.002"
    assert ours["disk_mb"] > pool["disk_mb"] > 0
    with closing(sqlite3.connect(program.workspace / "mlflow.db")) as tracking:
        logged = dict(tracking.execute("SELECT key, value FROM metrics").fetchall())
    for figure in ("driver_seconds", "peak_rss_mb", "disk_mb"):
        assert logged[f"{pool['name']}.{figure}"] == pool[figure]
    assert [v for k, v in logged.items() if k.endswith(".ratio")] == [ours["ratio"]["median"]]


def test_driver_is_measured_without_its_children(tmp_path: Path) -> None:
    child = "import time\nheld = b'x' * 200 * 2**20\nwhile time.process_time() < 1: pass"
    driver = (
        "import subprocess, sys, time\n"
        "held = b'x' * 50 * 2**20\n"
        f"subprocess.run([sys.executable, '-c', {child!r}], check=True)\n"
        "open('used', 'w').write(str(time.process_time()).ljust(2_000_000))"
    )
    found = measure_program([sys.executable, "-c", driver], tmp_path)
    assert 50 < found.peak_rss_mb < 200
    assert found.driver_seconds == pytest.approx(float((tmp_path / "used").read_text()), abs=0.5)
    assert found.disk_mb == 2
    with pytest.raises(QuorumlabError, match="failed:\nno luck"):
        measure_program([sys.executable, "-c", "raise SystemExit('no luck')"], tmp_path)
