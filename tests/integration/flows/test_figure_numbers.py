"""Figures of infinite runs, of formulas over a clock, of runs that are cut off, and of solvers."""

import math

import numpy as np
import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.settings.figures import Figure
from tests.support.commands.projects import shared_project

INF = math.inf
MODELS = """
    from math import inf

    DAYS = {
        1: [2, 3, 4, 40, inf, inf, inf],
        2: [5, 6, 7, 8, 9, 10, 11],
        3: [-inf, 1, 2, 3, 4, 5, inf],
        4: [1, inf, inf, inf, inf, inf, inf],
    }


    def repair(crews=1, seed=0):
        days = DAYS[crews][seed]
        return {"days": days, "guess": [1 + seed, 2 + seed, days]}


    def decay(dt=0.5, is_adaptive=False):
        t, x = [0.0], [1.0]
        while t[-1] < 2 - 1e-9:
            h = dt * (1 + t[-1]) if is_adaptive else dt
            t.append(t[-1] + h)
            x.append(x[-1] * (1 - h + h * h / 2))
        return {"t": t, "x": x}


    class Fire:
        def __init__(self, seed=0):
            self.end, self.time, self.running = 2 + seed, 0, True

        def step(self):
            self.time += 1
            self.running = self.time < self.end

        def metrics(self):
            return {"time": self.time, "burnt": 2 * self.time}


    def births(seed=0):
        times = [[0, 1, 3, 4], [0, 2, 5, 9], [0]][seed]
        return {"log": [{"time": time, "size": 1 + k, "gap": k % 2} for k, time in enumerate(times)]}
"""
QUICK = ("tracking=off", "validation=off", "output.plots=false", "executor=inline")


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"models.py": MODELS}) as folder:
        yield folder


def run(function, seeds, *overrides, **parameters):
    return quorumlab.run(
        *QUICK,
        *overrides,
        f"experiment.seeds={list(seeds)}",
        model=f"models.py:{function}",
        parameters=parameters,
        quiet=True,
    )


def table_of(done, **fields):
    """Return the rows of the CSV file, after both libraries have drawn only finite numbers."""
    chart = done.plot(**fields)
    assert not np.isinf(chart.data.select_dtypes("number").astype(float)).to_numpy().any()
    for line in done.figure(**fields).axes[0].lines:
        assert not np.isinf(line.get_xydata()).any()
    (table,) = done._tables(Figure(**fields))
    return table.to_frame()


def test_statistics_keep_infinite_runs():
    done = run("repair", range(7), crews=[1, 2, 3, 4])
    days = {"x": "crews", "y": "days"}
    medians = table_of(done, **days, estimator="median")
    assert medians[["value", "low", "high", "runs"]].to_numpy().tolist() == [
        [40, 2, INF, 7],
        [8, 5, 11, 7],
        [3, -INF, INF, 7],
        [INF, 1, INF, 7],
    ]
    for fields in ({}, {"errorbar": "range"}, {"kind": "bar"}):
        means = table_of(done, **days, **fields)["value"]
        np.testing.assert_equal(means.tolist(), [INF, 8, np.nan, INF])
    assert table_of(done, **days, estimator="sd")["value"].notna().tolist() == [0, 1, 0, 0]
    assert len(table_of(done, **days, kind="runs")) == 28

    boxes = table_of(done, **days, kind="box")
    assert boxes[["q1", "value", "q3"]].to_numpy().tolist() == [
        [3.5, 40, INF],
        [6.5, 8, 9.5],
        [1.5, 3, 4.5],
        [INF, INF, INF],
    ]
    assert boxes["outliers"][2] == [-INF, INF]
    assert table_of(done, **days, kind="box", relative_to={"crews": 2})["value"][0] == 40 / 8

    shares = table_of(done, y="days", color="crews", kind="ecdf").groupby("crews")["share"]
    assert shares.max().tolist() == [4 / 7, 1, 6 / 7, 1 / 7]
    assert shares.min().tolist() == [0, 0, 1 / 7, 0]

    course = {"x": "step", "y": "guess", "color": "crews", "where": {"crews": [1, 2]}}
    assert table_of(done, **course)["value"].tolist() == [4, 5, INF, 4, 5, 8]
    assert table_of(done, **course, estimator="median")["value"].tolist() == [4, 5, 40, 4, 5, 8]


def test_formulas_and_bands_keep_infinite_runs():
    done = run("repair", range(7), crews=[1, 2, 3, 4])
    # With one crew, the medians of `guess` are 2, 3, 4, 5, 6, 7 and 8.
    for y, median in {"ceil(days / 7)": 6, "days // 7": 5, "median(guess)": 5}.items():
        row = table_of(done, x="crews", y=y, estimator="median").iloc[0]
        assert (row["value"], row["runs"]) == (median, 7)
    assert done.bands("guess").query("step == 2")["p50"].tolist() == [40, 8, 3, INF]


def test_run_without_the_event_ranks_after_all_others():
    outcomes = ("+outcomes.day='first(burnt>5)'", "+outcomes.weeks='day / 7'")
    # `burnt` passes 5 at step 3, which the fire of seed 0 does not reach.
    done = run("Fire", range(3), *outcomes)
    for y, value in {"first(burnt>5)": 3, "day": 3, "weeks": 3 / 7, "2 * day": 6}.items():
        curve = table_of(done, y=y, kind="ecdf")
        assert (curve["value"].max(), curve["share"].max()) == (value, 2 / 3)
    # Only the longest fire passes 7.
    late = {"x": "point", "y": "first(burnt>7)"}
    assert table_of(done, x="point", y="observed(first(burnt>7))")["value"].tolist() == [4]
    assert table_of(done, **late, estimator="median")["value"].tolist() == [INF]
    assert table_of(done, **late, kind="box")["runs"].tolist() == [3]
    assert done.percentiles(50, 75, metrics=["day"])["value"].tolist() == [3, INF]
    for y in ("last(burnt>5)", "9 - day"):  # these have no rank for a run without the event
        with pytest.raises(UserError, match="have no value"):
            done.plot(y=y, kind="ecdf")
    assert table_of(done, y="day - first(burnt>3)", kind="ecdf")["runs"].max() == 3


def test_caption_over_a_clock_says_that_stopped_runs_keep_their_value():
    for seeds, burnt in (((0, 2), [2, 4, 5, 6]), ((2,), [2, 4, 6, 8])):
        (table,) = run("Fire", seeds, "after_end=last")._tables(Figure(x="time", y="burnt"))
        assert table.rows["value"].tolist() == burnt
        assert any("keep their final value" in note for note in table.notes) == (len(seeds) > 1)


def test_solver_is_drawn_at_its_own_times():
    done = run("decay", [0], dt=[0.5, 0.25, 0.1])
    errors = table_of(done, x="t", y="abs(x - exp(-t))", color="dt")
    for dt, curve in errors.groupby("dt"):
        steps = np.arange(round(2 / dt) + 1)
        assert curve["t"].tolist() == pytest.approx(steps * dt)
        exact = abs((1 - dt + dt * dt / 2) ** steps - np.exp(-steps * dt))
        assert curve["value"].tolist() == pytest.approx(exact)

    exact = [(0.625 / 0.905**5) ** step for step in range(5)]
    for kind in (None, "runs"):
        ratios = table_of(done, x="t", y="x", color="dt", relative_to={"dt": 0.1}, kind=kind)
        assert ratios.query("dt == 0.5")["value"].tolist() == pytest.approx(exact)
        assert ratios.query("dt == 0.25")["t"].tolist() == pytest.approx([0, 0.5, 1, 1.5, 2])
    lines = done.figure(x="t", y="x", color="dt").axes[0].lines
    assert {line.get_drawstyle() for line in lines} == {"default"}
    assert "step-after" not in done.plot(x="t", y="x", color="dt").to_json()


def test_solutions_with_adaptive_steps_are_not_combined():
    done = run("decay", [0], dt=[0.5, 0.25], is_adaptive=True)
    curves = table_of(done, x="t", y="x", color="dt")
    assert curves.query("dt == 0.5")["t"].tolist() == [0, 0.5, 1.25, 2.375]
    for fields in ({}, {"color": "dt", "relative_to": {"dt": 0.25}}):
        with pytest.raises(UserError, match="report at the same times"):
            done.plot(x="t", y="x", **fields)


def test_mean_ends_with_the_first_log_and_holds_results_of_formulas():
    done = run("births", [0, 1], "after_end=unknown")
    sizes = table_of(done, x="log.time", y="log.size")
    assert sizes["log.time"].tolist() == [0, 1, 2, 3, 4]
    assert sizes["value"].tolist() == [1, 1.5, 2, 2.5, 3]
    rates = table_of(done, x="log.time", y="log.size / (log.time + 1)")
    by_hand = np.mean([[1, 1, 1, 3 / 4, 4 / 5], [1, 1, 2 / 3, 2 / 3, 2 / 3]], axis=0)
    assert rates["value"].tolist() == pytest.approx(by_hand)
    # An undefined result is not replaced by an earlier one.
    assert table_of(done, x="log.time", y="1 / log.gap")["log.time"].tolist() == [2, 4]


def test_log_that_ends_at_once_leaves_only_single_runs():
    done = run("births", [0, 1, 2], "after_end=unknown")
    with pytest.raises(UserError, match="draw single runs with kind: runs"):
        done.plot(x="log.time", y="log.size")
    runs = table_of(done, x="log.time", y="log.size", kind="runs")
    assert runs.groupby("replicate")["log.time"].max().tolist() == [4, 9, 0]
