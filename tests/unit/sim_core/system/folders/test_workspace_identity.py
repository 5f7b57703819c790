"""A workspace keeps its identity when it moves, and a copy gets its own."""

import os
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

from quorumlab.sim_core.errors import WorkspaceError
from quorumlab.sim_core.system.folders.workspace_identity import (
    FILE,
    provide_identity,
    read_identity,
)


@pytest.fixture
def first(tmp_path):
    (tmp_path / "first").mkdir()
    provide_identity(tmp_path / "first")
    return tmp_path / "first"


def to_another_disk(source, target):
    shutil.copytree(source, target)
    shutil.rmtree(source)


@pytest.mark.parametrize("move", [os.rename, to_another_disk])
def test_moved_workspace_keeps_its_identity_and_its_old_place_gets_another(first, tmp_path, move):
    identity = read_identity(first)
    move(first, tmp_path / "moved")
    first.mkdir()
    assert provide_identity(first).id != identity.id
    assert provide_identity(tmp_path / "moved") == identity
    assert read_identity(shutil.copytree(tmp_path / "moved", tmp_path / "copy")) is None


@pytest.mark.parametrize("sign", ["the original stays", "a new time", "another user"])
def test_copy_gets_its_own_identity(first, tmp_path, monkeypatch, sign):
    identity, copy = read_identity(first), shutil.copytree(first, tmp_path / "copy")
    if sign != "the original stays":
        first = first.rename(tmp_path / "out of sight")
    if sign == "a new time":
        os.utime(copy / FILE, (0, 0))
    if sign == "another user":
        monkeypatch.setenv("LOGNAME", "a colleague")
    assert provide_identity(copy).copied_from == (identity.id,)
    assert provide_identity(copy) == provide_identity(copy) != identity
    assert provide_identity(first) == identity


def test_commands_that_start_at_once_agree(tmp_path):
    with ThreadPoolExecutor(8) as pool:
        assert len(set(pool.map(provide_identity, [tmp_path] * 8))) == 1


def test_reading_writes_nothing(tmp_path):
    assert read_identity(tmp_path) is None
    assert list(tmp_path.iterdir()) == []


def test_damaged_file_is_named_and_kept(first):
    (first / FILE).write_text("{")
    with pytest.raises(WorkspaceError, match=FILE):
        provide_identity(first)
    assert (first / FILE).read_text() == "{"
