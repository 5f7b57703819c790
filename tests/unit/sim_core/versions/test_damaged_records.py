"""The workspace's records of versions are damaged."""

import json

import pytest

from quorumlab.sim_core.errors import WorkspaceError
from quorumlab.sim_core.versions.store import VersionStore

FROZEN = "0" * 64
FILE = {"sha256": "1" * 64, "meaning": "", "is_copied": False}


def version_with(name):
    return json.dumps({"root": "/p", "start": "/p", "workspace": "/p/w", "files": {name: FILE}})


@pytest.mark.parametrize("text", ["", '{"root": ', "[]", version_with("../m.py")])
def test_damaged_version_is_named(tmp_path, text):
    store = VersionStore(tmp_path)
    store.folder.mkdir(parents=True)
    file = store.folder / f"{FROZEN}.json"
    file.write_text(version_with("m.py"))
    assert list(store.version(FROZEN).files) == ["m.py"]
    file.write_text(text)
    with pytest.raises(WorkspaceError, match=f"{FROZEN}.json.* damaged"):
        store.version(FROZEN)
