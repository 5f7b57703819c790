"""Each point keeps its name and its swept values, and the outputs name it by these."""

import json
import sqlite3
from contextlib import chdir, closing
from pathlib import Path

import pandas as pd
import pytest

import quorumlab
from quorumlab.flows.stored.settings import stored_experiment
from tests.support.commands.inline import QUICK, call
from tests.support.commands.projects import ran, shared_project, write

FILES = {
    "m.py": """
        def run(n=1, rule="a", seed=0):
            return {"y": 100 * n + sum(map(ord, rule)) + seed % 3}
    """,
    "rows.csv": "scenario,n,rule\nDry summer,2,b\nwet,3,c\n",
}
MODEL = ("--model", "m.py:run", "check_seed=false", "isolation=none")
N = "parameters.n"
RULE = "parameters.rule"
TRICKY = ["a,b", "a=b", "a b", "a'b", "n-1_rule", "m/s"]
"""The first four have the same characters in a label, and the next looks like another factor."""


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES) as folder:
        yield folder


def stored(name):
    """Return the parts, the name and the swept values of each point, by label."""
    points = stored_experiment(Path("workspace"), name)[1]
    return {p.label: (p.parts, p.coordinates.name, p.coordinates.swept) for p in points}


def run_in_python(name, parameters):
    settings = [f"{key}={value}" for key, value in QUICK.items()]
    return quorumlab.run(
        *settings,
        *MODEL[2:],
        model="m.py:run",
        parameters=parameters,
        replicates=2,
        name=name,
        quiet=True,
    )


@pytest.mark.parametrize(
    ("name", "overrides", "expected"),
    [
        ("alone", [], {"base": ((), "base", {})}),
        ("sweep", ["-m", f"{N}=-1,2"], {"n--1": ((), "", {N: -1}), "n-2": ((), "", {N: 2})}),
        (
            "named",
            ["-m", f"{N}=2,3", f"+points.calm=['{RULE}=b']"],
            {"calm_n-2": ((), "calm", {N: 2}), "calm_n-3": ((), "calm", {N: 3})},
        ),
        (
            "parts",
            [f"+points.grid=['{N}=2,3']", f"+points.control=['{N}=9']"],
            {
                "grid_n-2": (("grid",), "grid", {N: 2}),
                "grid_n-3": (("grid",), "grid", {N: 3}),
                "control": (("control",), "control", {}),
            },
        ),
        (
            "grid",
            ["design=grid", f"design.factors={{{N}: [2, 3], {RULE}: [b]}}"],
            {f"n-{n}_rule-b": ((), "", {N: n, RULE: "b"}) for n in (2, 3)},
        ),
        (
            "table",
            ["design=table", "design.path=rows.csv"],
            {
                "Dry summer": ((), "Dry summer", {N: 2, RULE: "b"}),
                "wet": ((), "wet", {N: 3, RULE: "c"}),
            },
        ),
    ],
)
def test_experiment_stores_what_its_labels_were_made_from(name, overrides, expected):
    ran(*MODEL, *overrides, name=name)
    assert stored(name) == expected


def test_numbered_points_have_the_values_that_their_runs_had():
    factors = f"{{{N}: {{low: 1, high: 9}}}}"
    ran(*MODEL, f"{N}=1.5", "design=sobol", "design.samples=2", f"design.factors={factors}", name="sobol")  # fmt: skip
    quick = (f"{key}={value}" for key, value in QUICK.items())
    search = ("optimise.metric=y:higher", f"optimise.factors={factors}", "optimise.trials=3")
    done = call("optimise", *MODEL, *quick, f"{N}=1.5", *search, "experiment.name=search")
    assert done.code == 0, done.err
    for name, labels in {"sobol": ["p1", "p2"], "search": ["t2", "t3"]}.items():
        values = quorumlab.load(name).runs.groupby("label")[N].first()
        points = stored(name)
        assert [points[x] for x in labels] == [((), x, {N: values[x]}) for x in labels]


def test_values_that_a_label_cannot_hold_name_their_points():
    results = run_in_python("tricky", {"rule": TRICKY, "n": [1, 2]})
    assert [swept for _, _, swept in stored("tricky").values()] == [
        {RULE: rule, N: n} for rule in TRICKY for n in (1, 2)
    ]
    assert "depend on rule and n" in call("compare", "tricky", columns=400).out
    labels = results.runs.groupby([RULE, N])["label"].first()
    for rule in TRICKY[:-1]:
        said = call("compare", "tricky", f"--baseline={labels[rule, 1]}", columns=400).out
        assert f"Compared with (rule {rule}, n 1)" in said


def test_experiment_without_coordinates_has_the_same_answer_and_is_extended():
    sweep = ("-m", *MODEL, f"+points.calm=['{RULE}=b']", f"+points.busy=['{RULE}=c']")
    ran(*sweep, f"{N}=1,2", name="older")
    questions = [("compare", "older"), ("compare", "older", "--baseline=calm_n-1")]
    before = [call(*words).out for words in questions]
    assert "Compared with (calm, n 1)" in before[1]
    with closing(sqlite3.connect("workspace/ledger.db")) as ledger, ledger:
        where = "WHERE name = 'older'"
        points = json.loads(ledger.execute(f"SELECT points FROM experiment {where}").fetchone()[0])
        for point in points:
            del point["coordinates"]
        ledger.execute(f"UPDATE experiment SET points = ? {where}", [json.dumps(points)])
    assert [call(*words).out for words in questions] == before
    assert call("resume", "older", "experiment.replicates=3").code == 0
    assert "Compared with (calm, n 1)" in call(*questions[1]).out
    assert len(ran(*sweep, f"{N}=1,2,3", "experiment.replicates=3", name="older").runs) == 18
    assert stored("older")["busy_n-3"] == ((), "busy", {N: 3})


def test_archive_carries_the_coordinates(tmp_path):
    ran("-m", *MODEL, f"{RULE}='a b','a,b'", name="packed")
    assert call("archive", "packed", str(tmp_path / "a.zip")).code == 0
    with chdir(tmp_path):
        done = call("reproduce", "a.zip", "copy", "--yes")
        assert done.code == 0, done.out + done.err
        with chdir("copy"):
            assert [swept for *_, swept in stored("packed").values()] == [
                {RULE: "a b"},
                {RULE: "a,b"},
            ]


def test_points_of_a_table_are_told_apart_by_their_cells():
    def compared(*points):
        rows = [(*point, seed, k + seed) for k, point in enumerate(points) for seed in range(3)]
        write({"t.csv": pd.DataFrame(rows, columns=["a", "b", "seed", "y"]).to_csv(index=False)})
        done = call("compare", "t.csv", "--point=a,b", "--seed=seed", columns=400)
        return done.out + done.err

    assert "would both be labelled x,y,z" in compared(("x,y", "z"), ("x", "y,z"))
    assert "count as two points" not in compared(("X,y", "z"), ("x", "y,z"))
    assert "X,y,z and x,y,z count as two points" in compared(("X,y", "z"), ("x,y", "z"))
