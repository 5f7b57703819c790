"""Workspaces that grow old, and disks and memory that run out."""

import re
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest

import quorumlab
from quorumlab.sim_core.ledger.store import Ledger
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, write
from tests.support.commands.warm import COMMAND

MODELS = """
    import random, resource, time
    from types import SimpleNamespace

    class Town:
        def __init__(self, n=500, seed=0):
            self.random = random.Random(seed)
            self.agents = [SimpleNamespace(cash=0.0) for _ in range(n)]

        def step(self):
            for agent in self.agents:
                agent.cash += self.random.random()

    class Boom(Town):
        day = 0

        def step(self):
            resource.setrlimit(resource.RLIMIT_AS, (2 * 10**9, 2 * 10**9))
            self.day += 1
            if self.day == 30:
                self.agents += [SimpleNamespace(cash=0.0) for _ in range(100_000)]
            super().step()

    def hoard(mib=0, seed=0):
        kept = b"x" * (mib << 20)
        time.sleep(mib / 10)
        return {"x": len(kept) + seed}
"""
TABLES = (
    "collect.attributes=[agents.cash]",
    "collect.every=1",
    "experiment.replicates=1",
    "check_seed=false",
)
TOWN, FUNCTION = ("--model", "m.py:Town", *TABLES), ("--model", "m.py:hoard")


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODELS})


@pytest.mark.nightly_except("5")
@pytest.mark.parametrize("n_agents", [5, 3000])
def test_clean_removes_only_the_shorter_tables_that_nothing_uses(n_agents):
    def agents(name, steps):
        sizes = f"parameters.n={n_agents}", f"simulation.steps={steps}", "checkpoint.every=10"
        assert attempt(*TOWN, *sizes, f"experiment.name={name}").code == 0
        return list(quorumlab.load(name).agents["cash"])

    first, second = agents("long", 10), agents("kept", 12)
    assert agents("long", 14)[: len(second)] == second
    assert re.search(r"tables from before an extension +1 ", call("clean").out)
    assert "tables from before" not in call("clean").out
    assert call("verify").code == 0
    assert agents("short", 10) == first


@pytest.mark.nightly
def test_checkpoints_count_in_the_estimate_of_the_disk(monkeypatch):
    free = 2 * 8 * 500 * 50  # twice its random numbers
    monkeypatch.setattr(
        "shutil.disk_usage", lambda _: SimpleNamespace(free=free, used=0, total=free)
    )
    refused = attempt(*TOWN, "simulation.steps=50", "checkpoint.every=10")
    assert (refused.code, "with their checkpoints" in refused.err) == (2, True)
    advice = re.search(r"collect\.every=-?\d+", refused.err)[0]
    assert attempt(*TOWN, "simulation.steps=50", "checkpoint.every=10", advice).code == 0
    stored = [*Path("workspace").glob("run_files/**/*"), *Path("workspace").glob("checkpoints/*")]
    assert sum(path.stat().st_size for path in stored) < free


@pytest.mark.nightly
def test_table_beyond_its_limit_is_dropped_within_two_gigabytes():
    done = attempt("--model", "m.py:Boom", *TABLES, "simulation.steps=400")
    assert (done.code, "The table agents is not kept" in done.out) == (0, True), done


RARELY = """
    import sys, mesa

    if tables := sys.modules.get("quorumlab_worker.reading.agent_tables"):
        tables.MAX_TABLE_BYTES = 100_000  # the rows of a few steps

    class Town(mesa.Model):
        def __init__(self, seed=0):
            super().__init__(seed=seed)
            mesa.Agent.create_agents(self, 100).set("cash", 0).set("owed", [])
            self.agents[0].owed = [1.5] * 1_000
            self.datacollector = mesa.DataCollector({"day": "steps"}, {"had": "cash"})

        def step(self):
            self.agents.set("cash", self.steps)
            if self.steps % 20 == 1:
                self.datacollector.collect(self)
"""


def test_only_the_table_that_is_beyond_its_limit_is_dropped():
    write({"rarely.py": RARELY})
    keys = (
        "collect.attributes=[agents.cash,agents.owed]",
        "simulation.steps=41",
        "experiment.name=e",
    )
    done = attempt("--model", "rarely.py:Town", *TABLES[1:], *keys, "checkpoints=false")
    assert re.findall(r"table (\w+) is not kept", done.out)[:1] == ["agent_attributes"], done
    assert list(quorumlab.load("e").agents["cash"]) == [1] * 100 + [21] * 100 + [41] * 100


def test_status_loads_no_run_and_deleted_ones_leave_no_rows(monkeypatch):
    assert attempt(*FUNCTION, "experiment.name=old", "experiment.replicates=7").code == 0
    with monkeypatch.context() as patch:
        patch.setattr(Ledger, "runs_of", None)
        assert re.search(r"old +finished +1 +7 +7 +7 of 7", call("status").out)
    assert call("clean", "old", "--yes").code == 0
    with closing(sqlite3.connect("workspace/ledger.db")) as ledger:
        assert ledger.execute("SELECT id FROM run").fetchall() == [(7,)], "so that no id returns"


@pytest.mark.nightly
def test_clean_on_a_full_disk_says_what_to_do():
    apart = ["unshare", "--map-root-user", "--mount", "bash", "-c"]
    if not shutil.which("unshare") or subprocess.call([*apart, "true"]):
        pytest.skip("needs the right to mount a small disk in a namespace")
    assert attempt(*FUNCTION, "experiment.name=old").code == 0
    script = """
        mkdir disk && mount -t tmpfs -o size=4m none disk && cp -r workspace disk && cd disk || exit
        cat /dev/zero > filler
        "$0" clean; truncate --size=-1M filler; "$0" clean old --yes
    """
    done = subprocess.run([*apart, script, COMMAND], capture_output=True, text=True, check=True)
    assert "is full" in done.stderr
    assert "Free 1 MB" in done.stderr
    assert "deleted old" in done.stdout


def test_names_that_differ_by_case_are_refused_only_where_they_share_a_folder():
    assert [attempt(*FUNCTION, f"experiment.name={name}").code for name in ("SIR", "Sir")] == [0, 0]
    Path("workspace/experiments/sir").symlink_to("SIR")
    refused = attempt(*FUNCTION, "experiment.name=sir")
    assert (refused.code, "ignores case" in refused.err) == (2, True)
    assert call("clean", "sir", "--yes").code == 2
    assert Path("workspace/experiments/sir/summary.json").exists()


@pytest.mark.nightly
def test_limit_of_memory_holds_where_only_root_may_ask_for_details(monkeypatch):
    def deny(_):
        raise psutil.AccessDenied

    monkeypatch.setattr(psutil.Process, "memory_full_info", deny)
    limit = (psutil.Process().memory_info().rss >> 20) + 200
    done = attempt(
        *FUNCTION,
        f"parameters.mib={limit + 50}",
        f"limits.memory_mb={limit}",
        "experiment.replicates=1",
    )
    assert (done.code, "limits.memory_mb" in done.err) == (1, True)


@pytest.mark.nightly
def test_a_network_file_system_gets_a_rollback_journal_that_survives_a_kill(tmp_path, monkeypatch):
    mounts = [
        SimpleNamespace(mountpoint="/", fstype="ext4"),
        SimpleNamespace(mountpoint=tmp_path, fstype="nfs4"),
    ]
    monkeypatch.setattr("psutil.disk_partitions", lambda **_: mounts)
    assert attempt(*FUNCTION, "experiment.name=old", "tracking=mlflow_local").code == 0
    for name in ("ledger", "mlflow"):
        assert Path(f"workspace/{name}.db").read_bytes()[18] == 1, "2 stands for a write-ahead log"
    spill = (
        "PRAGMA cache_size=1; BEGIN; DELETE FROM summary; CREATE TABLE t AS SELECT zeroblob(1e6)"
    )
    code = f"import os, sqlite3; (c := sqlite3.connect('workspace/ledger.db')).executescript({spill!r}); os._exit(0)"
    subprocess.run([sys.executable, "-c", code], check=True)
    assert Path("workspace/ledger.db-journal").exists()
    assert set(quorumlab.load("old").runs["state"]) == {"finished"}


def test_small_tables_take_no_files_beside_an_output():
    write(
        {
            "w.py": "def f(seed=0):\n print(1, file=open(f'{seed}.txt', 'w'))\n return {'x': 1, 'rows': [{'a': seed}]}"
        }
    )
    assert (
        attempt(
            "--model",
            "w.py:f",
            "experiment.name=a",
            "experiment.seeds=[3,4]",
            "experiment.replicates=2",
        ).code
        == 0
    )
    assert not list(Path("workspace/run_files").rglob("*.parquet"))
    done = quorumlab.load("a")
    assert list(done.table("rows")["a"]) == [3, 4]
    assert {"tables/rows.parquet", "written/3.txt"} <= done.files(done.runs["run_id"][0]).keys()
    assert call("clean", "a", "--yes").code == 0
    assert [path.name for path in Path("workspace/run_files").iterdir()] == ["small.db"]
