"""A study that cannot give an answer is refused, with words that say what to change."""

import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from tests.support.commands.inline import QUICK, call
from tests.support.commands.projects import attempt, ran, shared_project

MODELS = """
import random

def line(a=1.0, b=1.0, kind="x", seed=0):
    return {"y": a + b + random.Random(seed).random(), "z": 2 * a}

def exact(a=1.0):
    return {"y": a, "z": 2 * a}

def broken(a=1.0, seed=0):
    if a > 0.5:
        raise ValueError("too large")
    return {"y": a}

def silent(a=1.0, seed=0):
    return {"y": float("nan"), "z": float("nan")}

def shop(a=1, seed=0):
    sales = [
        {"till": till, "price": a * price, "items": price // 2, "tags": [1], "coupon": None}
        for till, price in [("left", 2), ("left", 4), ("right", 10)]
    ]
    staff = [{"shift": "early", "price": 1}, {"shift": "early", "price": 1}]
    return {"y": a, "mood": "calm" if a == 1 else "busy", "sales": sales, "staff": staff, "guests": [{"door": "n"}] * a, "thefts": []}
"""
FILES = {"refused_models.py": MODELS, "data.csv": "y,z\n3,2\n", "count.csv": "y\n5\n"}
RANGE = "{parameters.a: {low: 1, high: 4}}"
FIT = (
    f"calibrate.factors={RANGE}",
    "calibrate.data=data.csv",
    "calibrate.runs=200",
    "isolation=none",
)
NOISE = "calibrate.noise={kind: normal, sd: 1}"
SEARCH = (f"optimise.factors={RANGE}", "optimise.metric=y:lower")
DRAWN = "uncertainty.factors={parameters.b: {low: 0, high: 1}}"
BEST = "experiment.until={best: 'y:lower', within: 1}"
REFUSALS = [
    ("run", "line", [BEST], "there is only one point. Sweep a parameter with -m"),
    ("run", "line", ["-m", "parameters.a=1,2", BEST, DRAWN], "the stopping rule supports only a target width"),
    ("run", "line", ["+outcomes.twice='2 * kind'"], "the setting kind is not a number"),
    ("run", "line", ["+outcomes.wait=wait"], "the model has no metric 'wait'"),
    ("run", "line", ["+outcomes.rate=per-capita"], "put that name in backticks"),
    ("optimise", "line", [*SEARCH, DRAWN, "uncertainty.seeds=2"], "a search supports only one run per draw"),
    ("optimise", "line", [*SEARCH, "optimise.start=[{parameters.a: 9}]"], "parameters.a=9 lies outside optimise.factors"),
    ("calibrate", "exact", FIT, "the model's values are not random"),
    ("calibrate", "silent", [*FIT, NOISE], "runs of the first round failed"),
    ("calibrate", "line", [FIT[0], "calibrate.data=count.csv", "calibrate.noise={kind: binomial, trials: 10}"], "binomial noise needs a share from 0 to 1"),
]  # fmt: skip
SETTINGS = [f"{key}={value}" for key, value in QUICK.items()]


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


@pytest.fixture(scope="module")
def shop(_project):
    ran(
        "-m",
        "--model",
        "refused_models.py:shop",
        "parameters.a=1,2",
        "check_seed=false",
        name="shop",
    )
    return quorumlab.load("shop")


@pytest.mark.parametrize(("command", "model", "overrides", "words"), REFUSALS)
def test_study_without_an_answer_is_refused(command, model, overrides, words):
    done = call(
        command, "--model", f"refused_models.py:{model}", *overrides, *SETTINGS, columns=1000
    )
    assert done.code != 0
    assert words in done.err


@pytest.mark.parametrize(
    ("start", "words"),
    [
        ("[]", "no combination of their values is valid"),
        ("[{topology.neighbours: 8, simulation.nodes: 5}]", "point start (topology.neighbours=8, simulation.nodes=5): "),
    ],
)  # fmt: skip
def test_search_needs_values_that_go_together(start, words):
    factors = "optimise.factors={topology.neighbours: [8, 10], simulation.nodes: [5, 6]}"
    search = ("topology=ring", factors, "optimise.metric=missed", f"optimise.start={start}")
    done = call("optimise", *search, *SETTINGS, columns=1000)
    assert done.code == 2
    assert words in done.err


def test_sensitivity_needs_one_complete_replicate():
    design = (
        "design=morris",
        "design.samples=2",
        "design.factors={parameters.a: {low: 0, high: 1}}",
    )
    attempt(
        "--model", "refused_models.py:broken", *design, "experiment.name=gaps", "check_seed=false"
    )
    said = call("sensitivity", "gaps", columns=1000).err
    assert "no replicate of experiment gaps has a result at all of its 2 points" in said


def test_dry_run_says_how_far_a_stopping_rule_may_go():
    until = "experiment.until={metrics: [y], half_width: 0.1, maximum: 30}"
    said = attempt("--model", "refused_models.py:line", until, "--dry-run").out
    assert "at first, at most 30 replicates of a point" in said


def test_fit_to_single_values_shows_each_beside_its_prediction():
    named = ("--model", "refused_models.py:exact", "experiment.name=fit")
    assert call("calibrate", *named, *FIT, NOISE, *SETTINGS).code == 0
    results = quorumlab.load("fit")
    panels = results.figure("fit").axes
    dots = [(axes.get_xlabel(), *axes.lines[0].get_xdata()) for axes in panels]
    assert dots == [("y", 3), ("z", 2)]
    medians = [axes.collections[0].get_segments()[0][0, 0] for axes in panels]
    assert medians == pytest.approx(results.predictions["p50"].tolist())


@pytest.mark.parametrize(
    ("group", "expected"),
    [
        (
            "till",
            {
                "sales.price.mean[till=left]": 6,
                "sales.price.mean[till=right]": 20,
                "sales.items.mean[till=left]": 1.5,
                "sales.items.mean[till=right]": 5,
            },
        ),
        ("door", {"guests.door.count[door=n]": 2}),
    ],
)
def test_groups_without_a_metric_compare_the_columns_of_their_table(shop, group, expected):
    assert shop.compare(group=group).set_index("metric")["mean"].to_dict() == expected


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("--group=colour", "no table has the column 'colour'"),
        ("--group=tags", "tags contains lists"),
        ("--group=coupon", "no row of the table sales has a value for coupon"),
        ("--metric=price.mean", "sales, staff all have the column price. Write sales.price"),
        ("--baseline=a-1 --where=a=2", "the baseline a-1 is not among the points where"),
    ],
)
@pytest.mark.usefixtures("shop")
def test_question_that_the_runs_cannot_answer_is_refused(options, words):
    done = call("compare", "shop", *options.split(), columns=1000)
    assert done.code == 2
    assert words in done.err


def test_table_that_is_empty_in_all_runs_has_no_rows(shop):
    assert len(shop.table("thefts")) == 0


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({"x": "step", "y": "y"}, "needs a series with values at two steps or more"),
        ({"y": "mood", "kind": "heatmap", "estimator": "sd"}, "To map the share of one value"),
        ({"y": "mood", "kind": "box"}, "kind: box draws one y. Choose one of mood="),
    ],
)
def test_figure_that_does_not_suit_the_result_is_refused(shop, fields, words):
    with pytest.raises(UserError, match=words):
        shop.plot(**fields)
