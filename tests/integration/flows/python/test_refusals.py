"""Calls and commands around a user's model are refused with a remedy."""

import shlex
from functools import partial
from pathlib import Path

import pandas as pd
import pytest

import quorumlab
from quorumlab import UserError
from tests.support.commands.inline import QUICK, call, own_environment, run_inline
from tests.support.commands.projects import shared_project, write

MODEL = "shop.py:simulate"
SETTINGS = (*(f"{key}={value}" for key, value in QUICK.items()), "check_seed=false")
RANGE = {"low": 0.0, "high": 1.0}
FILES = {
    "shop.py": """
        import random
        def simulate(tills=1, price=0.5, seed=0):
            wait = 10 / tills + price + random.Random(seed).random()
            return {"wait": wait, "sales": 3 * tills}
    """,
    "broken.py": "def simulate(a=1, seed=0):\n    raise ValueError('no')",
    "pictures.py": """
        def chart(results):
            import altair as alt
            return alt.Chart(results.runs[["wait"]]).mark_point()
    """,
    "conf/model/listed.yaml": """
        # @package _global_
        defaults: [external, _self_]
        program: shop.py:simulate
        choices: {tills: 2}
    """,
}
FIGURES = "+figures={chart: 'pictures.py:chart'}"


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with own_environment(), shared_project(tmp_path_factory, FILES) as folder:
        yield folder


def run(name, *overrides, model=MODEL, **arguments):
    return quorumlab.run(
        *SETTINGS, *overrides, model=model, name=name, replicates=2, quiet=True, **arguments
    )


@pytest.fixture(scope="module")
def sweep():
    return run("sweep", FIGURES, parameters={"tills": [1, 2]})


@pytest.fixture(scope="module")
def search():
    return quorumlab.optimise(
        *SETTINGS,
        model=MODEL,
        name="search",
        metric="wait:lower",
        factors={"price": RANGE},
        trials=2,
        replicates=2,
        quiet=True,
    )


def refusal(function, *arguments, **keywords):
    with pytest.raises(UserError) as refused:
        function(*arguments, **keywords)
    return str(refused.value)


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ({"parameters": "tills=2"}, "parameters: expected a dictionary such as"),
        ({"parameters": {1: 2}}, "1 is not a valid parameter name"),
        ({"parameters": pd.DataFrame({"tills": []})}, "the data frame is empty"),
        ({"parameters": pd.DataFrame({"tills": [1, 2], "seed": [1, 2]})}, "the column seed"),
        ({"parameters": [{"seed": [1, 2]}, {"tills": 2}]}, "the seeds from the parts"),
        ({"parameters": {"seed": [1, 2]}, "replicates": 3}, "Remove either seed or the argument"),
        ({"parameters": [{"rule": max}, {"tills": 2}]}, "rule takes objects and has no default"),
        ({"parameters": {"rule.kind": max}}, "Other objects can only be whole arguments"),
        ({"outcomes": {"peak": max}}, "outcomes: expected names with formulas as strings"),
        ({"intervention": 400}, "intervention: expected a dictionary such as"),
        ({"intervention": {"step": 1, "tax": object()}}, "is not a number, string, list or"),
        ({"intervention": {"step": 1, "apply": partial(max, 1)}}, "Pass the function itself"),
    ],
)
def test_arguments_of_run_are_refused(arguments, words):
    assert words in refusal(quorumlab.run, *SETTINGS, model=MODEL, **arguments)


def test_model_is_not_a_positional_argument():
    assert "Pass a model as model=..." in refusal(quorumlab.run, max)


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ({"factors": {"price": RANGE, "parameters.price": RANGE}}, "a parameter is given twice"),
        ({"factors": {"price": [min, max]}}, "To search among objects, pass their names"),
        (
            {"factors": {"price": RANGE}, "parameters": {"tills": [1, 2]}},
            "parameters: expected one value for each name",
        ),
        ({"factors": {"resources.cpus": [1, 2]}}, "cannot be searched for or drawn"),
    ],
)
def test_arguments_of_optimise_are_refused(arguments, words):
    optimise = partial(quorumlab.optimise, *SETTINGS, model=MODEL, metric="wait:lower")
    assert words in refusal(optimise, **arguments)


def test_observations_that_cannot_be_used_are_named():
    data = pd.DataFrame({"wait": ["long", "short"]})
    data.to_csv("words.csv", index=False)
    message = refusal(
        quorumlab.calibrate, *SETTINGS, model=MODEL, data="words.csv", factors={"price": RANGE}
    )
    assert message.startswith("calibrate.data=")


@pytest.mark.parametrize(
    ("ask", "words"),
    [
        (lambda results: results.predictions, "sweep is not a finished calibration"),
        (lambda results: results.best("wait:lower"), "For two points, use compare()"),
        (lambda results: results.report(baseline=results), "To compare two results, use compare()"),
        (lambda results: results.figure("wait"), "Choose from chart. To draw a result, pass it as"),
        (lambda results: results.figure("chart", y="wait"), "it takes no other arguments"),
        (lambda results: results.figure("chart"), "is drawn with Altair. Use plot('chart')"),
        (lambda results: quorumlab.load(results.name, where="tills=2"), "expected a dictionary"),
    ],
)
def test_question_to_a_sweep_is_refused(sweep, ask, words):
    assert words in refusal(ask, sweep)


def test_function_of_a_figure_is_gone(sweep, project):
    file = project / "pictures.py"
    text = file.read_text()
    try:
        file.write_text(text.replace("def chart", "def renamed"))
        assert "pictures.py has no function chart" in refusal(sweep.plot, "chart")
        file.unlink()
        assert "there is no file" in refusal(sweep.plot, "chart")
    finally:
        file.write_text(text)


def test_search_cannot_be_sliced(search):
    assert "Select rows" in refusal(quorumlab.load, "search", where={"price": 0.5})


def test_failed_experiment_has_nothing_to_draw():
    failed = run("failed", model="broken.py:simulate")
    assert "failed has no results to draw. Its state is failed" in refusal(failed.plot)


def test_deleted_results_cannot_be_compared(sweep):
    gone = run("gone", parameters={"tills": [1, 2]})
    assert call("clean", "gone", "--yes").code == 0
    assert "gone of these results has been deleted" in refusal(sweep.compare, gone)


@pytest.mark.usefixtures("sweep", "search")
@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("compare sweep --against search", "search has chosen its own points"),
        (f"benchmark --model {MODEL} 'parameters.tills=range(1,52)'", "have 51 points"),
        ("init new --model listed", "choices: expected parameters with lists of values"),
    ],
)
def test_command_is_refused(line, words):
    done = call(*shlex.split(line), columns=2000)
    assert done.code != 0
    assert words in done.err


@pytest.mark.usefixtures("sweep")
def test_experiments_without_a_common_point_are_not_paired():
    run("larger", parameters={"tills": [3, 4]})
    done = call("compare", "larger", "--against", "sweep", columns=2000)
    assert "sweep has none of the points of larger" in done.err


def test_points_are_traded_off(sweep):
    done = call("compare", sweep.name, "--tradeoff", "sales,wait:lower", columns=2000)
    assert done.code == 0, done.err
    # A second till adds 3 sales and saves a wait of 5.
    assert "each unit of wait avoided costs 0.6 from tills 1 to tills 2" in done.out


def test_calibration_has_predictions_but_no_factors_to_draw():
    write({"line.py": "def simulate(slope=0.5):\n    return {'y': [slope * t for t in range(4)]}"})
    results = quorumlab.calibrate(
        *SETTINGS,
        model="line.py:simulate",
        name="fit",
        data=pd.DataFrame({"step": [1, 2, 3], "y": [0.5, 1.0, 1.5]}),
        factors={"slope": RANGE},
        noise="normal",
        runs=200,
        quiet=True,
    )
    assert results.predictions["observed"].tolist() == [0.5, 1.0, 1.5]
    words = "fit has no factors to draw results over"
    assert words in refusal(results.figure, y="y")
    assert words in call("plot", "fit", "--y", "y", columns=2000).err


def test_series_of_one_step_has_no_bands():
    write({"short.py": "def simulate(seed=0):\n    return {'queue': [seed % 7]}"})
    results = run("short", model="short.py:simulate")
    assert "queue has only one step" in refusal(results.bands, "queue")


def test_password_in_a_setting_is_not_archived():
    write({"login.py": "def simulate(login='', seed=0):\n    return seed % 7"})
    run("login", model="login.py:simulate", parameters={"login": "password=hunter2hunter2"})
    done = call("archive", "login", "login.zip", columns=2000)
    assert "seems to hold a password" in done.err
    assert not Path("login.zip").exists()


@pytest.mark.parametrize(
    ("name", "overrides", "line", "words"),
    [
        (
            "network",
            [],
            f"benchmark --model {MODEL} --against network",
            "network has no stored version of a model of your own",
        ),
        (
            "until",
            ["experiment.until={metrics: [f1], half_width: 0.5, maximum: 8}"],
            "resume until experiment.until=null",
            "until was run with experiment.until",
        ),
    ],
)
def test_stored_experiment_does_not_fit_the_command(name, overrides, line, words):
    small = ("simulation={nodes: 8, flows_per_node: 10, steps: 2}", "experiment.replicates=2")
    run_inline(Path("workspace"), f"experiment.name={name}", *small, *overrides)
    assert words in call(*shlex.split(line), columns=2000).err
