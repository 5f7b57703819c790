"""A command plans once and imports once. Without forks, as on a Mac, it gives the same files."""

import json
import re
import sqlite3
import time
from contextlib import closing

import pandas as pd
import psutil
import pytest

from quorumlab.sim_core.system.machine.operating_system import can_fork
from tests.support.commands.children import command_after
from tests.support.commands.program import Program

pytestmark = pytest.mark.skipif(not can_fork(), reason="this system starts interpreters")

LIBRARY = """
with open(__file__ + ".imports", "a") as log:
    log.write("x")
"""
"""It takes the name of a well-known library, since only those are shared."""
MODEL = """
import random
import simpy

def walk(drift=0.0, seed=0):
    return {"end": drift + random.Random(seed).random()}
"""
WAITING = """
import pathlib, time

def wait():
    pathlib.Path("began").touch()
    while not pathlib.Path("go").exists():
        time.sleep(0.02)
    return 1
"""
WATCH = """
import os, sys, threading
from quorumlab.sim_core.system.machine import operating_system
operating_system.can_fork = lambda: {may_fork}

def note(*facts):
    with open({log!r}, "a") as file:
        print(*facts, file=file)

def before_fork(command=os.getpid()):
    if os.getpid() == command:
        files = [os.path.realpath(f"/proc/self/fd/{{n}}") for n in os.listdir("/proc/self/fd")]
        server = sys.modules.get("quorumlab.flows.services.prefect.server")
        has_password = bool(server and server._own)
        has_model = "quorumlab.sim_core.user_models.process.pool" in sys.modules and bool(
            sys.modules["quorumlab.sim_core.user_models.process.pool"]._loaded_models
        )
        note("fork", threading.active_count(), sum(".db" in f for f in files), has_password, has_model)

os.register_at_fork(before=before_fork)
from quorumlab.sim_core.runs.planning import plan
keyed = plan.experiment_key
plan.experiment_key = lambda *given: note("plan") or keyed(*given)
import atexit
SLOW = ("great_expectations", "mlflow")
atexit.register(lambda: note("imports", *(name for name in SLOW if name in sys.modules)))
"""
SWEEP = ("run", "-m", "--model", "model.py:walk", "parameters.drift=0,1", "executor.num_cpus=3")


def sweep(folder, *, may_fork):
    """Return the program, what the command has noted, and how often the library was imported."""
    library, project, log = folder / "site-packages", folder / "project", folder / "log"
    for each in (library, project):
        each.mkdir(parents=True)
    (library / "simpy.py").write_text(LIBRARY)
    (project / "model.py").write_text(MODEL)
    command = command_after(folder / "bin", WATCH.format(may_fork=may_fork, log=str(log)))
    program = Program(project, {"PYTHONPATH": str(library)}, command=command, is_cold=True)
    done = program.run(*SWEEP, "experiment.replicates=12")
    assert (done.returncode, done.stderr) == (0, ""), done.stdout
    return program, log.read_text().splitlines(), len((library / "simpy.py.imports").read_text())


@pytest.fixture(scope="module")
def forked(tmp_path_factory):
    return sweep(tmp_path_factory.mktemp("forked"), may_fork=True)


@pytest.mark.nightly
def test_command_plans_once_and_forks_before_it_has_anything_to_inherit(forked):
    assert forked[1] == ["fork 1 0 False False"] * 2 + ["plan", "imports"]


@pytest.mark.nightly
def test_library_is_imported_for_all_workers_and_for_the_independent_check(forked):
    assert forked[2] == 2


def published(program):
    query = "SELECT name, key, value FROM runs JOIN latest_metrics USING (run_uuid) WHERE key LIKE '%end%'"
    with closing(sqlite3.connect(program.workspace / "mlflow.db")) as database:
        states = database.execute("SELECT status FROM runs").fetchall()
        return sorted(database.execute(query)), states


@pytest.mark.nightly
def test_results_and_files_are_the_same_without_forks(forked, tmp_path):
    program, noted, n_imports = sweep(tmp_path, may_fork=False)
    assert noted == ["plan", "imports great_expectations mlflow"]
    assert n_imports > 2
    folders = [next(each.workspace.glob("experiments/*")) for each in (program, forked[0])]
    names = [
        {str(p.relative_to(folder)) for p in folder.rglob("*") if p.stem != "resources"}
        for folder in folders
    ]
    assert names[0] == names[1] >= {"report.html", "expectations/ledger.result.json"}
    columns = ["run_id", "label", "replicate", "ledger_head", "end"]
    one, other = (pd.read_parquet(folder / "runs.parquet")[columns] for folder in folders)
    pd.testing.assert_frame_equal(one, other)
    pictures = [name for name in names[0] if re.fullmatch(r"plots/.*\.(svg|png)", name)]
    assert pictures
    for name in (*pictures, "validation.json", "expectations/ledger.suite.json"):
        assert (folders[0] / name).read_bytes() == (folders[1] / name).read_bytes(), name
    answers = [json.loads((folder / "summary.json").read_text())["answer"] for folder in folders]
    assert answers[0] == answers[1]
    assert published(program) == published(forked[0])
    assert published(program)[1] == [("FINISHED",)] * 3


@pytest.mark.nightly_except("True")
@pytest.mark.parametrize("kills_server", [True, False])
def test_runs_outlive_the_libraries_process_and_a_kill_leaves_no_copy(tmp_path, kills_server):
    (tmp_path / "model.py").write_text(WAITING)
    (temporary := tmp_path.parent / f"{tmp_path.name}-tmp").mkdir()
    program = Program(tmp_path, {"TMPDIR": str(temporary)})
    alone = "orchestrator=none", "tracking=off", "executor.num_cpus=1", "check_seed=false"
    alone += ("fixed_seeds=keep",)  # or the trial of the seeds would begin the model first
    process = program.start("run", "--model", "model.py:wait", "experiment.replicates=3", *alone)
    try:
        program.wait_for(process, lambda: any(temporary.rglob("began")))
        (run,) = temporary.rglob("began")
        family = psutil.Process(process.pid).children(recursive=True)
        # The server is the parent of two watchers: that of the trial, and that of the worker.
        (server,) = (
            p for p in family if "model.py:wait" in p.cmdline()[-1] and len(p.children()) == 2
        )
        if kills_server:
            server.kill()
        run.with_name("go").touch()
        program.wait_for(
            process, lambda: program.query("SELECT 1 FROM run WHERE state = 'finished'")
        )
        assert program.query("SELECT 1 FROM run WHERE state = 'failed'") == []
        process.kill()
        assert psutil.wait_procs(family, timeout=60)[1] == []
        while any(temporary.rglob("copy-*")):  # pytest's limit of time ends a failure
            time.sleep(0.1)
    finally:
        program.stop_all()
