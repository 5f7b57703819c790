"""Whatever executes the runs of an experiment, the ledger is the same."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.commands.inline import FORKED, ledger_rows, run_inline


@pytest.fixture(scope="module")
def expected(tmp_path_factory: pytest.TempPathFactory) -> dict[str, list[Any]]:
    """Return the ledger of the experiment when this process executes it."""
    workspace = tmp_path_factory.mktemp("inline")
    run_inline(workspace, *FORKED)
    return ledger_rows(workspace)


@pytest.mark.nightly_except("two Ray workers")
@pytest.mark.parametrize(
    "executor",
    [
        ("executor=auto", "executor.min_nodes=1", "executor.num_cpus=2"),
        ("executor=ray_cluster", "executor.min_nodes=1000", "executor.num_cpus=2"),
    ],
    ids=["two Ray workers", "processes, for a network that is too small for a cluster"],
)
def test_executors_leave_the_same_ledger(
    tmp_path: Path, expected: dict[str, list[Any]], executor: tuple[str, ...]
) -> None:
    outcome = run_inline(tmp_path, *FORKED, "validation.mode=strict", *executor)
    assert outcome.counts["finished"] == 6
    assert ledger_rows(tmp_path) == expected
