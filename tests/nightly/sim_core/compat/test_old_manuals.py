"""The README and the Python examples of each release, from git's history, with today's program."""

import re
import subprocess
import sys

import pytest

from tests.support.docs.pages import ROOT, blocks_of, execute, follow_page


def released(commit, path, folder):
    shown = subprocess.run(
        ["git", "show", f"{commit}:{path}"], cwd=ROOT, capture_output=True, text=True
    )
    if shown.returncode:
        pytest.skip(f"needs the whole history: {shown.stderr}")
    page = folder / "page.md"
    page.write_text(
        re.sub(r"(?m)^\.venv/bin/quorumlab up.*", "make", shown.stdout)
    )  # see test_up.py
    return page


def test_readme_of_the_first_release(program, tmp_path):
    output = follow_page(program, released("ab4ed16", "README.md", tmp_path))
    assert "share 0.2 is worse" in output
    assert "+26" in output  # it showed +0.261


def test_readme_of_the_second_release(program, tmp_path):
    blocks = blocks_of(released("5c4aa13", "docs/guides/traffic.md", tmp_path))
    execute(program, sys.executable, "-c", next(b.text for b in blocks if b.language == "python"))
    output = follow_page(program, released("5c4aa13", "README.md", tmp_path))
    assert "speed 1.5 is better" in output
    assert "fast is better" in output


@pytest.mark.parametrize(
    ("commit", "path"),
    [
        ("ab4ed16", "docs/how-to/python.md"),
        ("5c4aa13", "docs/guides/python.md"),
        ("9c10224", "docs/guides/python.md"),
        ("cb6c1a75", "docs/guides/python.md"),
        ("e0139dfc", "docs/guides/python.md"),
        ("0f18191e", "docs/guides/python.md"),
        ("89b2842d", "docs/guides/python.md"),
        ("953cc4a6", "docs/guides/python.md"),
        ("c42d908e", "docs/guides/python.md"),
    ],
)
def test_python_examples(program, tmp_path, commit, path):
    assert "p_holm" in follow_page(program, released(commit, path, tmp_path))
