"""Items of lists, running means, formulas of the step, scales and ticks, and `results.csv`."""

import csv
from math import inf

import pytest
from matplotlib import figure

import quorumlab
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.settings.figures import Figure
from tests.support.commands.projects import attempt, shared_project

MODEL = """
    def f(size=1, seed=0):
        if (size, seed) == (1000, 1):
            raise ValueError("too large")
        return {
            "waits": [size * wait for wait in ([5], [1, 2, 8])[seed]],
            "gain": [size, 3 * size, 8 * size, float("inf"), 2, 4],
            "cost": size + seed,
            "state": "=calm",
        }
"""


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": MODEL}):
        study = ("-m", "parameters.size=1,10,100,1000", "experiment.seeds=[0,1]")
        more = ("experiment.name=e", "output.tables=true", "outcomes.twice=2*cost")
        done = attempt("--model", "m.py:f", *study, *more)
        assert "results      workspace/experiments/e/results.csv" in done.out
        yield quorumlab.load("e")


def table_of(done, **fields):
    (table,) = done._tables(Figure(**fields))
    return table.to_frame()


def test_spreadsheet_has_every_run_with_plain_names(results):
    with (results.folder / "results.csv").open(encoding="utf-8-sig") as file:
        rows = list(csv.DictReader(file))
    assert [(row["size"], row["twice"], row["state"]) for row in rows[-3:]] == [
        ("100", "202.0", "finished"),
        ("1000", "2000.0", "finished"),
        ("1000", "", "failed"),
    ]
    assert (len(rows), rows[0]["metrics.state"]) == (8, "'=calm")


def test_each_pools_the_items_of_all_runs(results):
    curve = table_of(results, y="each(waits)", kind="ecdf", where={"size": 10})[1:]
    assert curve[["value", "share"]].to_numpy().tolist() == [
        [10, 0.25],
        [20, 0.5],
        [50, 0.75],
        [80, 1],
    ]
    assert {*curve["runs"], *curve["observations"]} == {2, 4}
    boxes = table_of(results, x="size", y="each(waits)", kind="box", relative_to={"size": 1})
    assert [*boxes["value"]] == [3.5 / 4, 35 / 4, 350 / 4], "size 1000 has a failed run"
    with pytest.raises(UserError, match="runs of a point or its control have no value"):
        table_of(results, x="size", y="each(waits)", kind="box", relative_to={"size": 1000})


@pytest.mark.parametrize(
    ("fields", "said"),
    [
        ({"y": "waits", "kind": "ecdf"}, r"each\(waits\).*mean\(waits\).*last\(waits\)"),
        ({"y": "waits / 60", "kind": "box"}, "waits is a list in each run"),
        ({"y": "each(waits)"}, "only be the y of kind: box, ecdf or hist"),
        ({"y": "each(wait)", "kind": "box"}, "did you mean waits"),
        ({"y": "each(waits) - each(gain)", "kind": "box"}, "differ in length"),
        ({"x": "step % 2", "y": "gain", "color": "size"}, "must rise at every step"),
        (
            {"x": "step - size", "y": "gain", "where": {"size": [1, 10]}},
            "Give size as color or facet",
        ),
        ({"x": "step - cost", "y": "gain", "where": {"size": [1, 10]}}, "cost is none of these"),
        ({"y": "cost", "log": ["x", "none"]}, "cannot stand beside an axis"),
    ],
)
def test_ambiguous_figure_is_refused(results, fields, said):
    with pytest.raises(UserError, match=said):
        results.figure(**fields)


def test_running_means_over_a_formula_of_the_step(results):
    fields = {"x": "step - size", "where": {"size": 10}}
    table = table_of(results, y="running_mean(gain)", **fields)
    assert [*table["time"]] == [-10, -9, -8, -7, -6, -5]
    assert [*table["value"]] == [10, 20, 40, inf, inf, inf]
    windows = table_of(results, y="running_mean(gain, 2)", **fields)
    assert [*windows["value"]] == [10, 20, 55, inf, inf, 3]


@pytest.mark.parametrize(
    ("log", "scales"),
    [(None, "log"), ("y", "linear log"), ("x", "log linear"), ("none", "linear linear")],
)
def test_no_axis_is_guessed_beside_log(results, log, scales):
    (axes,) = results.figure(x="size", y="cost", log=log).axes
    assert f"{axes.get_xscale()} {axes.get_yscale()}".startswith(scales)


def test_second_figure_on_the_same_axes_keeps_the_ticks_of_the_first(results):
    lines, bars = figure.Figure().subplots(2)
    for sizes in ([1, 10], [10, 100]):
        results.figure(x="size", y="cost", where={"size": sizes}, log="x", ax=lines)
        results.figure(x="size", y="cost", where={"size": sizes}, kind="bar", ax=bars)
    assert {1, 100} <= {*lines.get_xticks()}
    names = [label.get_text() for label in bars.get_xticklabels()]
    drawn = {names[round(bar.get_center()[0])]: bar.get_height() for bar in bars.patches}
    assert drawn == {"1": 1.5, "10": 10.5, "100": 100.5}
