"""Sentences and tables name a point by its values."""

import pytest

from quorumlab.sim_core.analysis.comparison.factors import PointResult
from quorumlab.sim_core.findings.point_tables import with_factor_columns
from quorumlab.sim_core.findings.point_words import PointWords
from quorumlab.sim_core.findings.tables import ReportTable, Row


def words_of(points):
    return PointWords([PointResult(label, values, {}) for label, values in points.items()])


def table_of(points):
    table = ReportTable("", ["point", "y"], [Row(label, ["7"]) for label in points])
    shown = with_factor_columns(table, words_of(points))
    return [list(shown.heads), *([row.name, *row.cells] for row in shown.rows)]


GRID = {
    f"grid_birth_rate-{birth}_rate-{rate}": {
        "parameters.rate": rate,
        "parameters.birth_rate": birth,
    }
    for birth in (-1, 0.5)
    for rate in (-1, 10)
}


@pytest.mark.parametrize(
    ("sentence", "expected"),
    [
        ("grid_birth_rate--1_rate-10 is best.", "(birth_rate -1, rate 10) is best."),
        ("most at grid_birth_rate--1_rate--1: 3", "most at (birth_rate -1, rate -1): 3"),
        ("run 4f (grid_birth_rate-0.5_rate-10).", "run 4f (birth_rate 0.5, rate 10)."),
        ("use --baseline=grid_birth_rate-0.5_rate-10", None),
        ("use --baseline grid_birth_rate-0.5_rate-10", None),
        ("grid_birth_rate-0.5_rate-100 is unknown", None),
    ],
)
def test_sentence_gets_values_and_a_command_keeps_its_label(sentence, expected):
    assert words_of(GRID).in_text(sentence) == (expected or sentence)


def test_table_of_a_grid_has_only_its_factors():
    assert table_of(GRID)[:3] == [["birth_rate", "rate", "y"], ["-1", "-1", "7"], ["-1", "10", "7"]]


def test_parts_and_a_control_keep_their_names():
    points = {
        "wet_n-1": {"parameters.n": 1, "parameters.rain": 9},
        "wet_n-2": {"parameters.n": 2, "parameters.rain": 9},
        "control": {"parameters.n": 60, "parameters.rain": 0},
    }
    assert table_of(points) == [
        ["part", "n", "y"],
        ["wet", "1", "7"],
        ["wet", "2", "7"],
        ["control", "60", "7"],
    ]
    assert words_of(points).in_text("wet_n-2 beats control") == "(wet, n 2) beats control"


def test_name_that_does_not_spell_its_values_stays():
    points = {"rate-high": {"parameters.rate": 9}, "rate-2": {"parameters.rate": 0.02}}
    assert words_of(points).in_text("rate-high beats rate-2") == "rate-high beats rate-2"
    assert table_of(points) == [
        ["point", "rate", "y"],
        ["rate-high", "9", "7"],
        ["rate-2", "0.02", "7"],
    ]


def test_words_switches_and_the_option_of_a_group():
    points = {
        "ring_rule-last_in_masks-true": {"topology": "ring", "rule": "last_in", "masks": True},
        "star_rule-a-b_masks-False": {"topology": "star", "rule": "a b", "masks": False},
    }
    assert list(map(words_of(points).words, points)) == [
        "topology ring, rule last_in, masks true",
        "topology star, rule a b, masks false",
    ]
