"""A model with each kind of output, and what the project and the experiment must then hold."""

from pathlib import Path

from tests.support.own_models.without_ledger import SEEDS

MODEL = """
import os

def f(seed=0, size=9):
    os.makedirs("out", exist_ok=True)
    count = int(open("count.txt").read())
    open("count.txt", "w").write(str(count + 1))
    open("summary.txt", "w").write("new")
    open(f"out/{seed}.bin", "w").write("x" * size)
    is_new = not os.path.exists("table.csv")
    open("table.csv", "a").write("seed\\n" * is_new + f"{seed}\\n")
    open("history.log", "a").write("row\\n" * size)
    return count
"""
FILES = "workspace/experiments/e/files"
BEFORE = {"m.py": MODEL, "count.txt": "7", "summary.txt": "old", "history.log": "start\n"}


def _texts(folder, without="workspace"):
    files = (p for p in folder.rglob("*") if p.is_file() and not p.is_relative_to(folder / without))
    return {str(path.relative_to(folder)): path.read_text() for path in files}


def _of_runs(size):
    return {
        f"base/{replicate}/{name}": text
        for replicate, seed in enumerate(SEEDS)
        for name, text in {
            "count.txt": "8",
            "summary.txt": "new",
            f"out/{seed}.bin": "x" * size,
            "table.csv": f"seed\n{seed}\n",
            "history.log": "row\n" * size,
        }.items()
    }


def expect_whole(folder=Path(), size=9):
    """The project is as it was, and the outputs of the two runs are complete or absent."""
    assert _texts(folder) == BEFORE
    assert _texts(folder / FILES) in ({}, _of_runs(size))


def expect_outputs(folder=Path(), size=9):
    """The project is as it was, and the experiment `e` has the outputs of both runs."""
    assert _texts(folder) == BEFORE
    assert _texts(folder / FILES) == _of_runs(size)
