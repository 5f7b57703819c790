"""A model with each kind of output, and what its user's folder must hold."""

from itertools import permutations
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
BEFORE = {"m.py": MODEL, "count.txt": "7", "summary.txt": "old", "history.log": "start\n"}


def _texts(folder):
    files = (
        p for p in folder.rglob("*") if p.is_file() and not p.is_relative_to(folder / "workspace")
    )
    return {str(path.relative_to(folder)): path.read_text() for path in files}


def _states(n_runs, size):
    """Yield each content that a file may have after some runs were delivered."""
    yield from {"m.py": MODEL, "count.txt": "8", "summary.txt": "new"}.items()
    yield "history.log", "start\n" + "row\n" * size * n_runs
    yield from ((f"out/{seed}.bin", "x" * size) for seed in SEEDS)
    for order in permutations(SEEDS, n_runs):
        yield "table.csv", "".join(f"{row}\n" for row in ("seed", *order))


def expect_whole(folder=Path(), size=9):
    """Each file is as it was, or has the whole output of some of the two runs."""
    found = {name: text for name, text in _texts(folder).items() if ".quorumlab-" not in name}
    allowed = {*BEFORE.items(), *_states(1, size), *_states(2, size)}
    assert BEFORE.keys() <= found.keys()
    assert [name for name, text in found.items() if (name, text) not in allowed] == []


def expect_delivered_once(folder=Path(), size=9):
    """Both runs are delivered, what they replaced is kept, and nothing else is left."""
    found, allowed = _texts(folder), set(_states(2, size))
    assert found.keys() == dict(allowed).keys()
    assert [name for name, text in found.items() if (name, text) not in allowed] == []
    replaced = {path.read_text() for path in folder.glob("workspace/replaced/*/*")}
    assert replaced == {"7", "old"}
