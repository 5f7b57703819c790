"""Modules that have moved are found under the names that the releases gave them."""

import sys
from importlib import import_module

import pytest

import quorumlab.sim_core
from quorumlab.sim_core.compat.modules import MOVED, RENAMED_IN


@pytest.mark.parametrize(
    "name", [name for name in MOVED if name.startswith("quorumlab.") and MOVED[name]]
)
def test_old_module_has_the_names_of_todays(name):
    old, first = import_module(name), import_module(f"quorumlab.{MOVED[name][0]}")
    public = {key: value for key, value in vars(first).items() if not key.startswith("_")}
    assert {key: getattr(old, key) for key in public} == public


def test_renamed_members_keep_their_old_names():
    for module, names in RENAMED_IN.items():
        assert {old: getattr(import_module(module), old).__name__ for old in names} == names


def test_module_that_never_existed_is_not_found():
    with pytest.raises(ModuleNotFoundError, match=r"quorumlab\.tasks\.nothing"):
        import_module("quorumlab.tasks.nothing")


def test_member_that_left_its_module_is_still_found_there():
    old = import_module("quorumlab.sim_core.model_interface.provenance")
    today = import_module("quorumlab.sim_core.project_versions")
    assert old.ProjectVersions is today.ProjectVersions
    assert not hasattr(old, "Nothing")


@pytest.mark.parametrize(
    ("old", "today"),
    [
        ("sim_core.models.external.reuse", "sim_core.user_models.reuse"),
        ("sim_core.models.external.worker.hooks", "sim_core.user_models.model_process.hooks"),
        ("sim_core.network.traffic.base", "sim_core.built_in.engine.traffic.base"),
        ("flows.api", "flows.python.api"),
    ],
)
def test_module_of_a_moved_folder_is_not_executed_twice(old, today):
    assert import_module(f"quorumlab.{old}") is import_module(f"quorumlab.{today}")


def test_folder_that_git_leaves_behind_does_not_hide_the_moved_one(tmp_path, monkeypatch):
    (tmp_path / "network" / "traffic" / "__pycache__").mkdir(parents=True)
    monkeypatch.setattr(
        quorumlab.sim_core, "__path__", [*quorumlab.sim_core.__path__, str(tmp_path)]
    )
    for name in ("quorumlab.sim_core.network", "quorumlab.sim_core.network.traffic"):
        monkeypatch.delitem(sys.modules, name, raising=False)
    assert "synthetic" in import_module("quorumlab.sim_core.network.traffic").TRAFFIC
