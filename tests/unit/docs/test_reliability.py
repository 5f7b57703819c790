"""The fault matrix is complete: each row names tests that exist, and each fault point is in one."""

from __future__ import annotations

import re

from tests.support.docs.pages import ROOT

FAULTS = ROOT / "tests/nightly/end_to_end/faults"


def test_the_matrix_names_every_fault_test_and_no_other() -> None:
    page = (ROOT / "docs" / "contributors" / "tests.md").read_text("utf-8")
    _, *rows = re.findall(r"(?m)^\| .+ \| (.+) \|$", page.partition("## Real faults")[2])
    names = tuple(re.findall(r"`(\w+)`", " ".join(rows)))
    code = "".join(path.read_text("utf-8") for path in FAULTS.glob("test_*.py"))
    tests = re.findall(r"(?m)^def test_(\w+)", code)
    assert tests
    assert [test for test in tests if not test.startswith(names)] == []
    assert [name for name in names if not any(test.startswith(name) for test in tests)] == []


def test_the_matrix_reaches_every_fault_point_of_the_code() -> None:
    code = "".join(
        path.read_text("utf-8")
        for part in ("flows", "tasks", "sim_core")
        for path in (ROOT / part).rglob("*.py")
    )
    matrix = "".join(
        (FAULTS / f"test_{name}.py").read_text("utf-8") for name in ("matrix", "outputs")
    )
    points = set(re.findall(r'^ +fault_point\("(.+)"\)', code, re.MULTILINE))
    points -= {
        "upgrade.copied",
        "upgrade.migrated",
    }  # see tests/integration/sim_core/ledger/earlier
    assert points
    assert points == set(re.findall(r'"([a-z.]+):[\d{]', matrix))
