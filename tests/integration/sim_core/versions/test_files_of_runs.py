"""What runs read and write is noticed in scripts and child processes too, and nothing is lost."""

import os
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from quorumlab.sim_core.model_process.startup._quorumlab_writers import mark
from quorumlab.sim_core.system.folders.user_folders import private_folder
from quorumlab.sim_core.user_models.process import shared_writing
from quorumlab.sim_core.versions.mentions import find_mentions
from tests.support.commands.projects import command, results, run, write

TWO, THREE = "experiment.replicates=2", "experiment.replicates=3"
FUNCTION, SCRIPT, POOL = "m.py:f", "python m.py {seed}", "m.py:pool"


def model(*lines, top=""):
    """Write a function that also runs as a script and in a child process."""
    code = f"""
        import logging, multiprocessing, os, sqlite3
        {top}
        def f(x=1):
            {"; ".join(lines)}
        def pool():
            with multiprocessing.get_context("fork").Pool(1) as workers:
                return workers.apply(f)
        if __name__ == "__main__":
            print("result:", f())
    """
    write({"m.py": code})


def warnings(*arguments):
    outcome = run(*arguments)
    assert outcome.state == "finished", outcome.results.all_runs.error
    return " ".join(map(str, outcome.results.warnings))


@pytest.mark.parametrize("program", [SCRIPT, POOL])
def test_computed_path_in_another_python_process_is_an_input(program):
    model("return int(open('a/..'[::-1]).read())")
    for value, reused in ((1, 0), (1, 1), (9, 0)):
        write({"../a": str(value)})
        assert results(program) == ([value], reused)


@pytest.mark.parametrize(
    ("names", "added"),
    [
        ("filter(os.path.exists, ['a.md', '../local'])", "../local"),
        ("[n for n in os.listdir() if n.endswith('md')]", "b.md"),
    ],
)
def test_file_that_appears_where_the_model_looked_is_an_input(names, added):
    model(f"return sum(int(open(name).read()) for name in {names})")
    write({"a.md": "1"})
    assert [results(FUNCTION) for _ in range(2)] == [([1], 0), ([1], 1)]
    write({added: "2"})
    assert results(FUNCTION) == ([3], 0)


@pytest.mark.parametrize("code", ["HERE + '/../data/a.h5'", "f'{ROOT}/data/a.h5'"])
def test_path_that_is_added_to_a_folder_is_found(project, code):
    write({"m.py": f"read({code})", "../data/a.h5": ""})
    assert find_mentions([project / "m.py"], project).paths == {"../data/a.h5"}


def test_database_that_each_run_creates_and_opens_again_is_no_input():
    model(
        "sqlite3.connect('log.db').executescript('create table t as select 1 as v')",
        "sqlite3.connect('log.db').executescript('update t set v = v + 1')",
        "return sqlite3.connect('log.db').execute('select v from t').fetchone()[0]",
    )
    assert results(FUNCTION, THREE) == ([2, 2, 2], 0)


def test_change_in_an_open_sqlite_database_is_noticed():
    model("return sqlite3.connect('../a.db').execute('select v from t').fetchone()[0]")
    with closing(sqlite3.connect("../a.db")) as database:
        database.executescript("pragma journal_mode=wal; create table t as select 1 as v")
        assert results(FUNCTION) == ([1], 0)
        database.executescript("update t set v = 9")
        assert results(FUNCTION) == ([9], 0)


@pytest.mark.parametrize("program", [SCRIPT, POOL, "echo 1 >> all.csv; echo result: {seed}"])
def test_appended_rows_stay_without_a_warning(program):
    model("open('all.csv', 'a').write('1\\n')", "return 1")
    write({"all.csv": "0\n"})
    assert "Several runs" not in str(command(program, TWO))
    assert results(program, THREE)[1] == 2
    assert Path("all.csv").read_text() == "0\n1\n1\n1\n"


def test_file_that_is_removed_and_appended_to_arrives_whole():
    model("os.remove('out')", "open('out', 'a').write('12345')", "return 1")
    write({"out": "00"})
    results(FUNCTION)
    assert Path("out").read_text() == "12345"


def test_log_that_the_import_sets_up_is_written():
    model("logging.warning('ran')", "return 1", top="logging.basicConfig(filename='a.log')")
    results(FUNCTION, TWO)
    assert Path("a.log").read_text() == "WARNING:root:ran\n" * 2


@pytest.mark.parametrize("program", [SCRIPT, "echo result: {seed} > out"])
def test_running_the_model_by_hand_makes_no_new_version(program):
    model("open('out', 'w').write('result: 1')")
    for reused in (0, 1):
        write({"out": f"by hand {reused}"})
        assert results(program, "collect.file=out")[1] == reused


@pytest.mark.parametrize(
    ("code", "reused"),
    [
        ("echo 2 > n", 1),
        ("echo 2 >> n", 1),
        ("f=n; echo 2 >> $f", 0),
        ("a=$(cat n); echo 2$a > n", 0),
    ],
)
def test_file_of_another_language_is_an_output_only_if_overwritten_unread(code, reused):
    if os.statvfs(private_folder()).f_flag & os.ST_NOATIME:
        pytest.skip("needs access times")
    write({"m.sh": f"{code}; echo result: 1", "n": "1\n"})
    assert [results("sh m.sh {seed}")[1] for _ in range(2)] == [0, reused]


def test_cache_that_is_tried_and_then_written_is_an_output():
    write({"m.py": "def f():\n try: open('c')\n except OSError: open('c', 'w')\n return 1"})
    assert not warnings(FUNCTION)
    assert results(FUNCTION) == ([1], 1)


def test_earlier_output_that_the_model_misses_is_named_and_then_seen():
    model("x == 2 and open('fit', 'w')", "return 9 if os.path.exists('fit') else 1")
    results(FUNCTION, "parameters.x=2")
    assert "inputs=[fit]" in run(FUNCTION).results.all_runs.error[0]
    assert results(FUNCTION, "inputs=[fit]") == ([9], 0)


def test_earlier_output_that_the_model_would_add_to_is_kept():
    model(
        "old = open('all').read() if os.path.exists('all') else ''",
        "return open('all', 'w').write(old + str(x))",
    )
    assert "replaced/" not in str(command(FUNCTION, "-m", "parameters.x=1,2"))
    earlier = Path("all").read_text()
    assert "replaced/" in command(FUNCTION, "parameters.x=3").out
    assert [path.read_text() for path in Path("workspace/replaced").glob("*/all")] == [earlier]


def test_shared_file_fails_the_runs_only_if_runs_overlap():
    meet = "touch out/$1; until [ $(ls out | wc -l) -ge 2 ]; do sleep 0.1; done; sleep 0.1"
    write({"m.sh": f"{meet}; echo result: 1 | dd of=out/r conv=notrunc"})
    Path("out").mkdir()
    shared = ("sh m.sh {seed}", TWO, "ignore=[out/]", "collect.file=out/r", "limits.max_seconds=60")
    errors = run(*shared, "executor=processes", "executor.num_cpus=2").results.all_runs.error
    assert ["at the same time" in error for error in errors] == [True, True]
    assert results(*shared) == ([1, 1], 0)


def test_other_run_that_ends_during_the_check_is_seen(tmp_path, monkeypatch):
    writer, file = str(tmp_path / "marks" / "other"), tmp_path / "r"
    mark(writer, str(file), is_unseen=True)
    (its_mark,) = (tmp_path / "marks").glob("*/other")
    began_ns = its_mark.stat().st_mtime_ns + 1
    is_open = shared_writing._is_open

    def after_its_end(*arguments):
        mark(writer, str(file), has_ended=True)
        return is_open(*arguments)

    monkeypatch.setattr(shared_writing, "_is_open", after_its_end)
    assert shared_writing._overlaps(its_mark, file, began_ns)


def test_script_keeps_its_own_modules_and_startup_code(monkeypatch, tmp_path):
    write({"m.py": "import json, sys; print('result:', json.A + sys.b)", "json.py": "A = 1"})
    write({"../site/sitecustomize.py": "import sys; sys.b = 2"})
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site"))
    assert results(SCRIPT) == ([3], 0)


def test_note_on_an_added_file_says_how_to_reuse_the_runs():
    shell = ("echo result: 1 # {seed}", "experiment.name=a")
    results(*shell)
    write({"results.csv": ""})
    assert "ignore=[...]" in command(*shell).out
    assert results(*shell, "ignore=[results.csv]") == ([1], 1)


def test_file_of_tee_counts_as_redirected_output():
    code = "from quorumlab.sim_core.versions.written import *; print(is_redirected_output(Path.cwd() / 'out'))"
    printed = subprocess.check_output(f'{sys.executable} -c "{code}" | tee out', shell=True)
    assert printed == b"True\n"
