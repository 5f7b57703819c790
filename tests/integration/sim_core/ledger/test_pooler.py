"""A ledger behind PgBouncer, which gives each transaction any of its sessions."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from sqlalchemy import make_url

from tests.support.commands.program import Program
from tests.support.services.ports import free_port
from tests.support.services.postgres import Postgres, server_owner

SETTINGS = """
[databases]
* = host=127.0.0.1 port={server} user=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir =
auth_type = any
pool_mode = transaction
log_connections = 0
log_disconnections = 0
"""


@pytest.fixture
def pooled(postgres: Postgres, tmp_path: Path) -> Iterator[str]:
    """Yield the address of a new database behind the pooler."""
    program = shutil.which("pgbouncer", path=f"{os.environ['PATH']}:/usr/sbin")
    if program is None:
        pytest.skip("PgBouncer is not installed (Debian: apt-get install pgbouncer)")
    port, owner = free_port(), server_owner()
    (file := tmp_path / "pgbouncer.ini").write_text(
        SETTINGS.format(server=postgres.port, port=port)
    )
    command = [program, *(["--user", owner.pw_name] if owner else []), file]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as pooler:
        try:
            assert any("process up" in line for line in pooler.stderr or ())
            yield str(make_url(postgres.create()).set(port=port))
        finally:
            pooler.kill()


@pytest.mark.nightly
def test_experiments_finish_and_leave_no_lock(pooled: str, tmp_path: Path) -> None:
    (tmp_path / "model.py").write_text("def f(x=1, seed=None):\n    return {'y': x}\n")
    program = Program(tmp_path, {"QUORUMLAB_LEDGER_URL": pooled})
    for name in ("first", "second"):
        done = program.run(
            "run", "-m", "--model", "model.py:f", "parameters.x=1,2", f"experiment.name={name}",
            "experiment.replicates=6", "ledger=postgresql", "executor=inline", "orchestrator=none",
            "tracking=off", "output.plots=false",
        )  # fmt: skip
        assert done.returncode == 0, done.stderr
    assert program.query("SELECT state, count(*) FROM run GROUP BY state") == [("finished", 12)]
    here = "database = (SELECT oid FROM pg_database WHERE datname = current_database())"
    assert program.query(f"SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND {here}") == []
    assert program.query("SELECT name FROM pg_prepared_statements") == []
