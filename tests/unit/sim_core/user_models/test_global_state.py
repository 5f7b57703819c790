"""Which variables of modules a checkpoint restores."""

import quorumlab.mesa
from quorumlab.sim_core.model_process.checkpoints.global_state import set_variables


def test_checkpoint_of_another_release_does_not_change_quorumlab(monkeypatch):
    homes = dict(quorumlab.mesa._HOMES)
    monkeypatch.setattr(quorumlab.mesa, "_HOMES", homes)
    set_variables({("quorumlab.mesa", "_HOMES"): {"AnomalyAgent": "anomaly.agents"}})
    assert quorumlab.mesa._HOMES is homes
