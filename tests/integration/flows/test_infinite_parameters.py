"""Infinity is a number, wherever a parameter is given and wherever it is shown."""

import json
import math
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pandas as pd
import pytest
import yaml

from quorumlab import UserError, load, optimise, run
from tests.support.commands.inline import call
from tests.support.commands.projects import write

INF = math.inf
MODEL = """
    import math

    def f(limit=5, seed=0):
        return {"y": math.atan(limit) + seed % 5 / 1e4}

    def nested(p={"limit": 1}, ends=(0, 1), seed=0):
        return {"y": math.atan(p["limit"]) + math.atan(ends[1]), "is_tuple": type(ends) is tuple}

    def any_value(limit=5, seed=0):
        return {"y": len(repr(limit))}
"""
STRICT_PROGRAM = """
    import json, math, sys

    def refuse(word):
        raise ValueError(f"{word} is no JSON")

    for line in sys.stdin:
        limit = json.loads(line, parse_constant=refuse)["parameters"].get("limit", 0)
        print(json.dumps({"done": True, "metrics": {"y": math.atan(limit)}}), flush=True)
"""
INLINE = ("executor=inline", "orchestrator=none", "validation=off", "check_seed=false")
QUICK = (*INLINE, "tracking=off", "output.plots=false", "output.tables=false")
ONCE = (*QUICK, "experiment.seeds=[0]", "experiment.name=e")
LIMITS = [10, INF, -INF, 2]
STUDY = "# @package _global_\n"


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL})


def strict_json(text):
    """Read JSON as other languages do, which have no word for infinity."""
    return json.loads(text, parse_constant=pytest.fail)


def assert_arrived(results, limits=LIMITS):
    assert results.runs["parameters.limit"].tolist() == limits
    assert results.to_frame()["limit"].tolist() == results.means["limit"].tolist() == limits
    assert results.runs["y"].tolist() == [math.atan(limit) for limit in limits]


@pytest.mark.parametrize("given", [{"limit": LIMITS}, pd.DataFrame({"limit": LIMITS})])
def test_from_python(given):
    assert_arrived(run(*ONCE, model="m.py:f", parameters=given, quiet=True))


@pytest.mark.parametrize(
    ("files", "words"),
    [
        ({}, "-m parameters.limit=10,inf,-inf,2"),
        ({"t.csv": "limit\n10\ninf\n-Inf\n2\n"}, "design=table design.path=t.csv"),
        (
            {
                "conf/study/s.yaml": STUDY + "defaults: [{override /design: grid}]\n"
                "design: {factors: {parameters.limit: [10, .inf, -.inf, 2]}}"
            },
            "+study=s",
        ),
        (
            {
                "p.json": '{"limit": 1}',
                "s.py": "import json, math\n"
                "limit = json.load(open('p.json'), parse_constant=str)['limit']\n"
                "print('y:', math.atan(limit))",
            },
            "--model s.py parameter_file=p.json -m parameters.limit=10,inf,-inf,2",
        ),
    ],
)
def test_from_the_command_line_and_files(files, words):
    write(files)
    said = call("run", "--model", "m.py:f", *words.split(), *ONCE)
    assert said.code == 0, said.err
    assert_arrived(load("e"))


def test_inside_other_values():
    given = {"p.limit": [1, INF], "ends": (0, INF)}
    done = run(*ONCE, model="m.py:nested", parameters=given, quiet=True)
    assert done.means["p.limit"].tolist() == [1, INF]
    assert done.means[["y", "is_tuple"]].to_numpy().tolist() == [[3 * math.pi / 4, 1], [math.pi, 1]]


def test_every_output_has_the_number(tmp_path_factory):
    done = run(*INLINE, model="m.py:f", parameters={"limit": LIMITS}, name="e", quiet=True)
    assert "y rises with limit (from -1.57 at limit -inf " in done.answer
    assert " to 1.57 at inf)" in done.answer
    assert "-inf" in done.plot("y").to_json()
    assert set(pd.read_parquet(done.folder / "runs.parquet")["parameters.limit"]) == set(LIMITS)
    summary = strict_json((done.folder / "summary.json").read_text())
    assert [point["point"]["parameters.limit"] for point in summary["points"]] == LIMITS
    config = yaml.safe_load((done.folder / "config.yaml").read_text())
    assert config["points"]["limit--inf"]["parameters"]["limit"] == -INF
    for file, query in {
        "ledger.db": "SELECT json_extract(config, '$.parameters.limit') FROM run",
        "mlflow.db": "SELECT value FROM params WHERE key = 'parameters.limit'",
    }.items():
        with closing(sqlite3.connect(f"workspace/{file}")) as database:
            assert {float(value) for (value,) in database.execute(query)} == set(LIMITS)

    assert call("export", "e", "exported").code == 0
    exported = strict_json(Path("exported/experiment.json").read_text())
    assert [point["values"]["parameters.limit"] for point in exported["points"]] == LIMITS
    done.to_frame().to_csv("rows.csv", index=False)
    assert "y rises with limit" in call("compare", "rows.csv", "--metric", "y").out
    assert call("archive", "e", "e.zip").code == 0
    copy = str(tmp_path_factory.mktemp("reader") / "copy")
    assert "identical: all" in call("reproduce", "e.zip", copy, "--yes").out


@pytest.mark.nightly
def test_postgresql_keeps_it(postgres):
    url = postgres.create().replace("+psycopg", "")
    ledger = "ledger=postgresql", f"ledger.url='{url}'"
    assert_arrived(run(*ONCE, *ledger, model="m.py:f", parameters={"limit": LIMITS}, quiet=True))


@pytest.mark.parametrize(
    "model", ["m.py:f", f"{sys.executable} program.py"], ids=["function", "program"]
)
def test_a_run_is_repeated_with_it(model):
    write({"program.py": STRICT_PROGRAM})
    done = run(*ONCE, "simulation.steps=1", model=model, parameters={"limit": -INF}, quiet=True)
    assert done.runs["y"].tolist() == [-math.pi / 2]
    run_id = done.runs["run_id"][0]
    assert call("replay", run_id).code == 0
    script = call("replay", run_id, "--script").out
    printed = subprocess.check_output([sys.executable, "-c", script], text=True)
    assert json.loads(printed.splitlines()[-1]) == {"y": -math.pi / 2}


@pytest.mark.nightly
def test_a_search_can_choose_it():
    found = optimise(
        *QUICK, model="m.py:f", metric="y:higher", factors={"limit": [1, INF]}, quiet=True
    )
    assert found.trials.query("is_best")["parameters.limit"].tolist() == [INF]
    trials = strict_json((found.folder / "optimisation.json").read_text())["trials"]
    assert INF in [trial["values"]["parameters.limit"] for trial in trials]


def test_none_leaves_the_others_numbers():
    done = run(*ONCE, model="m.py:any_value", parameters={"limit": [20, None, INF]}, quiet=True)
    assert done.runs["y"].tolist() == [len("20"), len("None"), len("inf")]
    assert done.to_frame()["limit"].fillna(-1).tolist() == [20, -1, INF]


def test_what_only_looks_like_such_a_number_is_explained():
    done = run(*ONCE, model="m.py:any_value", parameters={"limit": [20, math.nan]}, quiet=True)
    assert done.runs["y"].tolist() == [len("20"), len("nan")]
    assert any("limit has nan" in warning for warning in done.warnings)
    with pytest.raises(UserError, match="limit cannot be nan"):
        run(*QUICK, "parameters.limit=nan", model="m.py:f")
    write({"conf/study/s.yaml": STUDY + "parameters: {limit: inf}"})
    with pytest.raises(UserError, match=r"\.inf in a YAML file"):
        run(*QUICK, "+study=s", model="m.py:any_value", replicates=1, quiet=True)
