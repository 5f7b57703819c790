"""A user's model with arbitrary names and numbers, and what every output must then show."""

import csv
import json
import math
import random
import struct
from fractions import Fraction
from html import unescape
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import yaml
from markdown_it import MarkdownIt

from quorumlab.flows.python.reading.load_results import load
from quorumlab.sim_core.settings import TrackingConfig
from quorumlab.sim_core.text.escaping import printable
from quorumlab.tasks.mlflow.store.client import mlflow_client
from tests.support.commands.inline import call

EDGES = -0.0, math.inf, -math.inf, math.nan, 1.7e308, -1.7e308, 5e-324, 1e-300, 2.0**63
SEEDS = [996108454, 1553053142, 2968402535, 2565862021]
"""The seeds of the first replicates."""
N_RUNS = len(SEEDS)
PIECES = (
    *"aA_ .,;:/\\'\"`*#|~$%&=+-@<>()[]{}\n\r\t\x1bβ雨🙂",
    *("..", "[s]", "[/]", ":fire:", "<b>", "&amp;", "${", "{}", "_ci_low", "time"),
)
MODEL = """
from math import inf, nan

def run(v="auto", rates={{"I->R": 0.1, "I<-R": 0.2}}, note="cost in ${{", seed=None):
    return {values!r}[v][{seeds!r}.index(seed)]
"""
QUICK = "orchestrator=none", "executor=inline", "experiment.name=e"


def arbitrary_names(rng, n):
    """Return different names, made of what means something to some destination."""
    names = {}
    while len(names) < n:
        names["".join(rng.choices(PIECES, k=rng.randint(1, 6)))] = None
    return list(names)


def write_model(seed):
    """Write a model. Return its names, those that differ clearly first, and its runs' values."""
    rng = random.Random(seed)
    names = ["P(wait>5)", "P(wait<5)", "=a/../../[/b]", *arbitrary_names(rng, 6), "é" * 300]

    def number(index, shift):
        if index < 5:
            return 100 * index + shift + rng.random()
        return rng.choice([*EDGES, *struct.unpack("<4d", rng.randbytes(32))])

    values = {
        v: [{name: number(i, shift) for i, name in enumerate(names)} for _ in range(N_RUNS)]
        for v, shift in (("auto", 0), (-0.5, 50))
    }
    Path("m.py").write_text(MODEL.format(values=values, seeds=SEEDS), "utf-8")
    return names, list(values.values())


def run_model(*overrides):
    """Run both points, and return what the terminal shows."""
    sweep = "-m", "parameters.v=auto,-0.5", f"experiment.replicates={N_RUNS}"
    done = call("run", "--model", "m.py:run", *sweep, *QUICK, *overrides, columns=2_000)
    assert done.code == 0, done.out + done.err
    assert "ledger valid" in done.out
    return done.out


def assert_tables_have(folder, names, points):
    """Check every value in the Parquet files of a folder."""
    expected = [[run[name] for name in names] for runs in points for run in runs]
    for file in ("runs.parquet", "steps.parquet"):
        np.testing.assert_array_equal(pd.read_parquet(folder / file)[names].astype(float), expected)


def exact_mean(values):
    """Return the mean, up to rounding. JSON has null if a value is missing or infinite."""
    if not all(map(math.isfinite, values)):
        return None
    finite = list(map(Fraction, values))
    rounding = float(max(map(abs, finite))) * 1e-12 + 1e-323
    return pytest.approx(float(sum(finite) / len(finite)), abs=rounding, rel=0)


def check_every_output(seed, folder):
    """Run an arbitrary model in the current folder, and check all that it leads to."""
    names, points = write_model(seed)
    shown = run_model(), call("compare", "e", "--csv", "c.csv", columns=2_000).out
    for text in shown:
        assert [name for name in names if printable(name).strip() not in text] == []
        assert all(line.isprintable() for line in text.split("\n"))
    results = load("e")
    assert results.runs["label"].unique().tolist() == ["v-auto", "v--0.5"]
    assert results.runs["parameters.v"].unique().tolist() == ["auto", "-0.5"]
    assert_tables_have(results.folder, names, points)
    assert call("export", "e", "out").code == 0
    assert_tables_have(folder / "out", names, points)
    with Path("c.csv").open(newline="", encoding="utf-8-sig") as file:
        cells = [row["metric"] for row in csv.DictReader(file)]
    of_metrics = [cell for cell in cells if not cell.startswith("missing(")]
    for cell, name in zip(of_metrics, names, strict=True):
        has_gaps = any(0 < sum(math.isnan(run[name]) for run in runs) < N_RUNS for runs in points)
        assert cell in ([f"observed({name})"] if has_gaps else [name, f"'{name}"])
    assert not any(cell.startswith(tuple("=+-@\t\r")) for cell in cells)
    config = yaml.safe_load((results.folder / "config.yaml").read_bytes())
    assert config["parameters"]["note"] == "cost in ${"
    page = unescape((results.folder / "report.html").read_bytes().decode())
    assert [name for name in names if name not in page and printable(name) not in page] == []
    assert {file.parent for file in folder.rglob("*.png") if "mlartifacts" not in file.parts} == {
        results.folder / "plots"
    }
    assert (results.folder / "plots/outcomes.png").is_file()
    summary = json.loads((results.folder / "summary.json").read_bytes(), parse_constant=pytest.fail)
    with mlflow_client(TrackingConfig(), folder / "workspace") as client:
        for point, runs in zip(summary["points"], points, strict=True):
            published = client.get_run(point["mlflow_run_id"])
            numbers = [
                v for key, v in published.data.metrics.items() if not key.startswith("steps/")
            ]
            for name in names:
                mean = exact_mean([run[name] for run in runs])
                assert point["metrics"][name]["mean"] == mean
                assert mean is None or mean in numbers
        kind = "tags.`quorumlab.kind` = 'experiment'"
        (whole,) = client.search_runs([published.info.experiment_id], kind)
    assert sorted(v for key, v in whole.data.params.items() if ".rates." in key) == ["0.1", "0.2"]
    note = unescape(MarkdownIt().render(whole.data.tags["mlflow.note.content"]))
    assert [name for name in names[:5] if name.isprintable() and name not in note] == []
