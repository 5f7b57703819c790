"""The parts and the shares of the nightly tests."""

import re

import pytest

from tests.support.docs.pages import ROOT
from tests.support.nightly import (
    NIGHT_SECONDS,
    NIGHTS,
    SHARE_SECONDS,
    STORY,
    draw,
    of_night,
    read_part,
    recorded,
    seconds_of,
    split,
    split_regular,
)

SECONDS = {f"{file}.py::{n}": 10 for file in "abcdef" for n in range(3)} | {"long.py::0": 180}


def test_parts_have_every_test_once_and_equal_lengths():
    parts = split(list(SECONDS), SECONDS, 2)
    assert sorted(parts[0] + parts[1]) == sorted(SECONDS)
    assert [sum(map(SECONDS.get, part)) for part in parts] == [180, 180]


def test_new_test_is_in_a_part_but_in_no_share():
    assert split(["new.py::0"], SECONDS, 2) == [["new.py::0"], []]
    assert draw(["new.py::0"], SECONDS, "0a1b2c3") == []


def test_share_follows_from_the_commit_and_all_short_tests_get_their_turn():
    shares = [draw(list(SECONDS), SECONDS, f"{n:07x}") for n in range(50)]
    assert draw(list(reversed(SECONDS)), SECONDS, "0" * 40) == shares[0]
    assert {10 * len(share) for share in shares} == {40}
    assert set().union(*shares) == SECONDS.keys() - {"long.py::0"}


def test_quick_test_is_in_every_share_unless_its_set_up_is_slow():
    seconds = SECONDS | {"quick.py::0": 1, "served.py::0": 1, "served.py": 100}
    for number in range(20):
        share = draw([test for test in seconds if "::" in test], seconds, f"{number:07x}")
        assert (share.count("quick.py::0"), share.count("served.py::0")) == (1, 0)


def test_regular_tests_are_split_by_their_files_and_the_story_stays_whole():
    seconds = {f"{STORY}a.py": 30, f"{STORY}b.py": 30, "c.py": 40, "d.py": 19}
    tests = [f"{file}::0" for file in (*seconds, "new.py")]
    assert split_regular(tests, seconds, 2) == [tests[:2], tests[2:]]


def test_set_up_of_a_file_counts():
    assert draw(["a.py::0"], SECONDS | {"a.py": SHARE_SECONDS}, "0a1b2c3") == []


@pytest.mark.parametrize("text", ["0/3", "4/3", "2", "a/b"])
def test_impossible_part_is_refused(text):
    with pytest.raises(pytest.UsageError, match="such as 3/12"):
        read_part(text)


def test_recorded_durations_are_of_tests_that_exist():
    assert recorded(), "CI would run no nightly test"
    for file, _, name in {re.sub(r"\[.*", "", test).partition("::") for test in recorded()}:
        assert f"def {name}" in (ROOT / file).read_text(), "delete its lines in durations.json"


def test_short_tests_run_every_night_and_each_long_one_once_a_week():
    seconds = {"short.py::0": 10, "short.py": 500} | {f"long.py::{n}": 200 + n for n in range(14)}
    tests = ["new.py::0", *(test for test in seconds if "::" in test)]
    nights = [of_night(tests, seconds, night) for night in NIGHTS]
    assert [(night[:2], len(night)) for night in nights] == [(tests[:2], 4)] * 7
    assert sorted(test for night in nights for test in night[2:]) == sorted(tests[2:])


@pytest.mark.parametrize("night", NIGHTS)
def test_night_takes_at_most_four_hours(night):
    tests = of_night([test for test in recorded() if "::" in test], recorded(), night)
    assert seconds_of(tests, recorded()) <= NIGHT_SECONDS, "make the longest tests cheaper"
