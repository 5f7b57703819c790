"""`quorumlab benchmark` times a user's model, and compares it with an earlier version."""

import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest
from mlflow import MlflowClient

from quorumlab.flows.config.parse.command import choose_model
from tests.support.commands.inline import call, run_inline
from tests.support.own_models.planted_speed import benchmark, commit, git, walk
from tests.support.surface.services import lost_in_mlflow

WALK = ("--model", "walk.py:Walk", "simulation.steps=12")
SLOW_START = """
import time
time.sleep(0.3)
READY = []
def simulate(seed, n=1):
    if not READY:
        READY.append(time.sleep(0.6))
    time.sleep(0.03 * n**2)
    return {"x": seed % 7}
"""


@pytest.mark.nightly
def test_import_and_warm_up_are_apart_from_the_run_and_from_its_exponent():
    Path("start.py").write_text(SLOW_START)
    done, report = benchmark("--model", "start.py:simulate", "parameters.n=1,3", "--repeat", "3")
    assert done.code == 0, done.err
    small, large = report["results"]
    assert (small["name"], large["name"]) == ("start.py:simulate", "start.py:simulate n=3")
    # Waiting for a processor is taken off, also during a sleep, so a time can be a little shorter.
    assert 0.02 <= small["median"] < 0.22 <= large["median"] < 0.5 < large["warm_up_seconds"]
    assert 0.25 <= small["import_seconds"] < 0.6
    assert report["growth"]["exponent"] == pytest.approx(2, abs=0.25)
    assert "every run is such a first run" in done.out


@pytest.mark.nightly
def test_second_run_that_finds_the_work_done_is_no_warm_run():
    source = "import time\nleft = [1]\ndef simulate(seed):\n    n = len(left)\n    time.sleep(0.1 * n)\n    left.clear()\n    return n\n"
    Path("once.py").write_text(source)
    done, report = benchmark("--model", "once.py:simulate", "--repeat", "2")
    (row,) = report["results"]
    assert (row["min"] >= 0.07, row["warm_up_seconds"]) == (True, None)
    assert "failed or gave other results" in done.out


def test_revision_is_run_without_touching_the_work_tree():
    old = walk(0.15).replace("import random", "import gone.old, random")
    commit({"walk.py": old, "gone/old.py": "open('data.txt')", ".gitignore": "data.txt\nworkspace"})
    Path("data.txt").write_text("no commit has it")
    git("rm", "--quiet", "-r", "gone")
    Path("walk.py").write_text(walk(0.03))
    status, index = git("status", "--porcelain"), Path(".git/index").read_bytes()
    done, report = benchmark(*WALK, "--against", "HEAD", "--repeat", "4")
    assert done.code == 0, done.err
    assert "gone/old.py removed, walk.py changed" in done.out
    assert "times as fast" in done.out
    assert "with identical results" in done.out
    against = report["results"][0]["against"]
    assert (against["verdict"], against["seeds_compared"]) == ("faster", 4)
    assert against["time_ratio"] == pytest.approx(1 / 5, rel=0.3)
    assert Path(".git/index").read_bytes() == index
    assert (git("status", "--porcelain"), git("stash", "list")) == (status, "")
    assert Path("walk.py").read_text() == walk(0.03)


def test_slowdown_since_an_experiment_fails_and_the_first_difference_is_named():
    Path("walk.py").write_text(walk(0.02))
    run_inline(
        Path("workspace"),
        *choose_model("walk.py:Walk"),
        "experiment.name=before",
        "experiment.replicates=5",
        "simulation.steps=100",
    )
    Path("quick.py").write_text(walk(0.08, change="+ (self.t >= 7)"))
    quick = "--model", "quick.py:Walk", "simulation.steps=100"
    done = call("benchmark", *quick, "--against", "before", columns=400)
    assert done.code == 1, done.err
    assert "slower: it takes" in done.out
    assert "with other results" in done.out
    assert "model walk.py:Walk -> quick.py:Walk" in done.out
    assert "x in step 7 is" in done.out
    with closing(sqlite3.connect("workspace/mlflow.db")) as tracking:
        ratios = tracking.execute("SELECT value FROM metrics WHERE key LIKE '%time_ratio%'")
        assert ratios.fetchall() == [(pytest.approx(4, rel=0.3),)]
    client = MlflowClient(f"sqlite:///{Path('workspace/mlflow.db').absolute()}")
    assert lost_in_mlflow(client, "benchmark") == []
    (report,) = Path("workspace/benchmarks").iterdir()
    assert len(list(Path("workspace").rglob(report.name))) == 2, "one is MLflow's artifact"
    refused = call("benchmark", "--compare", str(report), str(report))
    assert (refused.code, "--against" in refused.err) == (2, True)


@pytest.mark.nightly
def test_each_version_has_its_own_defaults_unless_the_command_sets_them():
    commit({"walk.py": walk(size=1)})
    Path("walk.py").write_text(walk(size=2))
    done, _ = benchmark(*WALK, "--against", "HEAD", "--repeat", "2")
    assert "walk.py changed, size 1 -> 2" in done.out
    assert "x in step 1 is" in done.out
    done, _ = benchmark(*WALK, "parameters.size=2", "--against", "HEAD", "--repeat", "2")
    assert "with identical results" in done.out


@pytest.mark.nightly
def test_metric_that_differs_from_itself_is_not_blamed_on_the_version():
    commit({"walk.py": walk().replace('"t": self.t', '"t": time.time()')})
    done, report = benchmark(*WALK, "--against", "HEAD", "--repeat", "2")
    assert "between two runs of one version with one seed: t" in done.out
    assert "results differ" not in done.out
    assert not report["results"][0]["against"]["identical"]


@pytest.mark.parametrize(
    ("old", "new", "more", "code", "message"),
    [
        (
            walk(),
            walk(),
            ["--against", "v9"],
            2,
            "'v9' is not an experiment in workspace, and not a git",
        ),
        (walk(), walk(), ["--against", "HEAD", "--repeat", "1"], 2, "too few to decide"),
        (walk(), walk(), ["--baseline", "old.json"], 2, "Use --against"),
        (None, walk(), ["--against", "HEAD"], 2, "walk.py does not exist in this git revision"),
        ("import nowhere", walk(), ["--against", "HEAD"], 2, "in HEAD ("),
        (walk(change="/ 0"), walk(), ["--against", "HEAD"], 1, "steps=12 fails in HEAD ("),
        (walk(), walk(change="/ 0"), ["--against", "HEAD"], 1, "steps=12 fails: ZeroDivision"),
    ],
    ids=lambda value: value[:30] if isinstance(value, str) and "\n" not in value else "",
)
def test_what_cannot_be_compared_gets_a_clear_message(old, new, more, code, message):
    commit({"other.txt": ""} if old is None else {"walk.py": old})
    Path("walk.py").write_text(new)
    done, report = benchmark(*WALK, *more)
    assert (done.code, report) == (code, None)
    assert message in done.err


@pytest.mark.nightly
def test_version_that_would_run_todays_files_is_refused_and_the_advice_helps(tmp_path):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "env"], check=True)
    (packages,) = tmp_path.glob("env/lib/*/site-packages")
    (packages / "editable.pth").write_text(str(Path("src").absolute()))
    files = {"run.py": "import own\nprint('x:', own.X)", "src/own.py": "X = 1", "README.md": ""}
    commit(files | {"sim.sh": "echo x: 1"})
    for name, text in {"src/own.py": "X = 2", "README.md": "more", "sim.sh": "echo x: 2"}.items():
        Path(name).write_text(text)
    against = ("--against", "HEAD", "--repeat", "2")
    command = ("--model", f"{tmp_path}/env/bin/python run.py {{seed}}")
    script = ("--model", f"sh '{Path('sim.sh').absolute()}' {{seed}}")
    for model, file in ((command, "src/own.py"), (script, "sim.sh")):
        done, _ = benchmark(*model, *against)
        assert (done.code, f"uses today's {file}" in done.err) == (2, True), done
    done, _ = benchmark(*command, *against, "hydra.job.env_set.PYTHONPATH=src")
    assert "x is 2, and was 1" in done.out
    assert "): sim.sh changed, src/own.py changed." in done.out


CACHED = """
import functools, time
@functools.cache
def table(n):
    time.sleep({pause} * n**2)
def simulate(seed, n=1):
    table(n)
    return {{"x": seed, "winner": "red"}}
"""


@pytest.mark.nightly
def test_work_that_a_cache_keeps_counts_for_the_exponent_and_for_the_verdict():
    commit({"cached.py": CACHED.format(pause=0.02)})
    _, report = benchmark("--model", "cached.py:simulate", "parameters.n=1,4", "--repeat", "3")
    assert report["growth"]["exponent"] == pytest.approx(2, abs=0.25)
    Path("cached.py").write_text(CACHED.format(pause=0.004))
    done, report = benchmark("--model", "cached.py:simulate", "--against", "HEAD", "--repeat", "3")
    assert report["results"][0]["against"]["time_ratio"] < 0.5
    assert "neither a metric nor a table: winner" in done.out
    assert "with identical results" not in done.out
