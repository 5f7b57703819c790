"""Every protection in SECURITY.md names its tests."""

from __future__ import annotations

import re

from tests.pages import ROOT


def test_every_protection_has_a_test_that_exists() -> None:
    table = (ROOT / "SECURITY.md").read_text("utf-8").partition("## Protections")[2]
    rows = re.findall(r"^\| ([^|]+) \| (`.+`) \|$", table, flags=re.MULTILINE)
    assert len(rows) == table.count("\n| ") - 1, "a row without a test"
    sources = "\n".join(path.read_text("utf-8") for path in (ROOT / "tests").rglob("test_*.py"))
    names = {name for _, cell in rows for name in re.findall(r"`([^`]+)`", cell)}
    assert {name for name in names if f"def test_{name}(" not in sources} == set()
