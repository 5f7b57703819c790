"""Sentences and tables name a point by its values."""

from quorumlab.sim_core.answers.names import Names
from quorumlab.sim_core.answers.of_changes import findings_of_changes
from quorumlab.sim_core.answers.of_points import findings_of_points
from quorumlab.sim_core.answers.point_tables import with_factor_columns
from quorumlab.sim_core.answers.tables import ReportTable, TableColumn
from quorumlab.sim_core.inference.changes.regression import compare_versions
from quorumlab.sim_core.inference.factors import points_from
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.inference.report import compare
from quorumlab.sim_core.results.record import PointOrigin
from tests.support.statistics.run_records import as_runs, record


def words_of(points):
    return in_parts(*((label, (), values) for label, values in points.items()))


def table_of(points):
    columns = [TableColumn("point", list(points)), TableColumn("y", [7] * len(points))]
    table = ReportTable("", columns, points=list(points))
    shown = with_factor_columns(table, words_of(points))
    return [shown.heads, *map(list, shown.cells)]


GRID = {
    f"grid_birth_rate-{birth}_rate-{rate}": {
        "parameters.rate": rate,
        "parameters.birth_rate": birth,
    }
    for birth in (-1, 0.5)
    for rate in (-1, 10)
}


def test_brackets_keep_the_values_of_a_point_together():
    assert words_of(GRID).mention("grid_birth_rate--1_rate-10") == "(birth_rate -1, rate 10)"
    assert (
        words_of(GRID).some([*GRID][:2]) == "(birth_rate -1, rate -1) and (birth_rate -1, rate 10)"
    )
    assert words_of(GRID).some(["a, b", "unknown"]) == "(a, b) and unknown"


def runs_of_grid(values_of_y, rates=(1, 2)):
    return as_runs(
        record(f"n-{n}_rate-{rate}", k, {"y": y}, config={"parameters": {"n": n, "rate": rate}})
        for n in (1, 2)
        for rate in rates
        for k, y in enumerate(values_of_y(10 * n + rate))
    )


def test_sentence_gets_values_and_a_command_keeps_its_label():
    runs = runs_of_grid(lambda mean: [mean + (k * mean % 7) / 10 for k in range(10)])
    labels = list(runs.points)
    report = compare(runs, labels, Question(baseline="n-1_rate-1", metrics=("y",)))
    answer = findings_of_points(labels, runs, report).answer
    assert answer.heading == "Compared with (n 1, rate 1)"
    assert any(text.startswith("(n 2, rate 2) is higher in y") for text in answer.texts)
    assert "_rate-" not in " ".join(answer.texts)
    assert answer.notes[-1].startswith("Note: (n 2, rate 2) differs from the baseline")
    assert answer.notes[-1].endswith("--baseline=n-1_rate-2")


def test_answer_on_an_edit_gives_values_for_the_earlier_runs_too():
    before = runs_of_grid(lambda mean: [None, *(mean + k % 3 for k in range(19))], rates=(1, 2, 3))
    after = runs_of_grid(lambda mean: [2 * mean + k % 2 for k in range(20)])
    found = compare_versions(before, after, Question(metrics=("y",)))
    text = " ".join(findings_of_changes("", found, before, after, 0.05).answer.texts)
    assert "1 of 20 runs of (n 1, rate 1) before has no value" in text
    assert text.endswith("points that are gone: (n 1, rate 3) and (n 2, rate 3)")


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
    assert words_of(points).some(["wet_n-2", "control"]) == "(wet, n 2) and control"


def test_name_that_does_not_spell_its_values_stays():
    points = {"rate-high": {"parameters.rate": 9}, "rate-2": {"parameters.rate": 0.02}}
    assert words_of(points).some([*points]) == "rate-high and rate-2"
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


def in_parts(*points):
    """Return the words for points of an earlier release, which have only their labels."""
    labels, parts, values = zip(*points, strict=True)
    return Names(points_from(labels, values, list(map(PointOrigin, parts)), [{}] * len(parts)))


def test_factors_with_the_same_last_name_are_told_apart_by_the_part():
    words = in_parts(
        ("births_rate-2", ("births",), {"birth.rate": 2, "death.rate": 1}),
        ("births_rate-3", ("births",), {"birth.rate": 3, "death.rate": 1}),
        ("deaths_rate-1", ("deaths",), {"birth.rate": 1, "death.rate": 1}),
        ("deaths_rate-2", ("deaths",), {"birth.rate": 1, "death.rate": 2}),
    )
    assert words.words("deaths_rate-1") == "deaths, death.rate 1"


def test_part_keeps_its_name_if_a_value_has_it_too_or_another_part_shares_the_point():
    words = in_parts(
        ("ok_a-1", ("ok", "more"), {"a": 1, "mood": "fine"}),
        ("ok_a-2", ("ok",), {"a": 2, "mood": "fine"}),
        ("bad_a-1", ("bad",), {"a": 1, "mood": "bad"}),
        ("bad_a-2", ("bad",), {"a": 2, "mood": "bad"}),
    )
    assert [words.words(x) for x in ("ok_a-1", "bad_a-1")] == ["ok+more, a 1", "bad, a 1"]


def test_label_from_a_pattern_is_named_by_the_values_of_its_part():
    words = in_parts(
        ("wet-0.50", ("wet",), {"rate": 0.5, "rain": 1}),
        ("wet-0.60", ("wet",), {"rate": 0.6, "rain": 1}),
        ("dry", ("dry",), {"rate": 0.5, "rain": 0}),
    )
    assert [words.words(x) for x in ("wet-0.50", "dry")] == ["wet, rate 0.5", "dry"]


def test_numbered_points_of_a_sweep_show_the_factors_of_their_design():
    points = {f"p{n}_a-{a}": {"a": a, "b": n / 4} for n in (1, 2, 3) for a in (1, 2)}
    assert table_of(points)[:2] == [["part", "a", "b", "y"], ["p1", "1", "0.25", "7"]]
