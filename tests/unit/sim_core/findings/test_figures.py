"""The numbers that each kind of figure draws equal those that pandas computes from the runs."""

import re
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

from quorumlab.sim_core.config.figures import Figure
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.findings.charts.theme import render_chart
from quorumlab.sim_core.findings.figures.draw import Source, draw
from tests.support.statistics.sweeps import grid, runs_of

GOSSIP = grid(rule=["gossip"], fanout=[2, 4], churn=[0, 1, 2])
FLOOD = grid(rule=["flood"], fanout=[3], churn=[0, 1, 2])


def experiment(points, fails=lambda **_: False):
    """Return runs, and the same numbers as a table with a row for each finished run."""
    rng, rows = np.random.default_rng(1), []

    def model(seed, **point):
        if fails(seed=seed, **point):
            return None
        found = {"y": point["fanout"] + point["churn"] + rng.lognormal(), "cost": rng.random()}
        rows.append(point | found | {"seed": seed})
        return found

    runs = runs_of(model, points, 6)
    return [replace(run, run_id=f"{run.label} {run.replicate}") for run in runs], pd.DataFrame(rows)


def chart_of(runs, steps_of=None, **fields):
    return draw(Figure(**fields), Source(runs, steps_of=steps_of))


def drawn_means(chart):
    """Return the means in the picture's marks, which Vega has aggregated."""
    spec = chart.properties(config={"aria": True})
    found = re.findall(r'aria-label="[^"]*; mean [^:]*: ([-\d.]+);', render_chart("c", spec).svg)
    return sorted(set(map(float, found)))


def approx(values):
    return pytest.approx(sorted(values), rel=1e-5)


@pytest.mark.parametrize("kind", ["line", "heatmap"])
def test_means_give_each_point_the_same_weight_if_runs_are_missing(kind):
    points = grid(fanout=[2, 4], churn=[0, 1], size=[1, 2])
    runs, table = experiment(points, lambda seed, size, **_: size == 1 and seed < 3)
    of_points = table.groupby(["fanout", "churn", "size"])["y"].mean()
    chart = chart_of(runs, x="churn", y="y", color="fanout", kind=kind)
    assert drawn_means(chart) == approx(of_points.groupby(["fanout", "churn"]).mean())
    assert chart.title["subtitle"][0].startswith("mean over size")


def test_mean_that_lacks_a_point_is_left_out():
    runs, table = experiment(GOSSIP, lambda fanout, churn, **_: (fanout, churn) == (4, 2))
    expected = table[table["churn"] < 2].groupby("churn")["y"].mean()
    assert drawn_means(chart_of(runs, x="churn", y="y")) == approx(expected)


def test_unbalanced_parts_are_drawn_apart_or_refused():
    runs, table = experiment(GOSSIP + grid(rule=["flood"], fanout=[2], churn=[0, 1, 2]))
    expected = table.groupby(["rule", "churn"])["y"].mean()
    assert drawn_means(chart_of(runs, x="churn", y="y")) == approx(expected)
    with pytest.raises(UserError, match="different values of fanout and rule"):
        chart_of(runs, x="churn", y="y", kind="box")


def test_each_run_is_divided_by_its_control_with_the_same_seed():
    runs, table = experiment(GOSSIP + FLOOD, lambda seed, churn, **_: (seed, churn) == (0, 0))
    control = table[table["churn"] == 0][["fanout", "seed", "y"]]
    pairs = table[table["churn"] > 0].merge(control, on=["fanout", "seed"])
    expected = (pairs["y_x"] / pairs["y_y"]).groupby([pairs["fanout"], pairs["churn"]]).mean()
    slices = {"relative_to": {"churn": 0}, "where": {"churn": [1, 2]}}
    chart = chart_of(runs, x="churn", y="y", color=["rule", "fanout"], **slices)
    assert drawn_means(chart) == approx(expected)
    assert {*chart.data["t1"]} == {"gossip, fanout 2", "gossip, fanout 4", "flood"}


def test_formula_is_computed_for_each_run_and_theory_gets_no_dots():
    runs, table = experiment(GOSSIP)
    chart = chart_of(runs, x="churn", y=["y / cost", "2 * churn"], where={"fanout": 2})
    own = table[table["fanout"] == 2]
    assert drawn_means(chart) == approx((own["y"] / own["cost"]).groupby(own["churn"]).mean())
    assert chart.data.query("is_theory")["mean"].tolist() == [0, 2, 4]


def test_theory_that_is_true_or_false_gets_no_band():
    runs, _ = experiment(GOSSIP)
    data = chart_of(runs, x="churn", y=["y", "churn > 1"], where={"fanout": 2}).data
    assert data.query("is_theory")["mean"].tolist() == [0, 0, 1]
    assert data.query("is_theory")["low"].isna().all()


def test_logarithmic_axis_says_so():
    runs, _ = experiment(GOSSIP)
    chart = chart_of(runs, x="fanout", y="y", log="x")
    assert "fanout, log scale" in render_chart("c", chart).svg


def test_point_that_lacks_a_factor_has_one_curve():
    runs, table = experiment(
        [*grid(rule=["a"], fanout=[2], churn=[0], kind_of=["x", "y"]), FLOOD[0]]
    )
    data = chart_of(runs, y="y", kind="ecdf", color="point").data
    assert (data["share"] > 0).sum() == len(table)


def test_each_heat_map_has_its_own_shades():
    runs, _ = experiment(GOSSIP)
    chart = chart_of(runs, y=["y", "cost"], kind="heatmap", facet="outcome")
    assert render_chart("c", chart).svg.count("role-legend-gradient") == 2


def test_one_outcome_over_another():
    runs, table = experiment(GOSSIP)
    data = chart_of(runs, x="cost", y="y", color="fanout").data
    expected = table.groupby(["fanout", "churn"])[["cost", "y"]].mean()
    assert data[["x", "mean"]].to_numpy() == pytest.approx(expected.to_numpy())


def test_boxes_and_cumulative_curves():
    runs, table = experiment(GOSSIP, lambda seed, **_: seed == 0)
    boxes = chart_of(runs, x="fanout", y="y", kind="box").data
    expected = table.groupby("fanout")["y"].quantile([0.25, 0.5, 0.75]).unstack()
    assert boxes[["q1", "median", "q3"]].to_numpy() == pytest.approx(expected.to_numpy())
    curve = chart_of(runs, y="y", kind="ecdf", where={"fanout": 4}).data[1:]
    values = table[table["fanout"] == 4]["y"]
    assert curve["share"].tolist() == pytest.approx([(values <= x).mean() for x in curve["value"]])
    assert len(curve) == len(values)


def test_each_outcome_can_have_its_own_panel():
    runs, table = experiment(GOSSIP)
    chart = chart_of(runs, x="churn", y=["y", "cost"], color="fanout", facet="outcome")
    expected = table.groupby(["fanout", "churn"])[["y", "cost"]].mean()
    assert drawn_means(chart) == approx(expected.to_numpy().ravel())
    assert [panel.title["text"] for panel in chart.concat] == ["y", "cost"]


def test_list_of_one_number_is_a_number():
    runs = runs_of(lambda seed, rates: seed + float(rates[0]), grid(rates=[[0.5], [10], [2]]))
    data = chart_of(runs, x="rates").data
    assert dict(zip(data["f0"], data["mean"], strict=True)) == {0.5: 2.5, 10: 12, 2: 4}


def test_figure_names_the_value_at_which_its_line_lies():
    runs, _ = experiment(grid(fanout=[2], churn=[0, 1, 2]) + grid(fanout=[3, 4], churn=[1]))
    assert chart_of(runs, x="fanout", y="y").title["subtitle"][-1] == "where churn is 1"


def test_intervals_of_two_runs_do_not_flatten_the_means():
    runs = runs_of(lambda seed, size: size * (1 + seed), grid(size=[1, 2, 3]), 2)
    assert chart_of(runs, x="size").data["high"].isna().all()


def test_shares():
    runs, table = experiment(GOSSIP)
    data = chart_of(runs, x="churn", y=["y", "cost"], kind="shares").data
    means = table.groupby("churn")[["y", "cost"]].mean()
    expected = means["y"] / means.sum(axis="columns")
    assert data.query("entry == 'y'")["share"].tolist() == pytest.approx(expected.tolist())


@pytest.mark.parametrize("relative_to", [{}, {"churn": 0}])
def test_time_courses(relative_to):
    runs, _ = experiment(GOSSIP)
    runs = [replace(run, steps=3, horizon=3) for run in runs]
    rng = np.random.default_rng(2)
    names = ["run_id", "label", "replicate", "step", "ill"]
    rows = [(r.run_id, r.label, r.replicate, k, 1 + rng.random()) for r in runs for k in range(3)]
    steps = pd.DataFrame(rows, columns=names)
    fields = {"x": "step", "y": "ill / fanout", "color": "churn", "relative_to": relative_to}
    data = chart_of(runs, lambda _: [steps], **fields).data
    points = {run.label: run.config["parameters"] for run in runs}
    table = steps.join(pd.DataFrame([points[label] for label in steps["label"]]))
    table["value"] = table["ill"] / table["fanout"]
    if relative_to:
        table["value"] /= table.groupby(["fanout", "replicate", "step"])["value"].transform("first")
    expected = table.groupby(["churn", "step"])["value"].mean()
    assert data["mean"].tolist() == pytest.approx(expected.tolist())


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"x": "churn", "color": "fanuot"}, r"did you mean fanout\?"),
        ({"x": "chrun"}, r"did you mean churn\?"),
        ({"x": "churn", "y": "cots"}, r"did you mean cost\?"),
        ({"x": "churn", "y": "fanout"}, "fanout is not a result"),
        ({"x": "churn", "where": {"churn": 1}}, "all these points have the same churn"),
        ({"x": "churn", "color": "y", "kind": "heatmap"}, "x and color are the two factors"),
        ({"x": "churn", "relative_to": {"churn": [0, 1]}}, "so that each point has one control"),
    ],
)
def test_mistake_says_what_to_do(fields, message):
    with pytest.raises(UserError, match=message):
        chart_of(experiment(GOSSIP)[0], **fields)
