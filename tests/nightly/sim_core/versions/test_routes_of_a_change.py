"""A change is noticed by every route by which a run can use a file."""

import json
import os
import sqlite3
import tempfile
from contextlib import closing
from pathlib import Path

import pandas as pd
import pytest

from quorumlab.sim_core.user_models.reuse import code_hash as reuse
from quorumlab.sim_core.versions import use
from tests.integration.sim_core.versions.test_unused_files import (
    BY_NAME,
    SCRIPT,
    numbers,
)
from tests.support.commands.inline import call
from tests.support.commands.projects import command, results, run, write

LATE = """
    import os
    class M:
        def __init__(self):
            self.n, self.rate = 0, 0
        def step(self):
            self.n += 1
            if self.n == 1:
                self.rate = int(open("txt.a"[::-1]).read())
            if self.n == 12:
                os.environ["GO"]
        def metrics(self):
            return {"result": self.rate * self.n}
"""


X = "'x/atad'[::-1]"


CHILD = "int(subprocess.check_output({}))"


SEEN = {
    "size": (f"os.path.getsize({X})", {"data/x": "1"}, {"data/x": "123456789"}),
    "link's size": (f"os.lstat({X}).st_size", {"data/x": "1"}, {"data/x": "123456789"}),
    "access": (f"9 if os.access({X}, os.R_OK) else 1", {}, {"data/x": ""}),
    "removed": (f"1 if os.path.exists({X}) else 9", {"data/x": ""}, {"data/x": None}),
    "new folder": ("9 if os.path.isdir('atad'[::-1]) else 1", {}, {"data/x": ""}),
    "listed": ("9 ** len(glob.glob('*/atad'[::-1]))", {}, {"data/x": ""}),
    "listed by a library": (
        "9 ** len(list(pkgutil.iter_modules(['atad'[::-1]])))",
        {"data/x": ""},
        {"data/y.py": ""},
    ),
    "sought by a library": (f"9 if zipfile.os.path.lexists({X}) else 1", {}, {"data/x": ""}),
    "moved": (
        "os.rename('atad'[::-1], 'b') or os.path.getsize('b/' + 'x')",
        {"data/x": "1"},
        {"data/x": "123456789"},
    ),
    "path past the copy": (
        "os.path.getsize(os.environ['PROJECT'] + '/x')",
        {"x": "1"},
        {"x": "123456789"},
    ),
    "optional module": ("9 if importlib.util.find_spec('nwo'[::-1]) else 1", {}, {"own.py": ""}),
    "new import folder": (
        "sys.path.append('bil'[::-1]) or (9 if importlib.util.find_spec('own') else 1)",
        {},
        {"lib/own/__init__.py": ""},
    ),
    "shadowed standard module": (
        "getattr(importlib.import_module('sysroloc'[::-1]), 'N', 1)",
        {},
        {"colorsys.py": "N = 9"},
    ),
    "shadowed library": (
        "getattr(importlib.import_module('xis'[::-1]), 'N', 1)",
        {},
        {"six.py": "N = 9"},
    ),
    "child in Python": (
        CHILD.format("[sys.executable, '-c', 'import os; print(os.stat(\"x/atad\"[::-1])[6])']"),
        {"data/x": "1"},
        {"data/x": "123456789"},
    ),
}


UNSEEN = {
    "shell": (
        CHILD.format(f"'test -f ' + {X} + ' && echo 9 || echo 1', shell=True"),
        {},
        {"data/x": ""},
    ),
    "isolated Python": (
        CHILD.format("[sys.executable, '-I', '-c', 'import os; print(9 ** os.access(\"x\", 0))']"),
        {},
        {"x": ""},
    ),
    "C": (f"9 if ctypes.CDLL(None).access({X}.encode(), 0) == 0 else 1", {}, {"data/x": ""}),
    "PyArrow": (
        f"9 if importlib.import_module('pyarrow.fs').LocalFileSystem().get_file_info({X}).is_file else 1",
        {},
        {"data/x": ""},
    ),
}


IMPORTS = "import ctypes, glob, importlib.util, os, pkgutil, subprocess, sys, zipfile\n"


@pytest.mark.parametrize(
    ("model", "route"),
    [
        *(("m.py:f", route) for route in SEEN | UNSEEN),
        *(("python m.py {seed}", route) for route in ("size", "optional module", "shell")),
    ],
)
def test_change_is_noticed_by_every_route(model, route, project, monkeypatch):
    expression, before, after = (SEEN | UNSEEN)[route]
    monkeypatch.setenv("PROJECT", str(project))
    write({"m.py": f"{IMPORTS}def f(): return {expression}{SCRIPT}", **before})
    assert results(model) == ([1], 0)
    write({"plot.py": ""})
    assert results(model) == ([1], route in SEEN)
    for name, text in after.items():
        Path(name).unlink() if text is None else write({name: text})
    assert results(model) == ([9], 0)


def test_pandas_is_watched_until_it_calls_a_compiled_reader():
    code = """
        import pandas as pd
        def f(kind):
            name = "atad"[::-1] if kind == "parquet" else "rate." + kind
            return getattr(pd, "read_" + kind)(name)["rate"].sum()
    """
    write({"m.py": code, "rate.csv": "rate\n1", "data/.keep": ""})
    pd.DataFrame({"rate": [1]}).to_parquet("data/a.parquet")
    assert results("m.py:f", "parameters.kind=csv") == ([1], 0)
    write({"plot.py": ""})
    assert results("m.py:f", "parameters.kind=csv") == ([1], 1)
    assert results("m.py:f", "parameters.kind=parquet") == ([1], 0)
    assert results("m.py:f", "parameters.kind=parquet") == ([1], 1)
    pd.DataFrame({"rate": [8]}).to_parquet("data/b.parquet")
    assert results("m.py:f", "parameters.kind=parquet") == ([9], 0)


def test_access_times_show_a_reader_that_is_trusted_by_mistake(monkeypatch):
    code = f"import os\ndef f(): return int(os.read(OPEN({X}.encode(), 0), 9))\n"
    trusted = {"../lib/threadpoolctl.py": "import ctypes; OPEN = ctypes.CDLL(None).open"}
    write({"m.py": f"from threadpoolctl import OPEN\n{code}", "data/x": "1", **trusted})
    monkeypatch.setenv("PYTHONPATH", str(Path("../lib").resolve()))
    with tempfile.TemporaryFile(buffering=0) as probe:
        probe.write(b"x")
        os.utime(probe.fileno(), (1, 2))
        os.pread(probe.fileno(), 1, 0)
        if os.fstat(probe.fileno()).st_atime == 1:
            pytest.skip("this file system keeps no access times")
    assert results("m.py:f") == ([1], 0)
    write({"plot.py": ""})
    assert results("m.py:f") == ([1], 1)
    write({"data/x": "9"})
    assert results("m.py:f") == ([9], 0)


def test_link_that_leads_elsewhere_is_a_change():
    code = "import os\ndef f(): return int(open(os.path.realpath('won'[::-1]) + '/x').read())"
    write({"m.py": code, "a/x": "1", "b/x": "9"})
    for folder, rate in (("a", 1), ("b", 9)):
        Path("now").unlink(missing_ok=True)
        Path("now").symlink_to(folder)
        assert results("m.py:f") == ([rate], 0)


def test_declared_files_and_imported_code_count_although_no_run_opens_them():
    write({"m.py": "def f(): return 1\ndef g(): import late", "late.py": "", "rate": "1"})
    results("m.py:f")
    write({"rate": "2"})
    assert results("m.py:f") == ([1], 1)
    assert results("m.py:f", "inputs=[rate]") == ([1], 0)
    write({"late.py": "x = 1"})
    assert results("m.py:f") == ([1], 0)


def test_run_with_many_files_counts_as_using_their_folder(monkeypatch):
    monkeypatch.setattr(use, "MAX_PATHS", 4)
    code = "def f(): return sum(int(open('atad'[::-1] + '/' + n).read()) for n in 'abcde')"
    write({"m.py": code} | {f"data/{n}": "1" for n in "abcde"})
    results("m.py:f")
    write({"plot.py": ""})
    assert results("m.py:f") == ([5], 1)
    write({"data/e": "5"})
    assert results("m.py:f") == ([9], 0)


def test_runs_without_a_record_are_simulated_again():
    write({"m.py": BY_NAME, "a.txt": "1"})
    results("m.py:f")
    with closing(sqlite3.connect("workspace/ledger.db")) as database, database:
        database.execute("UPDATE summary SET details = json_remove(details, '$.used')")
    assert results("m.py:f") == ([1], 1)
    write({"plot.py": ""})
    assert results("m.py:f") == ([1], 0)


def test_run_of_a_command_at_the_same_time_is_not_shared(monkeypatch):
    write({"m.py": BY_NAME, "a.txt": "1", "b.txt": "2"})
    run("m.py:f")
    earlier = json.loads(next(Path("workspace/versions").glob("*.json")).read_text())["code"]
    write({"b.txt": "9"})
    run("m.py:f", "parameters.name=b")
    write({"b.txt": "2"})
    with monkeypatch.context() as patch:  # as if it had looked at the ledger before that run ended
        patch.setattr(reuse._Chooser, "end_of_chain", lambda *_: reuse._Choice(earlier, {}))
        run("m.py:f", "parameters.name=b", "experiment.name=late")
    assert numbers("late") == [2]


def test_checkpoints_remember_what_was_read_before_them(monkeypatch):
    model = ("m.py:M", "checkpoint.every=5")
    write({"m.py": LATE, "a.txt": "1"})
    assert run(*model, "simulation.steps=15").state == "failed"
    write({"a.txt": "9"})
    monkeypatch.setenv("GO", "1")
    assert results(*model, "simulation.steps=5") == ([45], 0)
    write({"a.txt": "1", "plot.py": ""})
    outcome = run(*model, "simulation.steps=15")
    (record,) = outcome.results.all_runs.each()
    assert record.metrics["result"] == 15
    summary = json.loads(Path(f"workspace/experiments/{outcome.name}/summary.json").read_text())
    assert summary["runs"][0]["resumed_from_step"] == 10
    write({"a.txt": "2"})
    assert results(*model, "simulation.steps=15") == ([30], 0)


def test_fresh_runs_are_the_ones_that_are_kept(monkeypatch):
    write({"m.py": "import os\ndef f(): return int(os.environ['RATE'])"})
    monkeypatch.setenv("RATE", "1")
    results("m.py:f")
    write({"plot.py": ""})
    monkeypatch.setenv("RATE", "9")
    assert results("m.py:f", "fresh=true") == ([9], 0)
    write({"plot.py": "x = 1"})
    assert results("m.py:f") == ([9], 1)
    Path("plot.py").unlink()
    assert results("m.py:f") == ([9], 1)


def test_outside_file_still_counts_beside_an_unused_one():
    write({"m.py": BY_NAME, "../a.txt": "1"})
    model = ("m.py:f", "parameters.name=../a")
    results(*model)
    write({"plot.py": "", "../a.txt": "9"})
    assert "../a.txt changed" in command(*model).out
    assert results(*model) == ([9], 1)


def test_records_are_read_from_postgresql(postgres):
    write({"m.py": LATE, "a.txt": "1"})
    url = f"ledger.url='{postgres.create()}'"
    model = ("m.py:M", "simulation.steps=2", "ledger=postgresql", url)
    results(*model)
    write({"plot.py": ""})
    assert results(*model) == ([2], 1)
    write({"a.txt": "9"})
    assert results(*model) == ([18], 0)


def test_resume_adds_steps_and_a_stopping_rule_and_leaves_a_made_up_name_to_its_command():
    write({"m.py": LATE, "a.txt": "1"})
    model = ("m.py:M", "simulation.steps=2")
    name = run(*model).name
    until = "experiment.until={metrics: [result], half_width: 1, minimum: 2, maximum: 2}"
    done = call("resume", name, "simulation.steps=4", until, "executor=inline")
    assert done.code == 0, done
    (longer,) = {path.name for path in Path("workspace/experiments").iterdir()} - {name}
    assert numbers(longer) == [4, 4]
    assert results(*model) == ([2], 1)
