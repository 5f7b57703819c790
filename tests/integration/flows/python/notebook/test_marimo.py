"""A model from the cells of a real marimo notebook, in its editor's kernel and as a script."""

import json
import os
import subprocess
import sys

import pytest

NOTEBOOK = """
import marimo

app = marimo.App()

with app.setup:
    import dataclasses, json, random
    import quorumlab


@app.function
def noise(seed):
    return random.Random(seed).random()


@app.cell
def _():
    _gain = 2

    @dataclasses.dataclass
    class Prices:
        unit: int = _gain + 1

    def _gained(staff):
        return [
            _gain * n
            for n in range(staff + 1)
            if n > 0
            and n != 5
        ]

    def served(staff):
        return sum(_gained(staff))

    return Prices, served


@app.cell
def _(Prices, served):
    _gain = 100
    rules = [lambda: 1, lambda: _gain]

    def simulate(staff=1, seed=0):
        with open("rate.txt") as _file:
            rate = int(_file.read())
        return {"income": served(staff) * Prices().unit * rate + rules[1]() + noise(seed)}

    return (simulate,)


@app.cell
def _(simulate):
    _quick = "executor=inline", "validation=off", "tracking=off", "output.plots=false"
    _grid = {"staff": [1, 2], "seed": [3]}
    _done = quorumlab.run(*_quick, "check_seed=false", model=simulate, parameters=_grid)
    with open("found.json", "w") as _file:
        json.dump([list(_done.runs["income"]), [simulate(n, 3)["income"] for n in (1, 2)]], _file)
    return


if __name__ == "__main__":
    app.run()
"""
STARTS = {"kernel": ["-m", "marimo", "export", "html", "book.py"], "script": ["book.py"]}


@pytest.mark.parametrize("start", ["kernel", pytest.param("script", marks=pytest.mark.nightly)])
def test_runs_give_what_the_cells_give(tmp_path, start):
    (tmp_path / "book.py").write_text(NOTEBOOK)
    (tmp_path / "rate.txt").write_text("7")
    homes = {f"XDG_{name}_HOME": str(tmp_path / ".home") for name in ("CONFIG", "STATE")}
    done = subprocess.run(
        [sys.executable, *STARTS[start]],
        cwd=tmp_path,
        env=os.environ | homes | {"MARIMO_SERVER_SKIP_UPDATE_CHECK": "true"},
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stderr
    runs, by_hand = json.loads((tmp_path / "found.json").read_text())
    assert runs == by_hand
    assert list(map(int, runs)) == [2 * 3 * 7 + 100, 6 * 3 * 7 + 100]
