"""The wheel without extras, in an empty environment and folder."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

from tests.support.commands.installed import install
from tests.support.commands.program import Program
from tests.support.docs.pages import ROOT

MAX_PLAIN_PACKAGES = 21


@pytest.fixture(scope="module")
def plain(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Program:
    """Return `quorumlab` without extras."""
    return install(wheel, tmp_path_factory.mktemp("plain"))


def test_plain_package_compares_a_table_with_few_dependencies(plain: Program) -> None:
    rows = ["kind,f1,noise", "a,1,1", "a,2,5", "a,1,3", "b,8,2", "b,9,6", "b,8,2"]
    (plain.folder / "results.csv").write_text("\n".join(rows))
    done = plain.run("compare", "results.csv", "--json", "report.json")
    assert done.returncode == 0, done.stderr
    f1, noise = json.loads((plain.folder / "report.json").read_text())["comparisons"]
    assert f1["verdict"] == "higher"
    assert noise["replicates_needed"] > 3
    packages = list(plain.command.parents[1].glob("lib/*/site-packages/*.dist-info"))
    assert 1 < len(packages) <= MAX_PLAIN_PACKAGES


@pytest.mark.parametrize("command", ["run", "up", "doctor", "compare results.parquet"])
def test_plain_package_names_the_missing_extra(plain: Program, command: str) -> None:
    (plain.folder / "results.parquet").write_bytes(b"PAR1")
    refused = plain.run(*command.split())
    assert refused.returncode == 2
    (line,) = refused.stderr.splitlines()
    assert "quorumlab[all]" in line


def test_version_matches_citation_and_changelog(plain: Program) -> None:
    version = yaml.safe_load((ROOT / "CITATION.cff").read_text())["version"]
    assert plain.run("--version").stdout.split() == ["quorumlab", version]
    assert f"## {version}" in (ROOT / "CHANGELOG.md").read_text()
