"""Models that are harmless by hand are harmless in quorumlab."""

import gzip
import os
import shlex
import sqlite3
import subprocess
import sys
import zipfile
from contextlib import closing
from pathlib import Path

import pytest

from quorumlab import load
from tests.support.commands.inline import call
from tests.support.commands.program import COMMAND
from tests.support.commands.projects import SETTINGS, command, outputs, results, run, write, written
from tests.support.own_models.without_ledger import SEEDS

TWO = "experiment.replicates=2"


def contents(folder):
    files = (path for path in Path(folder).rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def test_data_behind_a_link_that_the_model_points_elsewhere_stays():
    write({"../sets/a/in.txt": "1", "../sets/a/raw/day1.csv": "a", "../sets/b/in.txt": "2"})
    write({"../sets/b/notes.txt": "precious", "../sets/b/raw/day1.csv": "precious"})
    write({"job.sh": 'rm -rf data; ln -s "../sets/$1" data; echo "result: $(cat data/in.txt)"'})
    Path("data").symlink_to("../sets/a")
    before = contents("../sets")
    assert results("sh job.sh {set} {seed}", "parameters.set=b", TWO) == ([2, 2], 0)
    assert contents("../sets") == before
    assert Path("data").readlink() == Path("../sets/a")


def meanwhile(monkeypatch, code):
    """Let a model's `os.system(os.environ["MEANWHILE"])` run some Python in the user's own folder."""
    script = f"import os; os.chdir({str(Path.cwd())!r}); {code}"
    monkeypatch.setenv("MEANWHILE", shlex.join([sys.executable, "-c", script]))


def function(*lines):
    code = "".join(f"    {line}\n" for line in lines)
    write({"m.py": f"import os, pathlib, sqlite3\ndef f(seed=0, x=1):\n{code}"})
    return "m.py:f"


def query(path, statement):
    with closing(sqlite3.connect(path)) as database, database:
        return database.execute(statement).fetchall()


@pytest.mark.parametrize("statement", ["select * from t", "insert into t values (2)"])
def test_database_that_another_program_adds_to_keeps_its_rows(monkeypatch, statement):
    query("inputs.db", "pragma journal_mode=wal")
    query("inputs.db", "create table t as select 1 as x")
    rows = "c.executemany('insert into t values (?)', [[n] for n in range(100)]); c.commit()"
    meanwhile(monkeypatch, f"import sqlite3; c = sqlite3.connect('inputs.db'); {rows}; os._exit(0)")
    model = function(
        "f.db = sqlite3.connect('inputs.db', isolation_level=None)",
        f"f.db.execute({statement!r}).fetchall()",
        "return os.system(os.environ['MEANWHILE'])",
    )
    command(model)
    assert query("inputs.db", "select count(*) from t") == [(101,)]


def test_database_that_this_process_has_open_keeps_its_locks():
    """Without them, the next program to close the database removes its log."""
    count = "import sqlite3; c = sqlite3.connect('a.db'); print(c.execute('select count(*) from t').fetchone()[0]); c.close()"
    with closing(sqlite3.connect("a.db", isolation_level=None)) as database:
        database.executescript("pragma journal_mode=wal; create table t as select 1 as x")
        results(function("return 1"))
        for n_rows in (1, 2):
            assert int(subprocess.check_output([sys.executable, "-c", count])) == n_rows
            database.execute("insert into t values (2)")


def test_database_with_changes_in_its_journal_stays_in_the_workspace_with_it():
    insert = "c = sqlite3.connect('a.db'); c.executescript('pragma journal_mode=wal; create table t as select 7')"
    write({"m.py": f"import os, sqlite3; {insert}; print('result: 1', flush=True); os._exit(0)"})
    assert command("python m.py {seed}").code == 0
    assert not list(Path().glob("a.db*"))
    assert query(outputs("a.db")[0], "select * from t") == [(7,)]


@pytest.mark.parametrize("exists", [True, False])
@pytest.mark.parametrize("action", ["touch()", "write_text('output')"])
def test_edit_during_a_run_stays(monkeypatch, action, exists):
    write({"kernel.c": "old source"} if exists else {})
    meanwhile(monkeypatch, "open('kernel.c', 'w').write('an hour of work')")
    model = function(
        f"pathlib.Path('kernel.c').{action}", "return os.system(os.environ['MEANWHILE'])"
    )
    command(model)
    assert Path("kernel.c").read_text() == "an hour of work"


def test_modes_and_write_protection_hold():
    write({"raw.csv": "irreplaceable", "private.txt": "old"})
    Path("raw.csv").chmod(0o444)
    Path("private.txt").chmod(0o600)
    model = function(
        "pathlib.Path('private.txt').write_text('new')",
        "x == 2 and pathlib.Path('raw.csv').write_text('output')",
        "pathlib.Path('tmp').write_text('output'); os.replace('tmp', 'raw.csv')",
        "return 1",
    )
    assert command(model).code == 0
    (private,) = outputs("private.txt")
    assert (private.read_text(), private.stat().st_mode) == ("new", 0o100600)
    assert Path("private.txt").read_text() == "old"
    not_root = ["setpriv", "--bounding-set=-dac_override"] * (os.geteuid() == 0)
    arguments = [*not_root, COMMAND, "run", "--model", model, "parameters.x=2", *SETTINGS]
    failed = subprocess.run(arguments, capture_output=True, text=True)
    assert "PermissionError" in failed.stderr
    assert Path("raw.csv").read_text() == "irreplaceable"


def test_large_file_is_a_file_also_beside_the_project():
    for folder in ("data", "../data"):
        write({f"{folder}/small": "1", f"{folder}/large": "0" * 11_000_000})
        write({"m.sh": f'echo "result: $(find {folder} -type f | wc -l)"'})
        assert results("sh m.sh {seed}") == ([2], 0)


@pytest.mark.nightly
def test_large_project_is_listed_whole_and_the_dry_run_leaves_it_alone():
    write({f"data/{name}/{n}.csv": "1" for name in "ab" for n in range(1_100)})
    write({"results/1.txt": "last week", "data/scale.txt": "1"})
    model = function(
        "pathlib.Path(f'results/{x}.txt').write_text('trial')",
        "return int(open('data/scale.txt').read()) * len(list(pathlib.Path('data').rglob('*.csv')))",
    )
    assert command(model, "--dry-run").code == 0
    assert contents("results") == {"1.txt": b"last week"}
    assert results(model) == ([2_200], 0)


def test_commands_name_the_folders_that_runs_share_before_they_start(monkeypatch):
    monkeypatch.setattr("quorumlab.sim_core.versions.layout.MAX_ENTRIES", 9)
    write(
        {f"big/{n}.md": "" for n in range(20)} | {"scratch/a": "", "../far/a": "", "../b.txt": ""}
    )
    Path("near").symlink_to("../far")
    model = (
        function("return len(open('../b.txt').read())"),
        "ignore=[scratch/]",
        "check_seed=true",
    )
    shared = "big, scratch, near, ../b.txt"
    assert shared in command(*model, "--dry-run").out.partition("\n")[0]
    before_runs = command(*model).out.partition("simulating")[0]
    assert shared in before_runs
    assert "only a link to big." in before_runs


@pytest.mark.parametrize("log", ["own.log", "../shared.log"])
def test_check_of_the_seed_appends_to_no_file_a_second_time(log):
    write({"../shared.log": ""})
    model = function(f"open({log!r}, 'a').write('1')", "return 1")
    assert command(model, "check_seed=true").code == 0
    assert (written(log) if log == "own.log" else [Path(log).read_text()]) == ["1"]


LEFT_OPEN = """
import ctypes, gzip, threading, time, zipfile
libc = ctypes.CDLL(None)
libc.fopen.restype = ctypes.c_void_p
KEPT = []

class Sim:
    def __init__(self):
        self.me = self
        self.gz, self.zip = gzip.open("trace.gz", "wt"), zipfile.ZipFile("all.zip", "w")
        KEPT.append(gzip.open("kept.gz", "wt"))
        self.c = ctypes.c_void_p(libc.fopen(b"c.txt", b"w"))
        threading.Timer(0.2, lambda: open("late.txt", "w").write("late")).start()
    def step(self):
        self.gz.write("x"); KEPT[0].write("x"); libc.fputs(b"x", self.c)
        self.zip.writestr(str(len(self.zip.namelist())), "x")
    def metrics(self):
        return {"result": 1}
"""


@pytest.mark.parametrize("isolation", ["fork", "process", "none"])
def test_files_that_the_model_leaves_open_are_complete(isolation):
    write({"m.py": LEFT_OPEN})
    results("m.py:Sim", "simulation.steps=5", f"isolation={isolation}")
    assert gzip.decompress(outputs("trace.gz")[0].read_bytes()) == b"xxxxx"
    with zipfile.ZipFile(outputs("all.zip")[0]) as archive:
        assert len(archive.namelist()) == 5
    if isolation != "none":  # whose program does not end
        assert gzip.decompress(outputs("kept.gz")[0].read_bytes()) == b"xxxxx"
        assert written("c.txt") + written("late.txt") == ["xxxxx", "late"]


def test_large_outputs_are_all_kept_and_take_their_room_once():
    model = function("return open('field.bin', 'wb').write(b'%4d' % (seed % 999) * 5 * 2**20)")
    results(model, TWO)
    for seed, path in zip(SEEDS, outputs("field.bin"), strict=True):
        assert path.read_bytes() == b"%4d" % (seed % 999) * 5 * 2**20
    assert len({path.stat().st_ino for path in Path("workspace").rglob("field.bin")}) == 2


def test_file_names_that_are_no_text_are_copied_and_kept():
    Path(".cache").mkdir()
    Path(os.fsdecode(b".cache/caf\xe9")).write_text("7")
    model = function(
        "open(b'r\\xe9sum\\xe9', 'w').write('1')", "return os.path.getsize(b'.cache/caf\\xe9') * 7"
    )
    assert results(model) == ([7], 0)
    assert written(os.fsdecode(b"r\xe9sum\xe9")) == ["1"]


@pytest.mark.parametrize(
    "target", ["{project}/results", "{project}/../alias/results", "../alias/results"]
)
def test_link_that_leads_back_into_the_project_leads_into_the_copy(project, target):
    write({"results/r.txt": "precious"})
    Path("../alias").symlink_to(project)
    Path("out").symlink_to(target.format(project=project))
    model = function("return open('out/r.txt', 'w').write('new')")
    assert command(model, "--dry-run").code == 0
    assert Path("results/r.txt").read_text() == "precious"
    results(model)
    assert Path("results/r.txt").read_text() == "precious"
    assert written("results/r.txt") == ["new"]


def test_exit_handler_of_the_import_runs():
    handler = "import atexit\natexit.register(lambda: open('last.txt', 'w').write('end'))"
    write({"m.py": f"{handler}\ndef f(): return 1"})
    run("m.py:f")
    assert written("last.txt") == ["end"]


def test_run_fails_if_its_thread_would_be_cut_off():
    write({"m.py": "import threading\ndef f():\n threading.Timer(600, print).start()\n return 1"})
    done = call("run", "--model", "m.py:f", "experiment.replicates=1", *SETTINGS)
    assert (done.code, "make it a daemon" in " ".join((done.out + done.err).split())) == (1, True)


def test_private_file_that_a_run_only_touches_stays_out_of_the_workspace():
    write({".env": "secret"})
    results(function("pathlib.Path('.env').touch()", "return 1"))
    assert b"secret" not in contents("workspace").values()


def test_link_to_itself_is_copied_as_it_is():
    Path("loop").symlink_to("loop")
    assert results(function("return len(os.readlink('loop'))"), "check_seed=true") == ([4], 0)


def test_later_runs_and_replays_of_an_experiment_find_what_its_first_runs_found():
    write({"old.txt": "old"})
    model = function(
        "os.mkdir('out'); os.remove('old.txt')", "return open('old.txt', 'w').write('new')"
    )
    for n in (1, 1, 2):
        done = command(model, "experiment.name=e", f"experiment.replicates={n}")
        assert done.code == 0, done
    for run_id in load("e").runs["run_id"]:
        assert call("replay", run_id).code == 0


def test_folder_that_the_user_adds_after_a_failure_is_found():
    model = (function("return open('o' + 'ut/a', 'w').write('1')"), "experiment.name=e")
    assert command(*model).code == 1
    Path("out").mkdir()
    assert command(*model).code == 0


def test_links_that_runs_make_are_no_inputs():
    write({"data.txt": "1", "out/.keep": ""})
    model = function("os.symlink('../data.txt', f'out/{seed}.link')", "return 1")
    assert [results(model, f"experiment.replicates={n}")[1] for n in (1, 2, 3)] == [0, 1, 2]
    assert not list(Path("out").glob("*.link"))


def test_files_behind_links_that_runs_make_are_no_inputs():
    write({"../sets/a.txt": "1", "out/.keep": ""})
    model = """import os
class Model:
    def __init__(self, seed=0):
        os.symlink("../../sets", f"out/{seed}.set")
    def step(self):
        pass
    def metrics(self):
        return {"y": 1}
"""
    write({"m.py": model})
    settings = ("m.py:Model", "experiment.name=e", "simulation.steps=4", "checkpoint.every=2")
    for n in (1, 3):
        done = command(*settings, f"experiment.replicates={n}")
        assert done.code == 0, done
        assert "changed while the experiment ran" not in done.out
    assert [call("replay", run_id).code for run_id in load("e").runs["run_id"]] == [0, 0, 0]
