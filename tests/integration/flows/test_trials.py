"""`experiment.trials` gives what a loop over the function gives by hand."""

import random
import runpy
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from scipy import stats

import quorumlab
from quorumlab.flows.deployed.model_form import model_form
from quorumlab.sim_core.errors import UserError
from tests.support.commands.projects import write

MODELS = """
import random
from dataclasses import dataclass

import numpy as np


def queue(load=1.0, hours=50, seed=0):
    wait = random.Random(seed).expovariate(1 / load)
    end = "jam" if wait > 2 else "flow"
    return {"wait": wait, "failed": wait > 4, "end": end, "delay": wait - 1 if wait > 1 else None}


def from_globals():
    first = random.random()
    second = np.random.random()
    return first, second


@dataclass
class Hand:
    top: int
    left: int


def deal(deck=None, rng=None, noise_seed=None):
    top = deck.pop(rng.integers(len(deck))) + random.Random(noise_seed).randrange(1000)
    return Hand(top, len(deck))


def fixed():
    return random.Random(42).random() + np.random.default_rng().random() // 2


def seeded(chance=0.5):
    random.seed(42)
    return random.random() < chance


def draws(deck=[1, 2, 3], seed=0):
    deck.append(seed)
    return len(deck)


def counts(weights={"a": [0.5, float("nan")]}, tally=np.zeros(2), seed=0):
    tally += seed % 50 == 0
    return tally[0]


class Shelf:
    stock = 100


def sells(shelf=Shelf(), seed=0):
    shelf.stock -= 1
    return shelf.stock


def brittle(seed=0):
    return 1 / (seed % 7)


def listing(seed=0):
    return {"waits": [seed, 2]}


class Town:
    def step(self):
        pass

    def metrics(self):
        return {"size": 1}
"""
QUICK = ("executor=inline", "tracking=off", "output.plots=false")


@pytest.fixture
def by_hand(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("models.py").write_text(MODELS)
    return runpy.run_path("models.py")


def run(function, *overrides, trials=200, replicates=3, **options):
    return quorumlab.run(
        *QUICK,
        *overrides,
        model=f"models.py:{function}",
        trials=trials,
        replicates=replicates,
        workspace="workspace",
        quiet=True,
        **options,
    )


def is_checked(results):
    return not any("seed" in str(warning) for warning in results.warnings)


def test_outcomes_are_computed_for_each_trial_and_averaged_within_the_run(by_hand):
    outcomes = {
        "late": "wait > 3",
        "rate": "late / hours",
        "square": "wait ** 2",
        "above": "wait > mean(wait)",
        "longest": "max(wait)",
        "jams": "end=jam",
        "all_delays": "delay",
        "filled": "fill(delay, 0)",
        "seen": "observed(delay)",
    }
    figure = "+figures={waits: {y: wait, color: load, kind: ecdf}, rate: {x: load, y: rate}}"
    results = run(
        "queue",
        figure,
        "output.plots=true",
        parameters={"load": [1, 2]},
        outcomes=outcomes,
        name="q",
    )

    stored = results.table("trials")
    trials = pd.DataFrame(
        by_hand["queue"](load, seed=seed)
        for load, seed in zip(stored["load"], stored["trial_seed"], strict=True)
    )
    keys = [stored["load"], stored["replicate"]]
    wait = trials["wait"]
    expected = pd.DataFrame(
        {
            "wait": wait,
            "late": wait > 3,
            "rate": (wait > 3) / 50,
            "square": wait**2,
            "above": wait > wait.groupby(keys).transform("mean"),
            "longest": wait.groupby(keys).transform("max"),
            "jams": trials["end"] == "jam",
            "filled": trials["delay"].fillna(0),
            "seen": trials["delay"],
        }
    )
    assert stored["wait"].tolist() == wait.tolist()
    assert stored.groupby("load")["trial_seed"].nunique().tolist() == [600, 600]
    assert stored["trial_seed"].nunique() == 600
    assert results.runs[list(expected)].to_numpy() == pytest.approx(expected.groupby(keys).mean())
    assert results.runs["all_delays"].isna().all()
    assert is_checked(results)

    exact = stats.binomtest(expected["late"][:600].sum(), 600).proportion_ci()
    drawn = pd.read_csv("workspace/experiments/q/plots/rate.csv").iloc[0]
    assert [drawn["low"], drawn["high"]] == pytest.approx(np.array(exact) / 50)
    curve = pd.read_csv("workspace/experiments/q/plots/waits.csv").query("load == 1").iloc[100]
    assert curve["share"] == pytest.approx((wait[:600] <= curve["value"] + 1e-12).mean())


def test_default_outcomes_cover_strings_and_missing_values(by_hand):
    results = run("queue")

    trials = results.table("trials")
    means = results.means.iloc[0]
    assert means["missing(delay)"] == pytest.approx((trials["wait"] <= 1).mean())
    assert means["end=jam"] == pytest.approx((trials["wait"] > 2).mean())
    assert "observed(delay)" in means


def test_a_function_without_a_seed_gets_it_through_the_global_generators(by_hand):
    results = run("from_globals", trials=5, replicates=None)

    trials = results.table("trials")
    assert len(trials) == 5 * 30
    for row in trials.itertuples():
        assert row.first == random.Random(row.trial_seed).random()
        assert row.second == np.random.RandomState(row.trial_seed).random()
    assert is_checked(results)


def test_each_trial_gets_new_lists_and_generators_and_its_own_further_seeds(by_hand):
    results = run(
        "deal",
        "parameters.deck=[1,2,3]",
        "seed_parameter=rng",
        "seed_type=numpy",
        "further_seeds=[noise_seed]",
        trials=20,
    )

    trials = results.table("trials")
    seeds = zip(trials["trial_seed"], trials["trial_seed.noise_seed"], strict=True)
    hands = [by_hand["deal"]([1, 2, 3], np.random.default_rng(a), b) for a, b in seeds]
    assert trials["top"].tolist() == [hand.top for hand in hands]
    assert set(trials["left"]) == {2}
    assert trials["trial_seed.noise_seed"].nunique() == 60
    assert is_checked(results)


def test_a_fixed_seed_is_refused_or_varied_from_trial_to_trial(by_hand):
    with pytest.raises(UserError, match="fixed_seeds=vary"):
        run("fixed", trials=5, replicates=10)

    results = run("fixed", "fixed_seeds=vary", trials=5)

    assert results.table("trials")["result"].nunique() == 15
    assert is_checked(results)


def test_a_fixed_seed_is_refused_with_one_replicate_too(by_hand):
    with pytest.raises(UserError, match="fixed_seeds=vary"):
        run("seeded", replicates=1)


@pytest.mark.parametrize(
    ("name", "argument"), [("draws", "deck"), ("counts", "tally"), ("sells", "shelf")]
)
def test_a_run_fails_if_its_trials_change_a_default(by_hand, name, argument):
    assert f"changes its argument {argument}," in run(name, replicates=1).runs["error"][0]


def test_the_spread_of_the_runs_is_not_given_for_that_of_the_trials(by_hand):
    outcomes = {
        "middle": "median(wait)",
        "spread": "std(wait)",
        "size": "wait ** 2",
        "tail": "p95(wait)",
    }
    figure = "+figures={a: {y: tail, estimator: median}}"
    results = run("queue", figure, parameters={"load": [1, 2]}, outcomes=outcomes)

    waits = results.table("trials").groupby(["load", "replicate"])["wait"]
    expected = waits.agg(
        ["median", "std", lambda own: (own**2).mean(), lambda own: own.quantile(0.95)]
    )
    assert results.runs[list(outcomes)].to_numpy() == pytest.approx(expected.to_numpy())
    with pytest.raises(UserError, match=r"y: median\(NAME\)"):
        results.plot(y="wait", estimator="median")
    with pytest.raises(UserError, match=r"p95\(NAME\)"):
        results.percentiles(95)
    results.plot(y="mean(wait)", errorbar="range")


def test_the_answer_counts_the_trials_of_an_event(by_hand):
    outcomes = {"never": "wait < 0", "late": "wait > 1"}

    compared = run("queue", parameters={"load": [1, 2]}, outcomes={"never": "wait < 0"})
    alone = run("queue", replicates=1, outcomes=outcomes)

    bound = stats.binomtest(0, 600).proportion_ci().high
    assert f"600 trials of each, which only rules out a chance above {100 * bound:.2f} %" in str(
        compared.answer
    )
    assert "no interval" not in str(alone.answer)


def test_runs_are_reused_only_with_the_same_number_of_trials(by_hand):
    ids = [
        set(run("queue", "check_seed=false", trials=trials, replicates=n).runs["run_id"])
        for trials, n in [(5, 1), (5, 2), (6, 1), (None, 1)]
    ]

    assert ids[0] < ids[1]
    assert len(set().union(*ids)) == 4


def test_a_stopping_rule_simulates_until_there_are_about_a_hundred_failures(by_hand):
    results = run(
        "queue", "experiment.until={metrics: [failed], relative: 0.2}", trials=500, replicates=2
    )

    failures = results.table("trials").groupby("replicate")["failed"].sum()
    assert failures[:-2].sum() <= 100 <= failures.sum()


def test_a_trial_that_raises_fails_its_run_and_names_its_seed(by_hand):
    error = run("brittle", replicates=1).runs["error"][0]

    assert "ZeroDivisionError" in error
    assert int(error.partition("whose seed is ")[2].split()[0]) % 7 == 0


def test_a_list_among_the_results_fails_the_first_trial(by_hand):
    error = run("listing", replicates=1).runs["error"][0]

    assert "waits is of type list" in error
    assert "in trial 0 " in error


@pytest.mark.parametrize(
    ("name", "override", "message"),
    [
        ("Town", "simulation.steps=3", "not a plain function"),
        ("queue", "collect.file=out.csv", "collect.file has no effect"),
        ("queue", "experiment.seeds=[1,2,3]", "each trial gets its own"),
        ("queue", "comparison.percentiles=[95]", r"such as p95\(NAME\)"),
        ("queue", "+figures={a: {y: wait / 2, estimator: sd}}", r"figures.a: .* y: std\(NAME\)"),
        ("queue", "+figures={a: {errorbar: range}}", "use kind: box"),
        ("queue", "within=[end]", "within needs a returned table"),
    ],
)
def test_what_cannot_have_trials_is_refused_before_the_runs(by_hand, name, override, message):
    with pytest.raises(UserError, match=message):
        run(name, override)


def test_no_trials_are_refused_under_the_name_of_the_setting(by_hand):
    with pytest.raises(UserError, match=r"experiment\.trials: .* greater than or equal to 1"):
        run("queue", trials=0)


def test_the_built_in_model_has_no_trials(by_hand):
    with pytest.raises(UserError, match="needs a function of your own"):
        quorumlab.run(*QUICK, trials=5, workspace="workspace")


@pytest.mark.usefixtures("prefect_here", "by_hand")
def test_the_form_of_a_function_has_a_field_for_trials(monkeypatch):
    monkeypatch.setenv("QUORUMLAB_OVERRIDES", " ".join([*QUICK, "validation=off"]))
    write({"conf/model/queue.yaml": "program: models.py:queue"})

    model_form("queue")(trials=7, replicates=2, name="form")

    assert len(quorumlab.load("form").table("trials")) == 14
