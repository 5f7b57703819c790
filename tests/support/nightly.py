"""A pytest plug-in that divides the nightly tests by their recorded durations.

    --part 3/12         one of twelve parts of about equal length
    --share COMMIT      of the nightly tests, only the few that this text draws
    --record-durations  update the durations of the nightly tests that pass

A test is nightly if it is in tests/nightly, or has the mark `nightly`.
"""

import hashlib
import json
import re
import time
from pathlib import Path

import pytest

FOLDER = Path(__file__).parents[1] / "nightly"
DURATIONS = FOLDER / "durations.json"
"""Seconds by test. The entry of a file is its longest set-up, which its tests usually share."""
UNKNOWN_SECONDS = 10
SHARE_SECONDS = 90


def pytest_addoption(parser):
    parser.addoption("--part", metavar="K/N", help="run part K of N of the nightly tests")
    parser.addoption("--share", metavar="COMMIT", help="run the nightly tests that a commit draws")
    parser.addoption("--record-durations", action="store_true", help=f"update {DURATIONS.name}")


def pytest_configure(config):
    if config.option.part is not None:
        read_part(config.option.part)
    if config.option.record_durations and not hasattr(config, "workerinput"):
        config.pluginmanager.register(Recorder())


def pytest_itemcollected(item):
    if FOLDER in item.path.parents:
        item.add_marker("nightly")


@pytest.hookimpl(tryfirst=True)  # before -k and -m, so that they do not change the parts
def pytest_collection_modifyitems(config, items):
    nightly = [item for item in items if item.get_closest_marker("nightly")]
    if config.option.part is not None:
        number, n_parts = read_part(config.option.part)
        chosen = split([item.nodeid for item in nightly], recorded(), n_parts)[number - 1]
    elif config.option.share is not None:
        offline = [item.nodeid for item in nightly if "package_index" not in item.fixturenames]
        chosen = draw(offline, recorded(), config.option.share)
    else:
        return
    others = {item for item in nightly if item.nodeid not in chosen}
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


def recorded():
    return json.loads(DURATIONS.read_text())


def file_of(test):
    return test.partition("::")[0]


def seconds_of(tests, durations):
    """Return how long tests take together."""
    set_up = sum(durations.get(file, 0) for file in sorted(set(map(file_of, tests))))
    return set_up + sum(durations.get(test, UNKNOWN_SECONDS) for test in tests)


def split(tests, durations, n_parts):
    """Return parts of about equal length. A file stays whole, since its tests share their servers."""
    files, parts = {}, [[] for _ in range(n_parts)]
    for test in sorted(tests):
        files.setdefault(file_of(test), []).append(test)
    for file in sorted(files.values(), key=lambda file: -seconds_of(file, durations)):
        min(parts, key=lambda part: seconds_of(part, durations)).extend(file)
    return parts


def draw(tests, durations, commit):
    """Return random tests that take `SHARE_SECONDS` at most. Only those of known length are drawn."""
    chosen = []
    for test in sorted(
        tests, key=lambda test: hashlib.sha256(f"{commit:.7}{test}".encode()).digest()
    ):
        if test in durations and seconds_of([*chosen, test], durations) <= SHARE_SECONDS:
            chosen.append(test)
    return chosen


class Recorder:
    def __init__(self):
        self.seconds = {}

    def pytest_runtest_logreport(self, report):
        if report.passed and "nightly" in report.keywords:
            name = report.nodeid if report.when == "call" else file_of(report.nodeid)
            self.seconds[name] = max(self.seconds.get(name, 0.1), round(report.duration, 1))

    def pytest_sessionfinish(self):
        text = json.dumps(recorded() | self.seconds, indent=0, sort_keys=True)
        DURATIONS.write_text(text + "\n")
