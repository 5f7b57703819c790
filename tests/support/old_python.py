"""A pytest plug-in for the tests that need Python 3.11, while all others run on a newer one.

    @pytest.mark.old_python_only   skipped on other versions; keywords name versions of libraries
    @pytest.mark.old_python_too    runs on every version, but checks more on Python 3.11
    --old-python                   run only the tests with these marks, and fail if one is skipped

`make test-old-python` passes that option in a second environment.
"""

import re
import sys
from functools import cache
from importlib.metadata import version
from pathlib import Path

import pytest

OLD_PYTHON = (3, 11)
MARKS = ("old_python_only", "old_python_too")
MENTION = re.compile("|".join([*MARKS, "in_their_environment"]))
"""Collecting all files would take a minute, so `--old-python` imports only those that match."""


def pytest_addoption(parser):
    parser.addoption("--old-python", action="store_true", help="run the tests for Python 3.11")


def pytest_configure(config):
    if config.option.old_python and sys.version_info[:2] != OLD_PYTHON:
        raise pytest.UsageError("--old-python needs Python 3.11. Use: make test-old-python")


def pytest_ignore_collect(collection_path, config):
    is_wanted = collection_path.suffix != ".py" or not config.option.old_python
    return None if is_wanted or _mentions_a_mark(collection_path) else True


def pytest_collection_modifyitems(config, items):
    marked = [item for item in items if any(map(item.get_closest_marker, MARKS))]
    for item in marked:
        if not _mentions_a_mark(item.path):
            raise pytest.UsageError(
                f"--old-python would miss {item.nodeid}. Add the name of its mark to MENTION in {__file__}"
            )
        mark = item.get_closest_marker("old_python_only")
        if mark and (missing := _missing_versions(mark.kwargs)):
            item.add_marker(pytest.mark.skip(f"needs {missing}; see make test-old-python"))
    if config.option.old_python:
        config.hook.pytest_deselected(items=[item for item in items if item not in marked])
        items[:] = marked


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    return _without_skip((yield), item.config)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    return _without_skip((yield), collector.config)


def _without_skip(report, config):
    if config.option.old_python and report.skipped:
        report.outcome = "failed"
        report.longrepr = f"--old-python allows no skip: {report.longrepr}"
    return report


def _missing_versions(libraries: dict[str, str]) -> str:
    missing = [f"{name} {wanted}" for name, wanted in libraries.items() if version(name) != wanted]
    return ", ".join(missing if sys.version_info[:2] == OLD_PYTHON else ["Python 3.11", *missing])


@cache
def _mentions_a_mark(file: Path) -> bool:
    return bool(MENTION.search(file.read_text("utf-8")))
