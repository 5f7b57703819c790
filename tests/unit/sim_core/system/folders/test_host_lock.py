"""One host at a time, whether or not the file system shares its locks."""

import os
import time

import pytest

from quorumlab.sim_core.errors import WorkspaceInUse
from quorumlab.sim_core.ledger.database.engine import open_engine
from quorumlab.sim_core.system.folders import host_lock


@pytest.fixture
def open_on(tmp_path, monkeypatch):
    def connect(host):
        monkeypatch.setattr("socket.gethostname", lambda: host)
        host_lock._held.clear()  # as in another process
        return open_engine(tmp_path / "ledger.db")

    monkeypatch.setattr(host_lock, "WAIT_SECONDS", 0)
    monkeypatch.setattr("sys.platform", "linux")
    return connect


def test_another_host_is_refused_until_the_ledger_is_closed(open_on, tmp_path):
    first = open_on("node-1.lan")
    for same_machine in ("node-1.lan", "0123456789ab"):
        open_on(same_machine).dispose()
    with pytest.raises(WorkspaceInUse, match=r"in use on node-1\.lan,"):
        open_on("n2")
    first.dispose()
    open_on("n2").dispose()
    assert not list(tmp_path.glob(".in-use*"))


def test_a_mark_without_a_lock_counts_for_a_minute(open_on, tmp_path):
    (mark := tmp_path / ".in-use-far-1-n1").touch()
    with pytest.raises(WorkspaceInUse):
        open_on("n2")
    with host_lock.waiting_for_other_hosts(lambda _: os.utime(mark, (0, time.time() - 61))):
        open_on("n2").dispose()
    assert not mark.exists()
