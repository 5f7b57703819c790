"""A workspace is copied from Windows to Linux, or the other way."""

import json

import pytest

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.schema import dump_for_key
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.sim_core.versions.version import File, Version


@pytest.mark.parametrize("then", ["C:/Users/ann/sir", "/home/ann/sir"])
def test_project_is_found_around_its_workspace(tmp_path, then):
    file = File(sha256="0" * 64, meaning="", is_copied=False)
    stored = Version(root=then, start=then, workspace=f"{then}/workspace", files={"m.py": file})
    frozen = content_hash(dump_for_key(stored))
    store = VersionStore(tmp_path / "workspace")
    store.folder.mkdir(parents=True)
    (store.folder / f"{frozen}.json").write_text(json.dumps(stored.model_dump(mode="json")))
    (tmp_path / "m.py").touch()
    found = store.version(frozen)
    assert (store.root_of(found), store.start_of(found), found.id) == (tmp_path, tmp_path, frozen)
    assert found.root.root, "it is not taken for an archive's relative path"
