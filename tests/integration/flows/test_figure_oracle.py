"""Some of the figures that `python -m tests.support.figure_oracle` tries by the hundred."""

from dataclasses import replace

import pytest

from tests.support.figure_oracle.by_hand import run_by_hand
from tests.support.figure_oracle.descriptions import draw_descriptions
from tests.support.figure_oracle.expected import expect
from tests.support.figure_oracle.glossary import Glossary
from tests.support.figure_oracle.situations import situations_of
from tests.support.figure_oracle.studies import draw_study
from tests.support.figure_oracle.svg.reader import read_svg
from tests.support.figure_oracle.trying import judge_drawn, try_study

FIGURES = {
    2: (4, 12, 18),
    6: (6, 10, 18),
    7: (1, 3, 6, 7, 16),
    8: (1, 11, 17),
    18: (1, 4, 7),
    21: (12, 16),
    28: (1, 2, 18),
    35: (17,),
    41: (13,),
    57: (4, 5, 8, 10, 11, 12, 15),
    58: (2, 3, 12, 18),
    59: (8,),
    61: (13,),
    64: (0, 9),
    73: (10, 19),
    214: (12, 18),
    390: (0, 11, 13),
    1019: (1, 6),
    7007: (1,),
    7104: (6,),
    7124: (5,),
    7224: (9,),
    72011: (1, 7, 14),
    72018: (11, 18),
}
"""The numbers of the figures of each seed. Number 0 is the default figure, and 19 a function."""


def expectations(seed, numbers):
    study = draw_study(seed)
    cells = run_by_hand(study)
    descriptions = draw_descriptions(study, cells)
    return [expect(study, cells, descriptions[number]) for number in numbers if 0 < number < 19]


@pytest.mark.nightly_except("2", "7", "8", "57", "64", "73", "72011", "72018")
@pytest.mark.parametrize("seed", FIGURES)
def test_random_figures_show_what_a_plain_loop_computes(seed, tmp_path):
    verdicts = try_study(seed, tmp_path, numbers=FIGURES[seed])
    failed = [str(verdict) for verdict in verdicts if verdict.mismatches]
    if failed:
        command = f"python -m tests.support.figure_oracle 1 {seed} --keep FOLDER"
        pytest.fail("\n".join([str(verdicts[0].study), *failed, command]), pytrace=False)


def test_figures_include_each_kind_and_each_situation():
    situations = [
        situations_of(draw_study(seed), expected)
        for seed, numbers in FIGURES.items()
        for expected in expectations(seed, numbers)
    ]
    assert [name for name in situations[0] if not any(each[name] for each in situations)] == []


def test_oracle_notices_spoilt_pictures(tmp_path):
    (verdict,) = try_study(18, tmp_path, numbers=[7], with_csv=False)
    (expected,) = expectations(18, [7])
    assert verdict.mismatches == []

    def rules(library, drawn):
        found = judge_drawn(library, drawn, verdict.study, [], verdict.description, expected)
        return {mismatch.rule for mismatch in found}

    svg = verdict.drawn["Altair"]
    picture = read_svg(svg, Glossary(replace(verdict.study, titles={}), verdict.description))
    headings = sorted({panel.headings[0] for panel in picture.panels})
    for first, second, *_ in (headings, picture.panels[0].legends[0].labels):
        pieces = svg.split(f">{first}<")
        swapped = f">{second}<".join(each.replace(f">{second}<", f">{first}<") for each in pieces)
        assert rules("Altair", swapped), f"{first} and {second}"

    figure, caption = verdict.drawn["Matplotlib"]
    first, second = figure.axes[:2]
    headings = first.get_title(), second.get_title()
    first.set_title(headings[1])
    second.set_title(headings[0])
    first.set_ylim(top=sum(first.get_ylim()) / 2)
    first.set_ylabel("very long " * 20)
    found = rules("Matplotlib", (figure, caption))
    assert found >= {"missing line", "mark is outside its panel", "text is cut off"}


def test_single_runs_relative_to_a_control_without_a_mean_are_refused(tmp_path):
    (verdict,) = try_study(20270110001, tmp_path, numbers=[9], with_csv=False)
    assert (verdict.mismatches, verdict.drawn) == ([], {})
