"""Which point is best: from the runs to the terminal, the files, MLflow's text and Python."""

import json
import random
from collections import Counter

import pytest

from quorumlab.flows.python.reading.load_results import load
from quorumlab.sim_core.answers.comparisons.rankings import ranking_sentence
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.tasks.mlflow.contents.descriptions import describe_experiment
from quorumlab.tasks.stages.rounds import next_round
from tests.support.commands.inline import call, heads, run_inline
from tests.support.own_models.scripted_model import install, scripted

POINTS = scripted(0, 2, 3, 4, 9, replicates=10)
UNTIL = 'experiment.until={best: "wait:lower", within: 1}'


@pytest.fixture(autouse=True)
def model(monkeypatch):
    install(monkeypatch, lambda x, n: {"wait": random.Random(f"{x} {n}").gauss((x - 3) ** 2, 2)})


@pytest.mark.nightly
def test_replicates_go_to_the_points_that_can_win_also_after_an_interruption(tmp_path, monkeypatch):
    outcome = run_inline(tmp_path, *POINTS, UNTIL)
    counts = Counter(outcome.results.all_runs.label)
    assert counts["x9"] == 10 < counts["x3"] == max(counts.values())
    summary = json.loads((tmp_path / "experiments/e/summary.json").read_text())
    assert summary["best"] == {"wait": ["x3"]}
    ranking = load("e", workspace=tmp_path).best("wait")
    assert ranking.loc[ranking["can_be_best"], "label"].tolist() == ["x3"]
    answer = ranking.attrs["sentence"]
    assert "is the best or within 1 of it" in answer
    assert answer in describe_experiment(outcome)
    assert answer in (tmp_path / "experiments/e/report.html").read_text()
    assert answer in call("compare", "e", "--workspace", str(tmp_path)).out

    def interrupted(*arguments):
        next_round(*arguments)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr("quorumlab.tasks.stages.rounds.next_round", interrupted)
        with pytest.raises(KeyboardInterrupt):
            run_inline(tmp_path / "other", *POINTS, UNTIL)
    assert heads(run_inline(tmp_path / "other", *POINTS, UNTIL)) == heads(outcome)


def test_selection_says_when_it_ends_undecided_and_can_go_on(tmp_path):
    outcome = run_inline(tmp_path, *POINTS, UNTIL.replace("1}", "1, maximum: 12}"))
    assert "undecided at the maximum of 12" in ranking_sentence(outcome.comparison.rankings[0])
    assert run_inline(tmp_path, *POINTS, UNTIL).comparison.best == {"wait": ["x3"]}


@pytest.mark.parametrize(
    ("rule", "reason"),
    [("best: wait, within: 1", "say which is better"), ('best: "wait:lower"', "go together")],
)
def test_incomplete_rule_is_refused(tmp_path, rule, reason):
    with pytest.raises(ConfigurationError, match=reason):
        run_inline(tmp_path, *POINTS, f"experiment.until={{{rule}}}")


def test_single_point_with_identical_replicates_says_so(tmp_path, monkeypatch):
    install(monkeypatch, lambda *_: {"wait": 4.2})
    (warning,) = run_inline(tmp_path, *scripted()).results.warnings
    assert "identical results" in str(warning)


def test_verdict_on_a_grid_starts_with_the_answer_and_fits_one_screen(tmp_path, monkeypatch):
    rng = random.Random(0)
    rows = [
        f"{a},{b},{seed},{100 + 4 * (a - 2) ** 2 + 2 * (b - 3) ** 2 + rng.gauss(seed, 1)}"
        for a in (1, 2, 3) for b in (1, 2, 3, 4) for seed in range(10)
    ]  # fmt: skip
    monkeypatch.chdir(tmp_path)
    (tmp_path / "grid.csv").write_text("\n".join(["a,b,seed,cost", *rows]))
    options = ("--point=a,b", "--seed=seed", "--metric=cost:lower", f"--html={tmp_path}/page.html")
    reading, question, *lines, _ = call(
        "compare", "grid.csv", *options, columns=80
    ).out.splitlines()
    assert reading == "each row is one run; 12 points with 10 runs each"
    assert question == "grid.csv: How do the results depend on a and b?"
    assert lines[0].startswith("• cost dips near b 3")
    bullets = [line for line in lines if line.startswith("•")]
    assert bullets[1].startswith("• cost is lowest at b 3 where a is 1")
    assert bullets[2].startswith("• 2,3 has the lowest mean cost")
    assert len(lines) <= 24
    assert max(map(len, lines)) <= 80
    page = (tmp_path / "page.html").read_text()
    assert (
        page.index("dips slightly near a 2") < page.index("2,3 has the lowest") < page.index("<img")
    )
