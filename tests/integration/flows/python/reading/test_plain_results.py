"""Results answer to the names of the call: `to_frame`, `means`, `plot` and `compare`."""

import math

import pandas as pd
import pytest

from quorumlab import UserError, load, optimise, run
from tests.support.commands.inline import call
from tests.support.commands.projects import write

MODEL = """
    def shop(speed=1, doors=2, seed=0):
        return {"wait": 12 / speed + seed % 3, "cost": 5 * speed}

    def clash(ill=1, share=0.1, kind="a", label="x", seed=0):
        return {"ill": 10 * ill + seed, "share": share}

    def fragile(x=1, seed=0):
        return {"y": 1 / x}
"""
QUICK = (
    *("executor=inline", "tracking=off", "validation=off", "check_seed=false"),
    *("output.plots=false", "output.tables=false"),
)
SEEDS = [3, 4, 5]
"""Their remainders are 0, 1 and 2, so the mean wait is 12 / speed + 1."""


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL})


def swept(model, *overrides, name=None, **parameters):
    parameters = {"seed": SEEDS, **parameters}
    return run(
        *QUICK, *overrides, model=f"m.py:{model}", parameters=parameters, name=name, quiet=True
    )


def test_folder_follows_its_experiment_when_the_name_is_used_again():
    old, new = (
        run(
            *QUICK[:-1],
            model="m.py:shop",
            parameters={"speed": speed, "seed": [3]},
            name="e",
            quiet=True,
        )
        for speed in (2, 4)
    )
    costs = [pd.read_parquet(each.folder / "runs.parquet")["cost"].tolist() for each in (old, new)]
    assert costs == [[10], [20]]
    assert call("clean", old.folder.name, "--yes").code == 0
    with pytest.raises(UserError, match="has been deleted"):
        _ = old.folder


def drawn(chart, column):
    """Return the distinct numbers in a column of a chart's data."""
    rows = [row for table in chart.to_dict()["datasets"].values() for row in table]
    return sorted({row[column] for row in rows if row.get(column) is not None})


def test_tables_and_charts_take_the_names_of_the_call():
    done = swept("shop", speed=[1, 2, 4])
    for results in (done, load(done.name)):
        pd.testing.assert_frame_equal(results.to_frame(), pd.DataFrame(done))
        assert results.to_frame().groupby("speed")["wait"].mean().to_dict() == {1: 13, 2: 7, 4: 4}
        assert results.means.iloc[:, :4].to_dict("index") == {
            f"speed-{x}": {"speed": x, "wait": 12 / x + 1, "cost": 5 * x, "doors": 2}
            for x in (1, 2, 4)
        }
    assert "speed" not in {*done.runs, *done.points}
    for chart in (done.plot("wait"), done.plot(x="speed", y="wait"), done.plot("wait", x="speed")):
        assert drawn(chart, "mean") == [4, 7, 13]
    assert drawn(done.plot(y="cost"), "mean") == [5, 10, 20]
    with pytest.raises(UserError, match=r"no figure 'weight'.*or a metric: wait"):
        done.plot("weight")
    with pytest.raises(UserError, match="one metric or chart, but got wait, cost"):
        done.plot("wait", y="cost")
    assert ".to_frame()" in done._repr_html_()


def test_a_single_point_has_its_parameters_and_a_chart():
    done = swept("shop", speed=4)
    assert done.means[["speed", "wait"]].to_numpy().tolist() == [[4, 4]]
    assert done.plot("wait").data["runs"].tolist() == [[3, 4, 5]]
    assert done.plot(x="speed", y="wait").data[["f0", "mean"]].to_numpy().tolist() == [[4, 4]]


def test_a_result_with_the_name_of_a_parameter_hides_nothing():
    grid = pd.DataFrame(
        {"ill": [1, 2], "share": [0.1, math.pi], "kind": ["a", "b"], "label": ["x", "y"]}
    )
    seeds = "experiment.seeds=[3,4,5]"
    done = run(*QUICK, seeds, model="m.py:clash", parameters=grid, quiet=True)
    rows, means = done.to_frame(), done.means
    pd.testing.assert_frame_equal(rows.drop(columns="parameters.ill"), pd.DataFrame(done))
    assert rows.groupby("parameters.ill")["ill"].mean().to_dict() == {1: 14, 2: 24}
    assert means.groupby("label")["ill"].sum().to_dict() == {"x": 14, "y": 24}
    assert (
        means[["parameters.ill", "share", "kind"]].to_numpy().tolist()
        == grid.iloc[:, :3].to_numpy().tolist()
    )
    assert "parameters.share" not in means  # the model only repeats it
    assert "parameters" not in rows  # the key under which `kind` is stored


def test_a_point_without_results_has_a_row_of_means_but_no_runs():
    done = swept("fragile", x=[2, 0], seed=[1])
    assert done.to_frame()[["x", "y"]].to_numpy().tolist() == [[2, 0.5]]
    assert done.means["x"].tolist() == [2, 0]
    assert done.means["y"].isna().tolist() == [False, True]


def test_a_search_has_both_tables():
    found = optimise(
        *QUICK, model="m.py:shop", metric="cost:lower", factors={"speed": [1, 2]}, quiet=True
    )
    for table in (found.to_frame(), found.means):
        assert set(zip(table["speed"], table["cost"], strict=True)) == {(1, 5), (2, 10)}


def test_the_built_in_model_has_both_tables():
    small = "simulation.nodes=6,8", "simulation.steps=5", "experiment.replicates=2"
    done = run(*QUICK[:3], *QUICK[4:], *small, quiet=True)
    expected = done.runs.groupby("simulation.nodes")["messages_sent"].mean().to_dict()
    assert done.to_frame().groupby("simulation.nodes")["messages_sent"].mean().to_dict() == expected
    assert done.means.set_index("simulation.nodes")["messages_sent"].to_dict() == expected


def test_two_results_are_compared_even_if_the_new_one_took_the_name():
    old = swept("shop", name="e", speed=[1, 2])
    write({"m.py": MODEL.replace("12 / speed", "24 / speed")})
    new = swept("shop", name="e", speed=[1, 2])
    changes = new.compare(old, metrics=["wait:lower"], smallest_effect=0.1)
    assert changes["difference"].tolist() == [12, 6]
    assert changes["smallest_effect"].tolist() == pytest.approx([1.3, 0.7])
    assert "m.py" in changes.attrs["sentence"]
    assert old.compare(against=new, metrics=["wait"])["difference"].tolist() == [-12, -6]

    dated = changes["baseline"][0].partition("/")[0]
    call("compare", "e", "--against", dated, "--csv", "rows.csv")
    columns = ["point", "baseline", "metric", "verdict", "difference"]
    pd.testing.assert_frame_equal(
        new.compare(against=dated)[columns], pd.read_csv("rows.csv")[columns]
    )

    with pytest.raises(UserError, match="its own name"):
        new.compare(load("e"))
    with pytest.raises(UserError, match="Leave out `baseline`"):
        new.compare("speed-1", against=old)
    elsewhere = swept("shop", "workspace=other", speed=1, seed=[3])
    with pytest.raises(UserError, match="same workspace"):
        new.compare(elsewhere)
