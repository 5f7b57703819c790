"""An archive holds what its runs need. Of other files, it holds neither content nor name."""

import io
import shutil
import subprocess
import zipfile
from contextlib import chdir
from pathlib import Path

import pandas as pd
import pytest

from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, write

PRIVATE = {
    name: f"hush = {number}"
    for number, name in enumerate(
        ("hush.csv", "hush notes.md", "hush_code.py", "hushed/a.txt", "data/hush.txt", ".hush")
    )
}
"""No name or content of another file has `hush` in it."""
QUICK = ("check_seed=false", "experiment.replicates=1")
MODEL = ("--model", "m.py:f", *QUICK)


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    (tmp_path / "author").mkdir()
    monkeypatch.chdir(tmp_path / "author")
    write(PRIVATE)


def said(*arguments, code=0):
    done = call(*arguments, columns=1000)
    assert done.code == code, done.out + done.err
    return done.out + done.err


def archived(*arguments):
    """Return the packed files of the project, and what the command said."""
    Path("../a.zip").unlink(missing_ok=True)
    text = said("archive", *arguments, "../a.zip")
    print(text)
    with zipfile.ZipFile("../a.zip") as file:
        entries = {name: file.read(name) for name in file.namelist()}
    for name, content in entries.items():
        is_table = name.endswith(".parquet")
        plain = pd.read_parquet(io.BytesIO(content)).to_csv().encode() if is_table else content
        assert b"hush" not in name.encode() + plain, name
    inside = (name.removeprefix("project/") for name in entries if name.startswith("project/"))
    packed = sorted(name for name in inside if not name.startswith("workspace/"))
    assert f"from your project: {', '.join(packed)}\n" in text
    return packed, text


def expect_to_work_elsewhere(name, n_runs):
    with chdir(".."):
        Path("author").rename("gone")
        assert "identical: all" in said("reproduce", "a.zip", "copy", "--yes")
        with chdir("copy"):
            said("verify", name)
            text = said("resume", name, "experiment.replicates=2", "executor=inline")
            assert f"({n_runs} reused)" in text
            assert "Yours is now" not in text
        Path("gone").rename("author")


def test_observed_runs_get_what_they_used(monkeypatch):
    monkeypatch.setattr("quorumlab.tasks.executors.open_executor.usable_processors", lambda: 1)
    model = """
        import glob, importlib, os, pathlib
        def f(town="a", seed=0):
            import networkx  # for a late import, quorumlab itself searches all Python files
            print([str(path) for path in pathlib.Path().iterdir() if path.is_file()])
            rate = importlib.import_module("pack.inner." + "rates").RATE
            size = float(open(f"towns/{town}.txt").read()) + float(open("link.txt").read())
            open("out/result.txt", "w").write(str(size))
            return {"x": rate * size + len(glob.glob("data/*.csv")) + len(os.listdir("maps"))}
    """
    used = {"m.py": model, "pack/__init__.py": "", "pack/inner/rates.py": "RATE = 2", "LICENSE": ""}
    used |= {
        "towns/a.txt": "1",
        "towns/b.txt": "2",
        "data/1.csv": "",
        "maps/1.png": "",
        "real/c": "3",
    }
    write(used | dict.fromkeys(("pack/inner/hush.py", "towns/hush.txt", "out/hush.txt"), "hush"))
    Path("link.txt").symlink_to("real/c")
    Path("hush_link").symlink_to("hush.csv")
    ran("-m", *MODEL, "parameters.town=a,b", "ignore=[hushed,hush.csv]", name="e")
    Path("towns/a.txt").unlink()
    write({"towns/b.txt": "hush"})
    packed, text = archived("e")
    assert packed == sorted([*used, "link.txt"])
    assert "edited or deleted since: towns/a.txt, towns/b.txt" in text
    expect_to_work_elsewhere("e", 2)


@pytest.mark.nightly
def test_many_files_do_not_bring_their_neighbours():
    model = "def f(seed=0):\n return {'x': sum(int(open(f'{n}.csv').read()) for n in range(120))}"
    write(used := {"m.py": model} | {f"{n}.csv": str(n) for n in range(120)})
    ran(*MODEL, name="e")
    assert archived("e")[0] == sorted(used)


@pytest.mark.nightly
def test_runs_of_another_version_stay_valid():
    write({"m.py": "def f(a='a', seed=0):\n return {'x': int(open(a + '.txt').read())}"})
    write({"a.txt": "1", "b.txt": "hush"})
    ran(*MODEL, name="first")
    write({"b.txt": "2", "hush2.csv": ""})
    assert "(1 reused)" in ran("-m", *MODEL, "parameters.a=a,b", name="second").said
    assert archived("first", "second")[0] == ["a.txt", "b.txt", "m.py"]
    expect_to_work_elsewhere("first", 1)


@pytest.mark.nightly
def test_command_gets_what_git_tracks_or_else_everything():
    used = {
        "m.sh": "ls >&2; echo x=$(cat data/n.* in.txt | wc -c)",
        "data/n.md": "1",
        "in.txt": "{{a}}",
    }
    write(used)
    ran("--model", "sh m.sh {seed}", "templates=[in.txt]", "parameters.a=1", *QUICK, name="e")
    private = ("hush.csv", "hush_code.py", "hushed", "data/hush.txt")
    packed, text = archived("e", *(f"--exclude={name}" for name in private))
    assert (packed, "may hold unrelated files" in text) == (sorted(used), True)
    for command in ("init -q", "add data/n.md"):
        subprocess.run(["git", *command.split()], check=True)
    packed, text = archived("e")
    assert packed == sorted(used)
    assert f"(git does not track it): {', '.join(sorted(PRIVATE))}" in text
    expect_to_work_elsewhere("e", 1)


@pytest.mark.nightly
def test_failed_runs_get_the_files_that_they_were_given():
    model = """
        import os
        def f(file="", seed=0):
            assert open(file).read(), os.listdir()
            return {"x": 1}
    """
    write(used := {"m.py": model, "a.txt": "1", "b.txt": ""})
    attempt("-m", *MODEL, "parameters.file=a.txt,b.txt", "experiment.name=e")
    assert archived("e")[0] == sorted(used)


@pytest.mark.nightly
def test_excluded_data_are_named_as_missing_and_can_be_supplied():
    model = """
        import shutil
        def f(seed=0):
            return {"x": len(open(shutil.copyfile("data/own.txt", "scratch.txt")).read())}
    """
    write({"m.py": model, "data/own.txt": "hush", "data/more.txt": "1"})
    ran(*MODEL, name="e")
    for options, message in {
        "--exclude=m.py": "every run needs it",
        "--exclude=*.csv": "no such file",
        "--exclude=workspace": "in the workspace",
        "--exclude=data --include=data": "Remove one",
    }.items():
        assert message in said("archive", "e", "b.zip", *options.split(), code=2)
    packed, text = archived("e", "--exclude=data", "--include=data/more.txt")
    assert (packed, "runs need data/own.txt" in text) == (["data/more.txt", "m.py"], True)
    again = ("reproduce", "../a.zip", "../copy", "--yes")
    assert "not in the archive: data/own.txt" in said(*again, code=2)
    shutil.copy("data/own.txt", "../copy/data")
    assert "identical" in said(*again)
