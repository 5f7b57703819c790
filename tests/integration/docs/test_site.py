"""The documentation builds as a site that loads nothing from elsewhere."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.docs.pages import ROOT

LOADED = re.compile(r"<(?:script|img|iframe|source)\b[^>]*\bsrc=\"([^\"]+)\"")
STYLES = re.compile(r"<link\b[^>]*\brel=\"(?:stylesheet|preconnect|icon)\"[^>]*>")


@pytest.mark.nightly
def test_site_is_complete_and_loads_nothing_from_elsewhere(tmp_path: Path) -> None:
    config = ["--config-file", "deployments/mkdocs.yml", "--site-dir", str(tmp_path)]
    done = subprocess.run(
        [sys.executable, "-m", "mkdocs", "build", "--strict", *config],
        cwd=ROOT,
        env={**os.environ, "NO_MKDOCS_2_WARNING": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    pages = list(tmp_path.rglob("*.html"))
    sources = [path for path in (ROOT / "docs").rglob("*.md") if path.parent.name != "decisions"]
    assert len(pages) > len(sources)
    for page in pages:
        text = page.read_text("utf-8")
        places = [*LOADED.findall(text), *STYLES.findall(text)]
        assert [place for place in places if "//" in place] == [], page.name
    api = (tmp_path / "reference" / "api.html").read_text("utf-8")
    source = (ROOT / "docs" / "reference" / "api.md").read_text("utf-8")
    names = re.findall(r"^::: (\S+)$", source, re.MULTILINE)
    assert [name for name in names if f'id="{name}"' not in api] == []
