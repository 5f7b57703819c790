"""A pytest plug-in that divides the tests by their recorded durations.

    --part 3/12         one of twelve parts of about equal length
    --night today       of the long nightly tests, only those of one weekday, from 1 (Monday) to 7
    --share COMMIT      of the nightly tests, only the quick ones and a few that this string draws
    --record-durations  update the durations of the tests that pass

A test is nightly if it is in tests/nightly, or has the mark `nightly`. With
`nightly_except(ID, ...)`, all cases of a parametrized test are nightly but those with these ids.

The long tests take turns, so that a night stays within `NIGHT_SECONDS`. Most of them test a statistical
claim with fixed seeds, and would lose their power with a smaller sample. So each one keeps its size, and
runs once a week. The tests that generate their cases draw new ones each time.

The nightly oracles take new seeds each day. A few new cases each night find more than the same
thousands again. `make oracle` and `make sequences` run large numbers.
"""

import hashlib
import json
import re
import time
from collections import Counter
from pathlib import Path

import pytest

STORY = "tests/integration/end_to_end/story/"
"""Its files share the services of one `quorumlab up`."""
FOLDER = Path(__file__).parents[1] / "nightly"
DURATIONS = FOLDER / "durations.json"
"""Seconds by test. The entry of a file is its longest set-up, which its tests usually share."""
FILE_DURATIONS = FOLDER.parent / "durations.json"
"""Seconds by file, for all tests that are not nightly. Files of less than a second are left out."""
UNKNOWN_SECONDS = 10
NIGHT_SECONDS = 4 * 3_600
LONG_SECONDS = 40
NIGHTS = range(1, 8)
SHARE_SECONDS = 45
QUICK_SECONDS = 1
"""A nightly test is in every share if it takes at most this long, and so does its file's set-up."""


def pytest_addoption(parser):
    parser.addoption("--part", metavar="K/N", help="run part K of N of the tests")
    parser.addoption(
        "--night",
        choices=["all", "today", *map(str, NIGHTS)],
        default="all",
        help="run the long tests of a weekday",
    )
    parser.addoption("--share", metavar="COMMIT", help="run the nightly tests that a commit draws")
    parser.addoption(
        "--record-durations", action="store_true", help="update the files durations.json"
    )


def pytest_configure(config):
    if config.option.part is not None:
        read_part(config.option.part)
    if config.option.record_durations and not hasattr(config, "workerinput"):
        config.pluginmanager.register(Recorder())


def pytest_itemcollected(item):
    usual = item.get_closest_marker("nightly_except")
    if FOLDER in item.path.parents or (usual and item.callspec.id not in usual.args):
        item.add_marker("nightly")


@pytest.hookimpl(tryfirst=True)  # before -k and -m, so that they do not change the parts
def pytest_collection_modifyitems(config, items):
    night = config.option.night
    if config.option.part is None and config.option.share is None and night == "all":
        return
    nightly = [item.nodeid for item in items if item.get_closest_marker("nightly")]
    regular = [item.nodeid for item in items if not item.get_closest_marker("nightly")]
    if night != "all":
        weekday = int(time.strftime("%u", time.gmtime()) if night == "today" else night)
        nightly = of_night(nightly, recorded(), weekday)
    if config.option.share is not None:
        online = {item.nodeid for item in items if "package_index" in item.fixturenames}
        offline = [test for test in nightly if test not in online]
        nightly = draw(offline, recorded(), config.option.share)
    if config.option.part is not None:
        number, n_parts = read_part(config.option.part)
        nightly = split(nightly, recorded(), n_parts)[number - 1]
        regular = split_regular(regular, recorded(FILE_DURATIONS), n_parts)[number - 1]
    chosen = {*nightly, *regular}
    others = {item for item in items if item.nodeid not in chosen}
    config.hook.pytest_deselected(items=list(others))
    items[:] = [item for item in items if item not in others]


def seed_of_today():
    """Return the first of 1,000 seeds that no other day has."""
    return int(time.strftime("%Y%m%d")) * 1_000


def read_part(text):
    found = re.fullmatch(r"(\d+)/(\d+)", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise pytest.UsageError(f"--part {text}: expected K/N with K from 1 to N, such as 3/12")
    return int(found[1]), int(found[2])


def recorded(file=DURATIONS):
    return json.loads(file.read_text())


def file_of(test):
    return test.partition("::")[0]


def seconds_of(tests, durations):
    """Return how long tests take together."""
    set_up = sum(durations.get(file, 0) for file in sorted(set(map(file_of, tests))))
    return set_up + sum(durations.get(test, UNKNOWN_SECONDS) for test in tests)


def of_night(tests, durations, weekday):
    """Return all short tests, and the long ones whose turn it is. The turns are of about equal length."""
    long = sorted(
        (test for test, seconds in durations.items() if "::" in test and seconds > LONG_SECONDS),
        key=lambda test: (-durations[test], test),
    )
    turns = {night: [] for night in NIGHTS}
    for test in long:
        min(turns.values(), key=lambda turn: seconds_of(turn, durations)).append(test)
    return [test for test in tests if test not in long or test in turns[weekday]]


def split(tests, durations, n_parts):
    """Return parts of about equal length. A file stays whole, since its tests share their servers."""
    files, parts = {}, [[] for _ in range(n_parts)]
    for test in sorted(tests):
        files.setdefault(file_of(test), []).append(test)
    for file in sorted(files.values(), key=lambda file: -seconds_of(file, durations)):
        min(parts, key=lambda part: seconds_of(part, durations)).extend(file)
    return parts


def split_regular(tests, file_durations, n_parts):
    """Like `split`, from the durations of whole files. The files of the story stay together."""
    groups = {}
    for test in sorted(tests):
        groups.setdefault(STORY if test.startswith(STORY) else file_of(test), []).append(test)
    seconds = {
        name: sum(file_durations.get(file, 0.2) for file in sorted(set(map(file_of, group))))
        for name, group in groups.items()
    }
    parts = [[] for _ in range(n_parts)]
    totals = [0.0] * n_parts
    for name in sorted(groups, key=lambda name: -seconds[name]):
        shortest = totals.index(min(totals))
        parts[shortest] += groups[name]
        totals[shortest] += seconds[name]
    return parts


def draw(tests, durations, commit):
    """Return the quick tests, and random others that take `SHARE_SECONDS` at most.

    Only tests of known length are chosen.
    """
    known = sorted(test for test in tests if test in durations)
    quick = [
        test
        for test in known
        if max(durations[test], durations.get(file_of(test), 0)) <= QUICK_SECONDS
    ]
    drawn = []
    for test in sorted(
        known, key=lambda test: hashlib.sha256(f"{commit:.7}{test}".encode()).digest()
    ):
        if test not in quick and seconds_of([*drawn, test], durations) <= SHARE_SECONDS:
            drawn.append(test)
    return quick + drawn


class Recorder:
    def __init__(self):
        self.nightly_seconds = {}
        self.file_seconds = Counter()

    def pytest_runtest_logreport(self, report):
        if "nightly" not in report.keywords:
            self.file_seconds[file_of(report.nodeid)] += report.duration
        elif report.passed:
            name = report.nodeid if report.when == "call" else file_of(report.nodeid)
            longest = max(self.nightly_seconds.get(name, 0.1), round(report.duration, 1))
            self.nightly_seconds[name] = longest

    def pytest_sessionfinish(self):
        files = recorded(FILE_DURATIONS) | self.file_seconds
        write_durations(FILE_DURATIONS, {name: round(s) for name, s in files.items() if s >= 1})
        write_durations(DURATIONS, recorded() | self.nightly_seconds)


def write_durations(file, seconds):
    file.write_text(json.dumps(seconds, indent=0, sort_keys=True) + "\n")
