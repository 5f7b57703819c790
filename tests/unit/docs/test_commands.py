"""Commands of the documentation exist, and their configurations compose."""

from __future__ import annotations

from pathlib import Path

import nbformat
import pytest

from quorumlab.flows.assembly.compose import compose_experiment, compose_optimisation
from quorumlab.flows.cli.application import COMMANDS
from tests.support.docs.pages import PAGES, ROOT, WITH_PLUGINS, blocks_of, commands_of, name_of


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_commands_exist_and_compose(page: Path) -> None:
    for name, *argv in commands_of(page):
        assert name in COMMANDS
        if "--model" in argv or "model=voting" in argv:  # the latter is made by `init`
            continue  # a process of its own describes it, see tests/integration/docs
        if page.name in WITH_PLUGINS or any(word.startswith("+study=") for word in argv):
            continue  # studies are run by tests/nightly/docs/test_studies.py
        if name == "run":
            overrides = [word for word in argv if not word.startswith("-")]
            compose_experiment(overrides, multirun="-m" in argv)
        if name == "optimise":
            compose_optimisation(argv)


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_make_targets_exist(page: Path) -> None:
    for target, *_ in commands_of(page, "make"):
        assert f"\n{target}:" in (ROOT / "Makefile").read_text("utf-8")


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_skipped_blocks_name_the_test_that_runs_them(page: Path) -> None:
    for block in blocks_of(page):
        assert block.language not in ("sh", "shell", "console"), "only `bash` blocks are run"
        if test := block.mark:
            path, _, name = test.partition("::")
            assert f"\ndef {name}(" in (ROOT / path).read_text("utf-8"), test


def test_notebooks_are_kept_without_outputs() -> None:
    notebooks = list((ROOT / "docs" / "notebooks").glob("*.ipynb"))
    assert notebooks
    for path in notebooks:
        cells = nbformat.read(path, as_version=4).cells
        assert not [cell for cell in cells if cell.get("outputs") or cell.get("execution_count")]
