"""A node of Ray records what its runs read only if it shares the workspace."""

from quorumlab.sim_core.versions.written import WrittenFiles


def test_empty_folder_at_the_path_of_the_workspace_is_left_alone(tmp_path, monkeypatch):
    monkeypatch.setenv("QUORUMLAB_VERSIONS", str(tmp_path / "shipped"))
    record = WrittenFiles(tmp_path, "model.py")
    record.add_input("data.csv")
    assert list(tmp_path.iterdir()) == []
    (tmp_path / "versions").mkdir()
    record.add_input("data.csv")
    assert record.histories()["data.csv"].is_read
