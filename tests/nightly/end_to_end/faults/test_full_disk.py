"""A full file system: ledger, checkpoints, results, MLflow."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.commands.program import Program
from tests.support.faults.experiment import command, expected_heads, heads

PLAIN = ("orchestrator=none",)


def mount(folder: Path, options: str) -> None:
    subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", str(folder)], check=True)


@pytest.fixture
def program(tmp_path: Path) -> Iterator[Program]:
    """Return a program whose workspace is a file system of its own."""
    if os.geteuid() != 0:
        pytest.skip("mounting a small file system needs root")
    made = Program(tmp_path)
    made.workspace.mkdir()
    mount(made.workspace, "size=64k")
    yield made
    subprocess.run(["umount", "--lazy", str(made.workspace)], check=True)


@pytest.mark.parametrize("size", ["64k", "300k", "800k", "1500k", "2500k", "3000k", "3500k"])
def test_full_disk_ends_the_experiment_in_order(program: Program, size: str) -> None:
    """The sizes go from no room for a ledger to no room for MLflow's files."""
    mount(program.workspace, f"remount,size={size}")
    done = program.run(*command(program, *PLAIN))
    output = done.stdout + done.stderr
    assert done.returncode in (0, 1, 2), output  # 0: only files for MLflow are missing
    assert "Traceback" not in output
    assert "full" in output or "space" in output
    mount(program.workspace, "remount,size=100m")
    again = program.run(*command(program, *PLAIN))
    assert again.returncode == 0, again.stdout + again.stderr
    assert heads(program) == expected_heads()
    assert program.run("verify").returncode == 0
