"""The fault matrix is complete: each row names tests that exist, and each fault point is in one."""

from __future__ import annotations

import re

from tests.pages import ROOT

ROWS = 25


def test_every_row_of_the_matrix_has_a_test_that_exists() -> None:
    table = (
        (ROOT / "docs" / "explanation" / "reliability.md")
        .read_text("utf-8")
        .partition("## The matrix")[2]
    )
    rows = re.findall(r"^\| ([\d, ]+) \|.*\| (.+) \|$", table, flags=re.MULTILINE)
    numbers = [int(number) for first, _ in rows for number in first.split(",")]
    assert sorted(numbers) == list(range(1, ROWS + 1))
    paths = list((ROOT / "tests").rglob("test_*.py"))
    known = {path.name for path in paths}
    for path in paths:
        known |= set(re.findall(r"^def test_(\w+)", path.read_text("utf-8"), re.MULTILINE))
    for _, cell in rows:
        for name in re.findall(r"`([^`\[]+)[^`]*`", cell):
            wanted = name.rpartition("/")[2]
            assert any(found.startswith(wanted) for found in known), name


def test_the_matrix_reaches_every_fault_point_of_the_code() -> None:
    code = "".join(
        path.read_text("utf-8")
        for part in ("flows", "tasks", "sim_core")
        for path in (ROOT / part).rglob("*.py")
    )
    matrix = (ROOT / "tests" / "nightly" / "faults" / "test_matrix.py").read_text("utf-8")
    points = set(re.findall(r'^ +fault_point\("(.+)"\)', code, re.MULTILINE))
    points -= {"upgrade.copied", "upgrade.migrated"}  # see tests/integration/releases
    assert points
    assert points == set(re.findall(r'"([a-z.]+):[\d{]', matrix))
