"""Statements carry what outputs need to know, whatever their labels look like."""

import io
import re

import numpy as np
import pytest
from rich.console import Console

from quorumlab.flows.terminal.findings import show_findings
from quorumlab.sim_core.answers.answer import answer_of
from quorumlab.sim_core.answers.findings import Findings
from quorumlab.sim_core.answers.statements import Answer, Statement
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.inference.report import compare
from quorumlab.sim_core.settings.design import TradeOffConfig
from tests.support.statistics.run_records import as_runs, record, records


def printed(answer, **options):
    out = io.StringIO()
    show_findings(Findings(answer), Console(file=out, **options))
    return out.getvalue()


@pytest.mark.parametrize("n_points", [2, 7])
@pytest.mark.parametrize("slope", [0, 3])
@pytest.mark.parametrize("tradeoff", [None, TradeOffConfig(cost="x", effect="y")])
@pytest.mark.parametrize("has_draws", [False, True])
def test_points_are_the_labels_that_a_claim_names(n_points, slope, tradeoff, has_draws):
    rng, labels = np.random.default_rng(0), [f"P{k}" for k in range(n_points)]
    runs = [
        record(x, n, {m: slope * k + rng.lognormal() for m in "xyz"}, draw=n, drawn={"u": n})
        for k, x in enumerate(labels)
        for n in range(8)
    ]
    question = Question(
        metrics=("x:lower", "y:higher", "z"), over_draws=has_draws, tradeoff=tradeoff
    )
    for each in answer_of(compare(as_runs(runs), labels, question)).statements:
        assert each.points == tuple(dict.fromkeys(re.findall(r"P\d", each.claim)))


def test_reference_to_a_caution_keeps_a_label_with_a_comma():
    base = np.arange(20.0)
    other = (base * 1.1 + 100).tolist()
    gap = [np.inf, *other[1:]]
    runs = records("a", x=base, y=base, z=base) + records("b, c", x=gap, y=other, z=gap)
    last = answer_of(
        compare(as_runs(runs), ["a", "b, c"], Question(metrics=tuple("xyz")))
    ).statements[-1]
    assert last.text.endswith("(caution as above: 1 of 20 runs of b, c has no finite value)")


def test_terminal_marks_only_a_real_caution():
    answer = Answer("", (Statement("Caution: is a label"), Statement("a wins", "few runs")), ())
    text = printed(answer, force_terminal=True, color_system="standard", no_color=False)
    assert "• Caution: is a label" in text
    assert "a wins. \x1b[33mCaution:\x1b[0m few runs" in text


def test_terminal_breaks_the_line_before_the_figures():
    runs = records("a", x=[1, 2, 3]) + records("b", x=[10, 12, 14])
    text = printed(answer_of(compare(as_runs(runs), "ab", Question(metrics=("x",)))), width=48)
    assert "\n  (+10.0 ± 2.5, p = .003)" in text


@pytest.mark.parametrize(
    ("metrics", "start"),
    [
        (("wait:lower", "noise"), "all comparisons with a in noise: 5 inconclusive"),
        (("wait:lower", "noise", "size"), "other comparisons with a in noise: 5 inconclusive"),
        (("wait:lower", "noise", "size"), "and 3 more differences in size"),
        (("noise",), "all comparisons with a: 5 inconclusive"),
    ],
)
def test_count_names_its_metrics_if_it_leaves_some_out(metrics, start):
    runs = []
    for k, label in enumerate("abcdef"):
        noise = np.roll(np.arange(8.0), k)
        runs += records(label, noise=noise, wait=100 * k + noise, size=100 * k + noise)
    texts = answer_of(compare(as_runs(runs), "abcdef", Question(metrics=metrics)), limit=2).texts
    assert any(text.startswith(start) for text in texts)
