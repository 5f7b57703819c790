"""`run --watch` as a real process. The model adds up one digit from each of its files."""

import json
import signal
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import psutil
import pytest

from tests.support.commands.program import Program, call_prefect
from tests.support.commands.projects import write
from tests.support.hosts.network import wait_until

MODEL = """
import time
from pathlib import Path
import helper

def simulate(a=0):
    time.sleep(helper.PAUSE)
    with open("runs.csv", "a") as log:
        log.write("ran\\n")
    inside, outside = (int(Path(name).read_text()) for name in ("data.txt", "../far.txt"))
    return {"sum": 10000 * a + 1000 * helper.B + 100 * inside + 10 * outside + 1}
"""
FILES = {
    "model.py": MODEL,
    "helper.py": "B, PAUSE = 1, 0",
    "data.txt": "1",
    "../far.txt": "1",
    "unused.csv": "1",
    "conf/study/s.yaml": "parameters: {a: 1}",
}
RUN = (
    "run",
    "--model",
    "model.py:simulate",
    "+study=s",
    "experiment.replicates=1",
    "check_seed=false",
    "output.plots=false",
    "executor.num_cpus=1",
)
ALONE = ("orchestrator=none", "tracking=off", "output.tables=false")
WAITING = "waiting for a save"


@pytest.fixture
def project(tmp_path, monkeypatch):
    (folder := tmp_path / "project").mkdir()
    monkeypatch.chdir(folder)
    write(FILES)
    program = Program(folder, {"COLUMNS": "300"})
    yield program
    program.stop_all()


def until(process, text=WAITING):
    said = ""
    while text not in said:
        line = process.stdout.readline()
        assert line, said + process.stderr.read()
        said += line
    return said


def save(name, old, new):
    """Save as Vim does, by renaming."""
    Path(f"{name}~").write_text(Path(name).read_text().replace(old, new))
    Path(f"{name}~").replace(name)


def sums(project):
    """Return the result of each experiment, the oldest first."""
    rows = project.query(
        "SELECT s.metrics FROM experiment JOIN experimentrun AS r ON r.experiment = name "
        "LEFT JOIN summary AS s ON s.run = r.run ORDER BY created_at"
    )
    return [text and json.loads(text)["sum"] for (text,) in rows]


def end(process):
    family = psutil.Process(process.pid).children(recursive=True)
    process.send_signal(signal.SIGINT)
    said = "".join(process.communicate())
    assert [p for p in psutil.wait_procs(family, 10)[1] if p.status() != psutil.STATUS_ZOMBIE] == []
    return said


def test_each_kind_of_save_gives_a_new_answer(project):
    until(process := project.start(*RUN, *ALONE, "experiment.name=e", "--watch"))
    save("unused.csv", "1", "2")
    for name, old, new, expected in [
        ("conf/study/s.yaml", "1", "2", 21111),
        ("helper.py", "1", "3", 23111),
        ("data.txt", "1", "4", 23411),
        ("../far.txt", "1", "5", 23451),
        ("model.py", "+ 1}", "+ }", 23451),
        ("model.py", "+ }", "+ 6}", 23456),
    ]:
        save(name, old, new)
        said = until(process)
        assert (said.count("saved: "), sums(project)[-1]) == (1, expected), said
        assert "unused.csv" not in said.partition("──")[0]
    assert "23,451" in said
    save("model.py", "import time", "import time  # a comment")
    assert "nothing has changed" in until(process)
    save("helper.py", "3, 0", "7, 600")
    until(process, "simulating")
    save("helper.py", "7, 600", "8, 0")
    until(process)
    assert "10 * outside + }" in end(process), "the line of the syntax error"
    assert sums(project) == [11111, 21111, 23111, 23411, 23451, 23456, None, 28456]


@pytest.mark.nightly
def test_every_round_stays_in_the_ledger_and_in_mlflow_and_prefect(project, prefect_api):
    project.environment["PREFECT_API_URL"] = prefect_api
    quick = ("validation=off", "executor=inline", "output.tables=false")
    until(process := project.start(*RUN, *quick, "--watch"))
    for digit in (1, 2, 3):
        save("data.txt", str(digit), str(digit + 1))
        until(process)
    end(process)
    assert sums(project) == [11111, 11211, 11311, 11411]
    experiments = {*project.query("SELECT name FROM experiment")}
    with closing(sqlite3.connect("workspace/mlflow.db")) as mlflow:
        names = mlflow.execute("SELECT value FROM tags WHERE key = 'quorumlab.experiment'")
        assert {*names} == experiments
    flows = call_prefect(
        f"{prefect_api}/flow_runs/filter", json={"flow_runs": {"name": {"like_": "s-"}}}
    )
    assert {(each["name"],) for each in flows.json()} >= experiments


LIBRARY = """
import os, time
BORN, MODE, RELEASE = time.time(), int(os.environ.get("MODE", 1)), 1
with open(os.path.dirname(__file__) + "/../imports.txt", "a") as log:
    log.write("x")
"""
WITH_LIBRARY = """import heavy
SAVED = 0
def simulate(a=0):
    return {"sum": 1000 * (heavy.BORN < SAVED) + 100 * heavy.MODE + 10 * heavy.RELEASE + 1}
"""


@pytest.mark.nightly
def test_libraries_are_imported_before_the_save_unless_that_changes_a_result(project):
    library = project.folder.parent / "site-packages/heavy/__init__.py"
    write({library: LIBRARY, "model.py": WITH_LIBRARY})
    project.environment["PYTHONPATH"] = str(library.parents[1])
    log, n_imports = library.parent.with_name("imports.txt"), 2
    until(process := project.start(*RUN, *ALONE, "executor=processes", "--watch"))
    for change, first_line, expected, n_new_imports in [
        ({}, "", 1111, 0),
        ({library: LIBRARY.replace(", 1\n", ", 2 \n")}, "", 121, 2),
        ({}, "import os; os.environ['MODE'] = '3'\n", 321, 2),
    ]:
        n_imports += 2  # for the driver and the worker
        wait_until(lambda n=n_imports: len(log.read_text()) == n)
        write(change)
        text = WITH_LIBRARY.replace("SAVED = 0", f"SAVED = {time.time()}")
        write({"model.py": first_line + text})
        until(process)
        n_imports += n_new_imports
        assert sums(project)[-1] == expected
    end(process)


@pytest.mark.nightly
def test_edited_title_function_and_style_are_drawn_without_a_run(project):
    function = """
        import style

        def level(results):
            figure = results.figure(x="a", y="sum")
            figure.axes[0].set_xlabel("first " + style.WORD)
            return figure
    """
    study = """
        points: {grid: ["parameters.a=1,2"]}
        titles: {sum: Total}
        figures: {level: "figures.py:level"}
    """
    write({"figures.py": function, "style.py": "WORD = 'old'", "conf/study/s.yaml": study})
    process = project.start(*RUN, *ALONE, "output.plots=true", "experiment.name=w", "--watch")
    until(process)
    picture = Path("workspace/experiments/w/plots/level.svg")
    for file, old, new, shown in [
        ("conf/study/s.yaml", "Total", "In all", ">In all<"),
        ("figures.py", "first", "second", ">second old<"),
        ("style.py", "old", "new", ">second new<"),
    ]:
        save(file, old, new)
        assert "2 of 2 runs finished (2 reused)" in until(process)
        assert shown in picture.read_text()
