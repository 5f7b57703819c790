"""Every protection in SECURITY.md names tests that CI runs."""

from __future__ import annotations

import re

import pytest

from tests.support.docs.pages import ROOT

IN_CI = ("tests/unit", "tests/integration")
"""What `make test-all` runs."""


def test_every_protection_has_tests_that_ci_collects(capsys: pytest.CaptureFixture[str]) -> None:
    table = (ROOT / "SECURITY.md").read_text("utf-8").partition("## Protections")[2]
    rows = re.findall(r"^\| ([^|]+) \| (`.+`) \|$", table, flags=re.MULTILINE)
    assert len(rows) == table.count("\n| ") - 1, "a row without a test"
    names = {f"test_{name}" for _, cell in rows for name in re.findall(r"`([^`]+)`", cell)}
    files = [  # collecting all files would take a minute
        str(path)
        for folder in IN_CI
        for path in (ROOT / folder).rglob("test_*.py")
        if names & set(re.findall(r"def (\w+)", path.read_text("utf-8")))
    ]
    options = [
        "--collect-only",
        "-q",
        "-s",
        "-m",
        "not skip and not nightly",
        "-p",
        "no:faulthandler",
    ]
    code = pytest.main([*options, *files])  # in this process, which has imported most of them
    collected = capsys.readouterr().out
    assert code == pytest.ExitCode.OK, collected
    assert names - set(re.findall(r"::(\w+)", collected)) == set()
