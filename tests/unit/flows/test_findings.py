"""The rules that hold for every kind of study: which runs count, and what it may be asked again."""

import html
import json
import random
from pathlib import Path

import altair as alt
import pytest

from quorumlab import UserError, calibrate, load, optimise, run
from tests.support.commands.inline import call
from tests.support.own_models.scripted_model import install

QUICK = (
    *("model=scripted", "simulation.steps=1", "executor=inline", "tracking=off"),
    *("output.plots=false", "monitoring.enabled=false"),
)
BARE = ("output.tables=false", "validation.mode=off")
X = {"script.x": [0, 1, 2, 3, 4]}
RANGE = "{script.x: {low: 0, high: 10}}"


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    install(monkeypatch, lambda x, _: {"y": x, "near": (x - 1) ** 2, "far": (x - 4) ** 2})


def at_most(bound, more=""):
    check = (
        f"type: expect_column_values_to_be_between, kwargs: {{column: y, max_value: {bound}{more}}}"
    )
    return f"validation.expectations=[{{{check}}}]"


def search(*overrides, metric="far:lower", name="s"):
    settings = f"experiment.name={name}", "experiment.replicates=1", "optimise.batch=2"
    return optimise(*QUICK, *settings, *overrides, metric=metric, factors=X, trials=5)


def bare_search(*overrides, **options):
    return search(*BARE, *overrides, **options)


def kept_search():
    (folder,) = Path("workspace/experiments").glob("s-2*")
    return load(folder.name)


def winner(found):
    return found.trials.query("is_best")["script.x"].item()


def fit(*overrides, value=5):
    Path("data.csv").write_text(f"metric,value,sd\ny,{value},1\n")
    settings = "experiment.name=fit", f"calibrate.factors={RANGE}", "calibrate.data=data.csv"
    return run(*QUICK, *settings, "calibrate.runs=200", *overrides)


def scenarios(table="fit"):
    return run(*QUICK, f"uncertainty.table={table}")


def test_search_with_other_weights_searches_anew():
    first, second = "comparison.cost={near: 1, far: 0}", "comparison.cost={near: 0, far: 1}"
    assert winner(bare_search(first, metric="cost")) == 1
    assert winner(bare_search(second, metric="cost")) == 4
    assert winner(kept_search()) == 1
    unnamed = [bare_search(each, metric="cost", name="null").name for each in (first, second)]
    assert [winner(load(name)) for name in unnamed] == [1, 4]


@pytest.mark.parametrize("start", ["null", "[]", "[{simulation.nodes: 6}]"])
def test_search_with_another_fixed_setting_starts_over(start):
    def network(flows):
        return optimise(
            *QUICK[1:],
            *BARE,
            *("experiment.name=s", "experiment.replicates=1", "optimise.confirm=0"),
            *(
                f"optimise.start={start}",
                "simulation.nodes=5",
                f"simulation.flows_per_node={flows}",
            ),
            metric="messages_sent",
            factors={"simulation.nodes": range(5, 7)},
        )

    before = network(10).runs
    assert set(network(11).runs["run_id"]).isdisjoint(before["run_id"])
    assert list(kept_search().runs["run_id"]) == list(before["run_id"])


def test_search_with_more_steps_starts_over_and_keeps_the_old_one():
    bare_search()
    longer = call("resume", "s", "simulation.steps=2")
    assert longer.code == 0, longer.err
    (old,) = Path("workspace/experiments").glob("s-2*")
    assert [load(name).config.simulation.steps for name in (old.name, "s")] == [1, 2]


def test_search_continues_when_the_default_of_a_factor_changes():
    start = "optimise.start=[{script.x: 2}]"
    before = bare_search(start, "script.x=1")
    for default in 4, 7:
        assert bare_search(start, f"script.x={default}").trials.equals(before.trials)


def test_generated_name_stays_with_a_search_that_is_extended():
    first = bare_search(name="null")
    assert call("resume", first.name, "experiment.replicates=2").code == 0
    assert load(first.name).config.experiment.replicates == 1
    assert bare_search(name="null").name == first.name


def test_plain_run_keeps_a_search_with_the_same_runs():
    study = *QUICK, "experiment.name=s"
    optimise(*study, "optimise.confirm=0", metric="far:lower", factors=X, trials=1)
    run(*study)
    assert len(kept_search().trials) == 1


def test_winner_whose_fresh_replicates_fail_a_check_is_not_confirmed(monkeypatch):
    install(monkeypatch, lambda x, replicate: {"y": replicate, "far": (x - 4) ** 2})
    found = search(at_most(3))  # the fresh ones are 1 to 5
    assert "is not confirmed: 2 of its fresh replicates" in found.answer


@pytest.mark.parametrize(
    "change", [[at_most(0)], ["experiment.replicates=3", "output.tables=false"]]
)
def test_comparison_that_no_longer_holds_is_removed(change):
    study = *QUICK, "script.x=1,2", "experiment.name=e", "experiment.replicates=2"
    file = run(*study).folder / "comparison.json"
    run(*study, "output.tables=false")
    assert file.exists()
    run(*study, *change)
    assert not file.exists()


def test_users_file_with_the_name_of_a_finding_removes_nothing():
    folder = run(*QUICK).folder
    (folder / "comparison.json").write_text("mine")
    run(*QUICK)
    assert (folder / "comparison.json").read_text() == "mine"
    assert (folder / "report.html").exists()


def test_search_sees_only_runs_that_pass_the_checks():
    found = search(at_most(2), "comparison.deterministic=true")
    assert (found.state, winner(found)) == ("failed", 2)
    assert "is better in far: 4 vs 16" in found.answer  # so it got the fresh replicates
    assert winner(search(at_most(2.5))) == 2
    assert winner(search()) == 4  # the failed one is set aside, and its choices with it


def test_point_that_fails_a_check_gets_no_more_replicates():
    rule = "experiment.until={metrics: [y], half_width: 0.1, maximum: 6}"
    study = *QUICK, "script.x=1,9", "experiment.name=e", "experiment.replicates=2", rule
    assert run(*study, at_most(5)).runs["label"].value_counts().to_dict() == {"x-1": 6, "x-9": 2}
    assert run(*study).runs["label"].value_counts().to_dict() == {"x-1": 6, "x-9": 6}


def test_failed_calibration_has_no_posterior_until_it_passes_again():
    first = fit()
    assert first.estimates["mean"].item() == pytest.approx(5, abs=0.4)
    run(*QUICK, "uncertainty.table=fit", "experiment.name=after", "experiment.replicates=2")
    failed = fit(at_most(6))
    assert call("resume", "after", "experiment.replicates=3").code == 0
    assert "there is no valid fit any more" in load("after").warnings[-1]
    assert (failed.state, (failed.folder / "posterior.csv").exists()) == ("failed", False)
    assert "there is no fit" in (failed.folder / "report.html").read_text()
    with pytest.raises(UserError, match="no finished calibration 'fit'"):
        scenarios()
    assert fit().posterior.equals(first.posterior)
    assert set(scenarios().runs["y"]) <= set(first.posterior["script.x"])


def test_calibration_stops_at_an_invalid_run_and_follows_its_advice():
    stopped = fit(at_most(4), value=2)
    assert (stopped.state, len(stopped.runs)) == ("failed", 1)
    narrow = {"script.x": {"low": 0, "high": 4}}
    settings = *QUICK, "experiment.name=fit", at_most(4)
    assert calibrate(*settings, data="data.csv", factors=narrow, runs=200).state == "finished"


def test_check_of_a_share_of_the_runs_waits_for_all():
    assert fit(at_most(4, ", mostly: 0.2"), value=2).state == "finished"


def test_scenarios_repeat_the_warnings_of_their_calibration():
    missed = fit(value=50)
    assert "misses the data" in (missed.folder / "paper/methods.md").read_text()
    for table in missed.folder / "posterior.csv", "fit":
        after = scenarios(table)
        assert after.warnings == [f"in the calibration fit, {text}" for text in missed.warnings]
    assert call("clean", "fit", "--yes").code == 0
    assert "misses the data" in call("compare", after.name).out
    for name in "report.html", "paper/methods.tex", "summary.json":
        assert "misses the data" in (after.folder / name).read_text()


KINDS = {
    "one point": ([], "y is "),
    "sweep": (["script.x=0,9", "comparison.metrics=[y:lower]"], "x 9 is worse"),
    "until": (["script.x=0,5,9", "experiment.until={best: 'y:lower', within: 1}"], "x 0 has"),
    "sample": (["design=sobol", "design.samples=4", f"design.factors={RANGE}"], "y rises"),
    "morris": (["design=morris", "design.samples=4", f"design.factors={RANGE}"], "depends most"),
    "search": (
        [f"optimise.factors={RANGE}", "optimise.metric=y:higher", "optimise.trials=3"],
        "best of 3",
    ),
}


@pytest.mark.parametrize("kind", KINDS)
def test_outputs_agree_and_the_report_opens_with_the_answer(kind, monkeypatch, capsys):
    monkeypatch.setenv("COLUMNS", "500")
    install(monkeypatch, lambda x, n: {"y": x + random.Random(f"{x} {n}").random()})
    settings, expected = KINDS[kind]
    done = run(*QUICK, *settings)
    lines = json.loads((done.folder / "summary.json").read_text())["answer"]
    assert done.answer.splitlines() == lines
    assert expected in lines[1]
    opening = (done.folder / "report.html").read_text().partition("What was run")[0]
    for text in capsys.readouterr().out, opening, done._repr_html_():
        assert all(line in html.unescape(text) for line in lines)
    assert done.figure().axes
    if own := {"morris": "sensitivity", "search": "optimisation"}.get(kind):
        with pytest.raises(UserError, match=rf"with Matplotlib. Use figure\('{own}'\)"):
            done.plot()
    else:
        assert done.plot().properties(title="mine").to_dict()["title"] == "mine"
    if kind == "sweep":
        with alt.data_transformers.enable(max_rows=1):
            assert len((done.plot() | done.plot()).to_dict()["hconcat"]) == 2
    with pytest.raises(UserError, match="no figure 'nothing'"):
        done.plot("nothing")
    if kind == "morris":  # y rises by 10 over the range
        assert done.sensitivity["mu_star"].item() == pytest.approx(10, abs=1)
