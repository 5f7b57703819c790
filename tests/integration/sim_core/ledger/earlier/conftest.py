from __future__ import annotations

import json
import signal
import tarfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psycopg
import pytest

from tests.integration.sim_core.ledger.earlier.write_workspaces import ARCHIVES
from tests.support.commands.inline import call, own_environment
from tests.support.commands.program import Program


@dataclass(frozen=True)
class Old:
    """A workspace that a release wrote."""

    folder: Path
    expected: dict[str, Any]

    def call(self, *arguments: str) -> str:
        """Run a command that must succeed, and return all that it said."""
        done = call(*arguments, "--workspace", str(self.folder), columns=400)
        assert done.code == 0, done.out + done.err
        return done.out + done.err

    def die_at(self, fault: str) -> None:
        """Let a command open the workspace, and be killed at a fault point."""
        done = Program(self.folder.parent, {"QUORUMLAB_FAULT": fault}).run("status")
        assert done.returncode == -signal.SIGKILL, done


@pytest.fixture
def unpack(tmp_path, request, monkeypatch):
    """Return a function that unpacks an archive into the current folder."""

    def unpacked(name: str) -> Old:
        with tarfile.open(ARCHIVES / f"{name}.tar.xz") as archive:
            archive.extractall(tmp_path, filter="data")
        if name.endswith("postgresql"):
            restore(tmp_path, request.getfixturevalue("postgres").create().replace("+psycopg", ""))
        expected = json.loads((tmp_path / "expected.json").read_text())
        (tmp_path / "expected.json").unlink()  # or it would count as a new file of the project
        return Old(tmp_path / "workspace", expected)

    monkeypatch.chdir(tmp_path)
    with own_environment():
        yield unpacked


def restore(folder: Path, url: str) -> None:
    lines = (folder / "ledger.sql").read_text().splitlines()
    (folder / "ledger.sql").unlink()
    with psycopg.connect(url) as connection:  # without the commands of psql itself
        connection.execute("\n".join(line for line in lines if not line.startswith("\\")))
    settings = folder / "workspace" / "ledger.json"
    settings.write_text(json.dumps(json.loads(settings.read_text()) | {"url": url}))
