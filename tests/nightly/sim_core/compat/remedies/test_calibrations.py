"""Calibrations and tables of 0.3.0 that must be repeated, or that now need a word more."""

import math
from collections.abc import Callable
from pathlib import Path
from statistics import mean
from typing import NamedTuple

import numpy as np
import pandas as pd
import pytest
from scipy import stats

import quorumlab
from tests.nightly.sim_core.compat.remedies.commands import today, values
from tests.support.commands.projects import write

FIT = "calibrate --model m.py:f calibrate.data=d.csv isolation=none calibrate.runs=400"
RUN = "run --model m.py:f isolation=none"
RATE = "'calibrate.factors={parameters.x: {low: 1, high: 100}}'"
COUNTS = f"{RATE} calibrate.noise=poisson"
MEASURED = f"{RATE} 'calibrate.noise={{kind: normal, sd: 8}}'"
LEVEL = "def f(x=5.0): return {'y': [x] * 42}"
RISING = "def f(x=5.0): return {'y': [x * step for step in range(100)]}"
WEEKS = "week,y\n1,66\n2,75\n3,71\n4,62\n5,78\n6,68"
ARRIVALS = np.cumsum([11, 13, 7, 12, 14, 6, 11, 13, 8, 12, 10, 15, 6, 11, 13, 7, 9, 12, 6, 9])
LINE = (3 + 2 * np.arange(20) + np.random.default_rng(0).normal(0, 0.2, 20)).round(3)


def table(heading, *columns):
    return "\n".join([heading, *(",".join(map(str, row)) for row in zip(*columns, strict=True))])


def from_counts(total, steps):
    """Return mean and sd of a Poisson rate under a flat prior, which gives a gamma posterior."""
    return (total + 1) / steps, math.sqrt(total + 1) / steps


def from_line(steps):
    """Return mean and sd of the slope, if y is 10 times the step and has a noise of 8."""
    return 10, 8 / math.hypot(*steps)


def posterior(name):
    return quorumlab.load(name).posterior["parameters.x"]


def is_near(draws, centre, sd):
    print(f"found {draws.mean()} ± {draws.std()}, expected {centre} ± {sd}")
    return abs(draws.mean() - centre) < sd / 2 and 0.7 < draws.std() / sd < 1.4


class Fit(NamedTuple):
    model: str
    data: str
    settings: str
    right: tuple[float, float]
    remedy: str = ""
    new_data: str = ""


FITS = {
    "totals of weeks": Fit(
        LEVEL,
        WEEKS,
        f"{COUNTS} output.time.unit=day calibrate.runs=800",
        from_counts(420, 42),
        "calibrate.series=total",
    ),
    "running total": Fit(
        "def f(x=5.0): return {'y': [x * day for day in range(1, 21)]}",
        table("day,y", range(1, 21), ARRIVALS),
        COUNTS,
        from_counts(205, 20),
        "calibrate.series=running_total",
    ),
    "regions": Fit(
        LEVEL,
        table("day,region,y", [1, 1, 2, 2], ["north", "south"] * 2, [18, 51, 22, 47]),
        f"{COUNTS} calibrate.columns=[y]",
        from_counts(40, 2),
        "'calibrate.rows={region: north}'",
    ),
    "dates as numbers": Fit(
        RISING,
        table("date,y", [20200228, 20200229, 20200301, 20200302], [0, 10, 20, 30]),
        MEASURED,
        from_line([1, 2, 3]),
    ),
    "weeks that start again": Fit(
        RISING,
        table("year,week,y", [2022, 2022, 2023, 2023], [51, 52, 1, 2], [0, 10, 20, 30]),
        f"{MEASURED} calibrate.time=week calibrate.columns=[y]",
        from_line([1, 2, 3]),
    ),
    "dates with gaps under another heading": Fit(
        RISING,
        table("Datum,y", [f"2020-03-0{day}" for day in (1, 2, 6, 9)], [0, 10, 50, 80]),
        f"{MEASURED} calibrate.columns=[y]",
        from_line([1, 5, 8]),
    ),
    "fitted sd": Fit(
        "def f(a=0.0, x=0.0): return {'y': [a + x * t for t in range(20)]}",
        table("step,y", range(20), LINE),
        "calibrate.noise=normal calibrate.runs=2000 'calibrate.factors="
        "{parameters.a: {low: -50, high: 50}, parameters.x: {low: -10, high: 10}}'",
        (stats.linregress(range(20), LINE).slope, stats.linregress(range(20), LINE).stderr),
    ),
    "percent signs": Fit(
        LEVEL,
        table("day,y", range(4), ["30 %", "32 %", "27 %", "31 %"]),
        MEASURED,
        (30, 8 / math.sqrt(4)),
        new_data=table("day,y", range(4), [30, 32, 27, 31]),
    ),
}


@pytest.mark.parametrize("fit", FITS.values(), ids=FITS)
def test_repeated_calibration_is_right(v030, fit):
    write({"m.py": fit.model, "d.csv": fit.data})
    v030(f"{FIT} {fit.settings}")
    stored = posterior("old")
    assert not is_near(stored, *fit.right)
    write({"d.csv": fit.new_data or fit.data})
    today(f"{FIT} {fit.settings} {fit.remedy} experiment.name=new")
    assert is_near(posterior("new"), *fit.right)
    assert posterior("old").equals(stored)


def test_resume_warns_of_a_running_total(v030):
    fit = FITS["running total"]
    write({"m.py": fit.model, "d.csv": fit.data})
    assert "running total" not in v030(f"{FIT} {fit.settings}")
    stored = posterior("old")
    assert "running total" in today("resume old")
    assert posterior("old").equals(stored)


def test_scenarios_are_right_with_the_repeated_calibration(v030):
    fit, scenarios = FITS["totals of weeks"], f"{RUN} experiment.replicates=20"
    write({"m.py": fit.model, "d.csv": fit.data})
    v030(f"{FIT} {fit.settings}")
    v030(f"{scenarios} uncertainty.table=old experiment.name=plans")
    assert mean(values("y", "plans")) == pytest.approx(420 / 6, rel=0.05)
    today(f"{FIT} {fit.settings} {fit.remedy} experiment.name=new")
    today(f"{scenarios} uncertainty.table=new experiment.name=new-plans")
    assert mean(values("y", "new-plans")) == pytest.approx(420 / 42, rel=0.05)


def test_more_runs_narrow_a_calibration_without_a_noise_model(v030):
    model = """
        import random

        def f(a=0.0, x=0.0, c=0.0, seed=0):
            noise = random.Random(seed)
            return {"y": [a + x * t + c * t * t + noise.gauss(0, 0.2) for t in range(20)]}
    """
    write({"m.py": model, "d.csv": table("step,y", range(20), LINE)})
    (_, slope, _), covariance = np.polyfit(range(20), LINE, 2, cov="unscaled")
    sd = 0.2 * math.sqrt(covariance[1, 1])
    factors = ", ".join(f"parameters.{name}: {{low: -50, high: 50}}" for name in "axc")
    v030(f"{FIT} 'calibrate.factors={{{factors}}}' calibrate.runs=2000")
    assert posterior("old").std() > 5 * sd
    assert "more runs would still narrow" in today("resume old").lower()
    today("resume old calibrate.runs=8000")
    assert posterior("old").std() < 2 * sd
    assert posterior("old").mean() == pytest.approx(slope, abs=2 * sd)


class Inputs(NamedTuple):
    """Without another `m.py`, the model returns `x` as `y`. `is_right` judges all runs' `y`."""

    files: dict[str, str]
    settings: str
    is_right: Callable[[list[float]], bool]
    new_files: dict[str, str] | None = None


SCENARIOS = "design=table design.path=s.csv experiment.replicates=1"
INPUTS = {
    "heading in another case": Inputs(
        {
            "m.py": "def f(policy='none', n=1): return {'y': n * {'none': 10, 'masks': 5}[policy]}",
            "s.csv": "Policy,n\nnone,10\nmasks,12",
        },
        SCENARIOS,
        lambda found: found == [100, 60],
    ),
    "percent signs": Inputs(
        {"s.csv": "scenario,x\ntoday,25 %\ncampaign,60 %"},
        SCENARIOS,
        lambda found: found == [25, 60],
        {"s.csv": "scenario,x\ntoday,25\ncampaign,60"},
    ),
    "summary below the draws": Inputs(
        {"draws.csv": "draw,x\n1,9\n2,11\n3,8\n4,12\nMean,10\nSD,1.8"},
        "uncertainty.table=draws.csv experiment.replicates=12",
        lambda found: set(found) == {8, 9, 11, 12},
    ),
    "narrow range": Inputs(
        {},
        "'uncertainty.factors={parameters.x: {low: 1000000, high: 1000004}}'"
        " experiment.replicates=8",
        lambda found: len(set(found)) == 8 and 1_000_000 <= min(found) < max(found) <= 1_000_004,
    ),
    "narrow range of a design": Inputs(
        {},
        "design=random design.samples=8 experiment.replicates=1"
        " 'design.factors={parameters.x: {low: 1000000, high: 1000020}}'",
        lambda found: len(set(found)) == 8 and 1_000_000 <= min(found) < max(found) <= 1_000_020,
    ),
    "whole numbers": Inputs(
        {},
        "experiment.replicates=30 'uncertainty.factors={parameters.x:"
        " {distribution: normal, mean: 1, sd: 2, low: 0.1, high: 3.9, integer: true}}'",
        lambda found: set(found) == {1, 2, 3},
    ),
}


@pytest.mark.parametrize("inputs", INPUTS.values(), ids=INPUTS)
def test_repeated_scenarios_and_draws_are_right(v030, inputs):
    write({"m.py": "def f(x=5.0): return {'y': x}"} | inputs.files)
    command = f"{RUN} {inputs.settings}"
    v030(command)
    assert not inputs.is_right(values("y"))
    write(inputs.new_files or {})
    today(f"{command} experiment.name=new")
    assert inputs.is_right(values("y", "new"))


QUESTIONS = {
    "weekly levels": Fit(
        LEVEL,
        WEEKS,
        f"{COUNTS} output.time.unit=day",
        from_counts(420, 6),
        "calibrate.series=level",
    ),
    "repeated measurements": Fit(
        LEVEL,
        table("day,tank,y", [1, 1, 2, 2], ["left", "right"] * 2, [18, 21, 22, 19]),
        f"{COUNTS} calibrate.columns=[y]",
        from_counts(80, 4),
        "'calibrate.rows={tank: each}'",
    ),
}


@pytest.mark.parametrize("fit", QUESTIONS.values(), ids=QUESTIONS)
def test_refused_calibration_is_reused_once_its_table_is_explained(v030, fit):
    write({"m.py": fit.model, "d.csv": fit.data})
    v030(f"{FIT} {fit.settings}")
    today(f"{FIT} {fit.settings}", code=2)
    assert "(400 reused)" in today(f"{FIT} {fit.settings} {fit.remedy}")
    assert is_near(posterior("old"), *fit.right)


def test_refused_scenarios_are_reused_once_their_labels_are_called_label(v030):
    rows, command = "\nlow,10\nhigh,12", f"{RUN} {SCENARIOS}"
    write({"m.py": "def f(policy='none', n=1): return {'y': n}", "s.csv": f"Policy,n{rows}"})
    v030(command)
    today(command, code=2)
    write({"s.csv": f"label,n{rows}"})
    assert "(2 reused)" in today(command)
    assert (values("label"), values("y")) == (["low", "high"], [10, 12])


def test_real_value_of_minus_99_counts_again_after_a_slight_change(v030):
    write({"m.py": LEVEL, "d.csv": table("day,y", range(4), [99, 100, -99, 100])})
    v030(f"{FIT} {MEASURED}")
    assert is_near(posterior("old"), 200 / 4, 8 / math.sqrt(4))
    assert "-99" in today(f"{FIT} {MEASURED} experiment.name=missing")
    assert posterior("missing").mean() > 90
    write({"d.csv": table("day,y", range(4), [99, 100, -99.01, 100])})
    today(f"{FIT} {MEASURED} experiment.name=new")
    assert is_near(posterior("new"), 200 / 4, 8 / math.sqrt(4))


def test_edited_posterior_is_used_by_its_path(v030):
    file, scenarios = Path("workspace/experiments/old/posterior.csv"), RUN
    write({"m.py": LEVEL, "d.csv": WEEKS})
    v030(f"{FIT} {COUNTS}")
    pd.read_csv(file).assign(**{"parameters.x": lambda d: 1000 + d.index % 2}).to_csv(
        file, index=False
    )
    v030(f"{scenarios} uncertainty.table=old experiment.name=plans")
    assert set(values("y", "plans")) <= {1000, 1001}
    today(f"{scenarios} uncertainty.table=old experiment.name=by-name")
    assert max(values("y", "by-name")) < 100
    today(f"{scenarios} uncertainty.table={file} experiment.name=by-path")
    assert set(values("y", "by-path")) <= {1000, 1001}


def test_stored_scenarios_get_the_warnings_of_their_calibration(v030):
    scenarios = f"{RUN} uncertainty.table=old experiment.name=plans"
    write({"m.py": "def f(x=5.0): return {'y': x}", "d.csv": "metric,value,sd\ny,150,1"})
    assert "misses the data" in v030(f"{FIT} {RATE}")
    assert "misses the data" not in v030(scenarios)
    said = today(scenarios)
    assert "misses the data" in said
    assert "(5 reused)" in said
    assert "misses the data" in " ".join(quorumlab.load("plans").warnings)
