"""What runs read and write is noticed in scripts and child processes too, and nothing is lost."""

import re
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from quorumlab.sim_core.model_process.startup._quorumlab_writers import mark
from quorumlab.sim_core.user_models.process import shared_writing
from quorumlab.sim_core.versions.mentions import find_mentions
from tests.support.commands.inline import call
from tests.support.commands.projects import command, results, run, write, written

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
def test_appended_rows_are_the_output_of_their_run(program):
    model("open('all.csv', 'a').write('1\\n')", "return 1")
    write({"all.csv": "0\n"})
    results(program, TWO)
    assert results(program, THREE)[1] == 2
    assert (Path("all.csv").read_text(), written("all.csv")) == ("0\n", ["1\n"] * 3)


def test_file_that_is_removed_and_appended_to_arrives_whole():
    model("os.remove('out')", "open('out', 'a').write('12345')", "return 1")
    write({"out": "00"})
    results(FUNCTION)
    assert written("out") == ["12345"]


def test_log_that_the_import_sets_up_is_written():
    model("logging.warning('ran')", "return 1", top="logging.basicConfig(filename='a.log')")
    results(FUNCTION, TWO)
    assert written("a.log") == ["WARNING:root:ran\n"] * 2


@pytest.mark.parametrize("program", [SCRIPT, FUNCTION])
def test_running_the_model_by_hand_makes_no_new_version(program):
    model("open('out', 'w').write('result: 1')", "open('out').read()")
    for reused in (0, 1):
        write({"out": f"by hand {reused}"})
        assert results(program, "collect.file=out")[1] == reused


@pytest.mark.parametrize("look", ["os.path.getsize('out')", "len(open('out').read())"])
def test_look_at_a_file_before_it_is_overwritten_is_a_use(look):
    model(f"size = {look}", "open('out', 'w').write('1')", "return size")
    for size in (2, 3):
        write({"out": "x" * size})
        assert results(FUNCTION) == ([size], 0)


@pytest.mark.parametrize("code", ["echo 2 > n", "f=n; echo 2 >> $f", "a=$(cat n); echo 2$a > n"])
def test_file_that_another_language_changes_keeps_its_runs_valid(code):
    write({"m.sh": f"{code}; echo result: 1", "n": "1\n"})
    assert [results("sh m.sh {seed}")[1] for _ in range(2)] == [0, 1]
    assert Path("n").read_text() == "1\n"


def test_cache_that_is_tried_and_then_written_is_an_output():
    write({"m.py": "def f():\n try: open('c')\n except OSError: open('c', 'w')\n return 1"})
    assert not warnings(FUNCTION)
    assert results(FUNCTION) == ([1], 1)


def test_output_is_seen_only_once_the_user_puts_it_into_the_project():
    model("x == 2 and open('fit', 'w')", "return 9 if os.path.exists('fit') else 1")
    results(FUNCTION, "parameters.x=2")
    assert results(FUNCTION) == ([1], 0)
    write({"fit": ""})
    assert results(FUNCTION) == ([9], 0)


def test_each_run_has_a_folder_for_its_files_which_the_command_names():
    model("os.makedirs('out'); open('out/x.txt', 'w').write(str(x))", "return 1")
    before = sorted(Path().iterdir())
    done = command(FUNCTION, "-m", "parameters.x=1,2", TWO, "experiment.name=e")
    folder = Path("workspace/experiments/e/files")
    assert re.search(rf"(?m)^files +{folder}$", done.out)
    found = {str(path.relative_to(folder)): path.read_text() for path in folder.rglob("*.txt")}
    assert found == {f"x-{x}/{n}/out/x.txt": str(x) for x in (1, 2) for n in (0, 1)}
    assert sorted(Path().iterdir()) == sorted([*before, Path("workspace")])


def test_deleted_files_come_back_and_a_deleted_experiment_leaves_only_the_users():
    model("open('x.txt', 'w').write('run')", "return 1")
    results(FUNCTION, "experiment.name=e")
    folder = Path("workspace/experiments/e")
    shutil.rmtree(folder / "files")
    assert results(FUNCTION, "experiment.name=e")[1] == 1
    assert written("x.txt") == ["run"]
    write({f"{folder}/files/notes.txt": "mine"})
    assert call("clean", "e", "--yes").code == 0
    assert [path.name for path in folder.rglob("*.*") if path.is_file()] == ["notes.txt"]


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
    code = "from quorumlab.sim_core.versions.file_log import *; print(is_redirected_output(Path.cwd() / 'out'))"
    printed = subprocess.check_output(f'{sys.executable} -c "{code}" | tee out', shell=True)
    assert printed == b"True\n"
