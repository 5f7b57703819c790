"""The workflow's job for Windows does what the README tells users to do."""

import re
import tomllib
from pathlib import Path

import pytest
import yaml
from packaging.specifiers import SpecifierSet

ROOT = Path(__file__).parents[3]


@pytest.mark.parametrize("page", ["README.md", "docs/index.md"])
def test_first_commands_of_the_job_are_those_of_the_page(page):
    (lines,) = re.findall(r"(?s)```powershell\n(.*?)```", (ROOT / page).read_text("utf-8"))
    job = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text("utf-8"))["jobs"]["windows"]
    first = next(step for step in job["steps"] if "run" in step)
    assert first["run"] == lines
    assert first.get("shell", job["defaults"]["run"]["shell"]) == "powershell"
    version = re.match(r"py -(\S+) -m venv", lines)[1]
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    assert version in SpecifierSet(project["requires-python"])
