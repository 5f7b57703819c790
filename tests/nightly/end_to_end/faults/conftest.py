"""The experiment of the fault matrix, with its ledger in either database."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.commands.program import Program
from tests.support.faults.experiment import command, end_of, expected_heads

MakeProgram = Callable[[Path], Program]


@pytest.fixture(scope="module", params=["sqlite", "postgresql"])
def make_program(request: pytest.FixtureRequest, prefect_api: str) -> MakeProgram:
    """Return a function that makes a program with a ledger of its own."""

    def make(folder: Path) -> Program:
        environment = {"PREFECT_API_URL": prefect_api}
        if request.param == "postgresql":
            environment["QUORUMLAB_LEDGER_URL"] = request.getfixturevalue("postgres").create()
        return Program(folder, environment)

    return make


@pytest.fixture
def program(make_program: MakeProgram, tmp_path: Path) -> Iterator[Program]:
    made = make_program(tmp_path)
    yield made
    made.stop_all()


@pytest.fixture(scope="module")
def undisturbed(
    make_program: MakeProgram, tmp_path_factory: pytest.TempPathFactory
) -> dict[str, Any]:
    """Return what the experiment leaves behind without faults."""
    program = make_program(tmp_path_factory.mktemp("undisturbed"))
    done = program.run(*command(program))
    assert done.returncode == 0, done.stderr
    end = end_of(program)
    assert all(end[part] for part in ("block", "decision", "metrics", "mlflow", "vote"))
    assert end["heads"] == expected_heads()
    assert end["validation"]["success"]
    return end
