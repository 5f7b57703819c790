"""The work of a sweep, counted: unlike times, counts are the same on every machine."""

import random
from pathlib import Path

import pandas as pd
import pytest

import quorumlab

MODEL = """
import os, random
os.symlink("import", f"{os.environ['IMPORTS']}/{os.getpid()}")

def run(size=1, seed=0):
    print("seed", seed)
    cash = size * random.Random(seed).randrange(1000)
    return {"cash": cash, "people": [{"name": "a", "cash": cash}, {"name": "b", "cash": -cash}]}
"""


@pytest.mark.nightly
def test_imports_and_files_of_hundreds_of_runs(tmp_path, monkeypatch):
    for name in ("imports", "project"):
        (tmp_path / name).mkdir()
    monkeypatch.setenv("IMPORTS", str(tmp_path / "imports"))
    monkeypatch.chdir(tmp_path / "project")
    Path("model.py").write_text(MODEL)
    found = quorumlab.run(
        *("model=external", "program=model.py:run", "workspace=workspace"),
        *("parameters.size=1,2,3,4", "experiment.replicates=100"),
        *("executor=processes", "executor.num_cpus=2"),
        *("orchestrator=none", "tracking=off", "output.plots=false"),
        quiet=True,
    )
    driver, workers, check = 1, 2, 1
    assert len(list((tmp_path / "imports").iterdir())) == driver + workers + check
    assert [path.name for path in Path("workspace/run_files").iterdir()] == ["small.db"]
    assert len(list((found.folder / "tables").rglob("*.parquet"))) == 4
    assert len(list(Path("workspace").rglob("*"))) < 70

    runs = found.runs
    expected = [
        sign * size * random.Random(seed).randrange(1000)
        for size, seed in zip(runs["parameters.size"], runs["model_seed"], strict=True)
        for sign in (1, -1)
    ]
    assert found.table("people")["cash"].tolist() == expected
    assert pd.read_parquet(found.folder / "tables/people")["cash"].tolist() == expected
    files = found.files(runs["run_id"][1])
    assert files["printed.txt"].read_text() == f"seed {runs['model_seed'][1]}\n"
    assert pd.read_parquet(files["tables/people.parquet"])["cash"].tolist() == expected[2:4]
