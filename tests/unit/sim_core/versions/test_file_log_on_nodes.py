"""A node of Ray records what its runs read only if it shares the workspace."""

from quorumlab.sim_core.versions.file_log import FileLog, opened_files


def test_empty_folder_at_the_path_of_the_workspace_is_left_alone(tmp_path, monkeypatch):
    monkeypatch.setenv("QUORUMLAB_VERSIONS", str(tmp_path / "shipped"))
    log = FileLog(tmp_path, "model.py")
    log.add("data.csv")
    assert list(tmp_path.iterdir()) == []
    (tmp_path / "versions").mkdir()
    log.add("data.csv")
    assert opened_files(tmp_path, "model.py") == {"data.csv"}
