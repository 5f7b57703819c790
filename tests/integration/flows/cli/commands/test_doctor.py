"""The command `doctor` names what is broken, and what to do."""

from __future__ import annotations

import json
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from tests.support.commands.inline import call, run_inline
from tests.support.commands.program import Program


def examined(workspace: Path, code: int) -> Any:
    done = call("doctor", "--json", "--workspace", str(workspace))
    assert done.code == code, done
    return json.loads(done.out)


def test_missing_index_is_a_problem_with_a_statement_that_makes_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("quorumlab.flows.cli.commands.doctor.checks.check_work", list)
    assert examined(tmp_path / "none", 0)["sound"] is True
    run_inline(tmp_path, "experiment.replicates=1", "simulation={nodes: 8, steps: 5}")
    with closing(sqlite3.connect(tmp_path / "ledger.db")) as database, database:
        database.execute("DROP INDEX ix_experimentrun_run")
    report = examined(tmp_path, 1)
    (found,) = [f for f in report["findings"] if f["state"] == "problem"]
    with closing(sqlite3.connect(tmp_path / "ledger.db")) as database, database:
        database.execute(found["advice"])
    assert examined(tmp_path, 0)["sound"] is True


@pytest.mark.nightly
def test_what_would_stop_an_experiment_is_found(tmp_path: Path) -> None:
    broken = {
        "QUORUMLAB_WORKSPACE": "/proc/workspace",
        "PREFECT_API_URL": "http://me:secret@127.0.0.1:9",
        "PREFECT_LOGGING_LEVEL": "loud",
        "RAY_TMPDIR": "/proc/ray",
    }
    done = Program(tmp_path, broken, is_cold=True).run("doctor", "--json")
    assert (done.returncode, done.stderr) == (1, "")
    problems = {f["what"] for f in json.loads(done.stdout)["findings"] if f["state"] == "problem"}
    assert problems == {"disk", "PREFECT_API_URL", "Prefect server", "Ray worker"}
    assert "secret" not in done.stdout
