"""The wheel without extras, in an empty environment and folder. The story runs studies with it."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path
from zipfile import ZipFile

import pytest
import yaml

from tests.support.commands.installed import install
from tests.support.commands.program import Program
from tests.support.docs.pages import ROOT


@pytest.fixture(scope="module")
def plain(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Program:
    """Return `quorumlab` without extras."""
    return install(wheel, tmp_path_factory.mktemp("plain"))


@pytest.mark.parametrize(
    ("arguments", "variables", "extra"),
    [
        ("run ledger=postgresql ledger.url=postgresql://me@127.0.0.1:1/runs", {}, "postgresql"),
        ("run profiling.kind=time", {}, "profilers"),
        ("run", {"OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:1"}, "traces"),
    ],
)
def test_missing_extra_is_named_before_the_work(plain, monkeypatch, arguments, variables, extra):
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    refused = plain.run(*arguments.split(), "simulation.steps=2", "experiment.replicates=2")
    assert refused.returncode == 2, refused.stderr
    assert f'pip install "quorumlab[{extra}]"' in " ".join(refused.stderr.split())
    assert not list(plain.folder.glob("workspace/experiments/*"))


def test_version_matches_citation_and_changelog(plain: Program) -> None:
    version = yaml.safe_load((ROOT / "CITATION.cff").read_text())["version"]
    assert plain.run("--version").stdout.split() == ["quorumlab", version]
    assert f"## {version}" in (ROOT / "CHANGELOG.md").read_text()


@pytest.fixture
def without_links(tmp_path: Path) -> Path:
    """Return a checkout as Git writes it on Windows: each link is a file that holds its target."""
    listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "-z"]
    for name in filter(None, subprocess.check_output(listing, cwd=ROOT, text=True).split("\0")):
        source, copy = ROOT / name, tmp_path / name
        copy.parent.mkdir(parents=True, exist_ok=True)
        if source.is_symlink():
            copy.write_text(str(source.readlink()))
        elif source.exists():
            shutil.copy(source, copy)
    return tmp_path


def contents_of(wheel: Path) -> dict[str, bytes]:
    with ZipFile(wheel) as archive:
        return {name: archive.read(name) for name in archive.namelist() if "RECORD" not in name}


@pytest.mark.nightly
def test_clone_without_links_builds_the_same_wheel(wheel: Path, without_links: Path) -> None:
    subprocess.run(
        [sys.executable, "-m", "hatchling", "build", "-t", "wheel"], cwd=without_links, check=True
    )
    built = contents_of(next(without_links.glob("dist/*.whl")))
    assert built == contents_of(wheel)
    assert not [name for name in built if name.endswith(".pth")]
    for name, source in {
        "quorumlab/prefect.yaml": "prefect.yaml",
        "quorumlab/work_pool.json": "deployments/work_pool.json",
    }.items():
        assert built[name] == (ROOT / source).read_bytes()
    public = {f"quorumlab/{each.name}" for each in ROOT.glob("deployments/package/quorumlab/*.py")}
    assert public <= built.keys()
    for folder in ("flows", "tasks", "sim_core"):
        for file in (ROOT / folder).rglob("*.py"):
            assert built[f"quorumlab/{file.relative_to(ROOT)}"] == file.read_bytes()


@pytest.mark.nightly
def test_clone_without_links_cannot_be_installed_in_place(without_links: Path) -> None:
    build = [
        sys.executable,
        "-c",
        "from hatchling.build import build_editable; build_editable('.')",
    ]
    done = subprocess.run(build, cwd=without_links, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert "git config core.symlinks true" in done.stderr
