"""`up` migrates the Prefect database of a release, and its pages still show what was there."""

import sqlite3
import tarfile
from contextlib import closing

import pytest

from tests.integration.sim_core.ledger.earlier.write_workspaces import ARCHIVES, OWN, SHOP
from tests.support.browser.fixtures import serve
from tests.support.commands.program import Program
from tests.support.services.workspace_services import Services

NAMES = {
    "flow_runs": "SELECT id, name FROM flow_run WHERE state_type = 'COMPLETED'",
    "task_runs": "SELECT id, name FROM task_run",
    "deployments": "SELECT id, name FROM deployment",
}


@pytest.fixture(params=sorted(ARCHIVES.glob("*-prefect.tar.xz")), ids=lambda file: file.name)
def stored(request, tmp_path):
    """Yield the running services of an old workspace, and the rows that the release had stored."""
    program = Program(tmp_path)
    with tarfile.open(request.param) as archive:
        archive.extractall(program.workspace, filter="data")
    with closing(sqlite3.connect(program.workspace / "prefect.db")) as database:
        rows = {route: database.execute(query).fetchall() for route, query in NAMES.items()}
        rows["artifacts"] = database.execute("SELECT id, key FROM artifact").fetchall()
    (tmp_path / "shop.py").write_text(SHOP)
    for served in serve(program):
        yield Services(served, ()), rows


def test_old_rows_stay_and_a_new_experiment_joins_them(stored):
    services, rows = stored
    for route, expected in rows.items():
        assert expected, route
        field = "key" if route == "artifacts" else "name"
        found = services.ask("POST", f"{route}/filter", {}).raise_for_status().json()
        assert set(expected) <= {(each["id"], each[field]) for each in found}, route
    quick = ("executor=inline", "output.plots=false", "experiment.name=later")
    done = services.program.run("run", *OWN, "experiment.replicates=5", *quick)
    assert done.returncode == 0, done.stderr
    question = {"flow_runs": {"name": {"any_": ["shop", "later"]}}}
    found = services.ask("POST", "flow_runs/filter", question).json()
    assert {run["name"]: run["state_type"] for run in found} == {
        "shop": "COMPLETED",
        "later": "COMPLETED",
    }
