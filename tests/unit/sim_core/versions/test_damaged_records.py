"""The workspace's records of versions and deliveries are damaged, or cannot be written."""

import json

import pytest

from quorumlab.sim_core.errors import FileWriteError, WorkspaceError
from quorumlab.sim_core.versions.delivering.pending import DeliveryRecord
from quorumlab.sim_core.versions.store import VersionStore
from tests.support.faults.refusals import refused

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


@pytest.mark.parametrize("text", ["", "[]", "{}", '{"entries": [{}]}'])
def test_damaged_list_of_pending_outputs_is_named(tmp_path, text):
    file = tmp_path / "deliveries" / "pending" / "run"
    file.parent.mkdir(parents=True)
    file.write_text(text)
    with refused(WorkspaceError, "run is damaged. Delete it"):
        DeliveryRecord(tmp_path).pending("run")


def test_file_in_place_of_the_folder_of_deliveries_is_named(tmp_path):
    (tmp_path / "deliveries").touch()
    with refused(FileWriteError, "deliveries"), DeliveryRecord(tmp_path).locked():
        pass
