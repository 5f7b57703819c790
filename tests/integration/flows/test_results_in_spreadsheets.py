"""Result files in Excel: their encoding, a file that is still open, and comparing them again."""

import errno
import json
import os
from pathlib import Path

import pandas as pd
import pytest

from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, write

MODEL = """
    class Town:
        def __init__(self, town="Zürich", load=1, seed=0):
            self.rate, self.wait = len(town) * load + seed, 0
        def step(self):
            self.wait += self.rate
        def metrics(self):
            return {"wait": self.wait}
"""
FOLDER = Path("workspace/experiments/e")
SWEEP = ("-m", "--model", "m.py:Town", "parameters.town='Zürich','Bern'", "simulation.steps=2")
SWEEP += ("check_seed=false", "output.tables=true")
TWO = ("experiment.replicates=2", "experiment.seeds=[1,2]")
THREE = ("experiment.replicates=3", "experiment.seeds=[1,2,6]")
FIGURE = ("output.plots=true", "+figures.course={x: step, y: wait, color: town}")


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL})


def compared(*words):
    done = call("compare", *map(str, words), "--csv", "rows.csv", columns=400)
    assert done.code == 0, done.err
    return done.out, pd.read_csv("rows.csv")


def test_tables_are_compared_by_their_factors_and_without_timings():
    ran(*SWEEP, "parameters.load=1,2", *THREE, name="e")
    assert (FOLDER / "results.csv").read_bytes().startswith(b"\xef\xbb\xbflabel,")
    for file in ("results.csv", "runs.parquet"):
        said, rows = compared(FOLDER / file, "--baseline", "1,Bern")
        assert set(rows["metric"]) == {"wait"}
        assert "label" not in said
        differences = dict(zip(rows["point"], rows["difference"], strict=True))
        assert differences == {"1,Zürich": 4, "2,Zürich": 16, "2,Bern": 8}
    assert Path("rows.csv").read_bytes().startswith(b"\xef\xbb\xbf")
    first, *others = pd.read_csv(FOLDER / "results.csv")["label"].unique()
    assert set(compared(FOLDER / "results.csv", "--baseline", first)[1]["point"]) == set(others)


@pytest.mark.nightly_except("results.csv")
@pytest.mark.parametrize("name", ["results.csv", "steps.parquet", "plots/course.csv"])
def test_open_file_costs_no_other_file(name, monkeypatch):
    def refusing(original):
        def unless_open(*paths, **options):
            if any(str(path).endswith(f"/e/{name}") for path in paths):
                raise PermissionError(errno.EACCES, "The file is being used by another process")
            return original(*paths, **options)

        return unless_open

    def waits():
        course = pd.read_csv(FOLDER / "plots/course.csv").query("town == 'Bern' and step == 2")
        return course["value"].tolist()

    ran(*SWEEP, *FIGURE, *TWO, name="e")
    before = (FOLDER / name).read_bytes()
    with monkeypatch.context() as in_excel:
        for function in ("unlink", "replace", "rename"):
            in_excel.setattr(os, function, refusing(getattr(os, function)))
        done = attempt(*SWEEP, *FIGURE, *THREE, "experiment.name=e")
    assert (done.code, f"{name} cannot be replaced" in done.err) == (1, True), done.err
    assert "such as Excel, close it there" in done.err
    assert (FOLDER / name).read_bytes() == before
    assert len(json.loads((FOLDER / "summary.json").read_bytes())["runs"]) == 6
    assert (FOLDER / "report.html").exists()
    assert not list(FOLDER.rglob("*.unfinished"))
    mean_of_three = 2 * (len("Bern") + (1 + 2 + 6) / 3)
    assert waits() == [2 * (len("Bern") + 1.5) if name.startswith("plots") else mean_of_three]
    ran(*SWEEP, *FIGURE, *THREE, name="e")
    assert (len(pd.read_csv(FOLDER / "results.csv")), waits()) == (6, [mean_of_three])
    assert len(pd.read_parquet(FOLDER / "steps.parquet")) == 12
