"""Files are made again if they or their origin have changed."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from quorumlab.tasks.report.files.generated import RECORD, GeneratedFiles


@pytest.fixture
def file(tmp_path: Path) -> Path:
    """Return a file that is noted as made."""
    path = tmp_path / "plots" / "curve.png"
    path.parent.mkdir()
    path.write_text("curve")
    made = GeneratedFiles(tmp_path, "origin", (path,))
    assert not made.are_current()
    made.note()
    assert GeneratedFiles(tmp_path, "origin").are_current()
    return path


def test_file_that_was_changed_or_deleted_is_made_again(tmp_path: Path, file: Path) -> None:
    status = file.stat()
    os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns + 100))
    assert not GeneratedFiles(tmp_path, "origin").are_current()
    file.unlink()
    assert not GeneratedFiles(tmp_path, "origin").are_current()


@pytest.mark.usefixtures("file")
def test_other_origin_makes_its_own(tmp_path: Path) -> None:
    assert not GeneratedFiles(tmp_path, "another origin").are_current()


@pytest.mark.usefixtures("file")
@pytest.mark.parametrize("content", ["", "[]", '{"made_of": 1, "files": 3}', "\0"])
def test_damaged_record_is_ignored(tmp_path: Path, content: str) -> None:
    (tmp_path / RECORD).write_text(content)
    assert not GeneratedFiles(tmp_path, "origin").are_current()
