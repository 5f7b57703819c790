"""One network in several parts gives the same bits as in one piece."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine import node_partition
from quorumlab.sim_core.built_in.engine.partitioning import PartitionReplica
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.built_in.engine.state import State
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.simulation import ExecutionOptions

MakeConfig = Callable[..., NetworkConfig]
LIVELY: dict[str, Any] = {
    "simulation": {"nodes": 200, "flows_per_node": 12, "steps": 16},
    "adversary": {"kind": "poisoner", "share": 0.2},
    "churn": {"crash_rate": 0.05},
    "metrics": {"from_step": 2},
}
WORM = {"family": "worm", "start": 1, "duration": 12, "flow_share": 0.5, "spread": "worm"}
VARIANTS: dict[str, dict[str, Any]] = {
    "ledger": {},
    "gossip": {"dissemination": {"kind": "push_pull"}, "detector": {"kind": "mahalanobis"}},
    "worm": {
        "traffic": {"campaigns": [WORM | {"transmission": 0.02}]},
        "detector": {"kind": "isolation_forest", "refit_every": 4, "trees": 10, "window": 64},
    },
    "competence": {"detector": {"kind": "cusum"}, "voting": {"mode": "competence"}},
}


class Elsewhere:
    """A part in another process: what it is sent cannot be written, as after a journey."""

    def __init__(self, kind: type[PartitionReplica], options: dict[str, Any]) -> None:
        self._replica = kind(options)

    def submit(self, method: str, *arguments: Any) -> Callable[[], Any]:
        for argument in arguments:
            for array in vars(argument).values() if hasattr(argument, "step") else [argument]:
                if isinstance(array, np.ndarray):
                    array.setflags(write=False)
        result = getattr(self._replica, method)(*arguments)
        return lambda: result


def network_of(config: NetworkConfig, n_parts: int, state: Any = None) -> SimulatedNetwork:
    options = ExecutionOptions("all", n_parts, Elsewhere)
    return SimulatedNetwork(config, seed=5, state=state, options=options)


def state_after(network: SimulatedNetwork, steps: int = 16) -> dict[str, bytes]:
    """Return the whole state, and the digests of the last step."""
    for _ in range(steps):
        network.step()
    arrays = {name: array.tobytes() for name, array in network.collect().to_arrays().items()}
    return arrays | {"digests": b"".join(network.digests[0])}


@pytest.mark.parametrize("variant", VARIANTS)
def test_any_number_of_parts_gives_the_same_bits(make_config: MakeConfig, variant: str):
    config = make_config(**(LIVELY | VARIANTS[variant]))
    whole = state_after(SimulatedNetwork(config, seed=5))
    for n_parts in (2, 9):
        assert state_after(network_of(config, n_parts)) == whole


def test_run_goes_on_from_a_checkpoint_of_another_number_of_parts(make_config: MakeConfig):
    config = make_config(**LIVELY)
    network = network_of(config, 3)
    found = state_after(network, 4)
    for n_parts in (2, 1, 4):
        network = network_of(config, n_parts, State.from_arrays(network.collect().to_arrays()))
        found = state_after(network, 4)
    assert found == state_after(network_of(config, 1))


def test_size_of_chunks_changes_no_bit(make_config: MakeConfig, monkeypatch: pytest.MonkeyPatch):
    config = make_config(**LIVELY)
    expected = state_after(network_of(config, 1))
    monkeypatch.setattr(node_partition, "CHUNK_FLOATS", 1)
    assert state_after(network_of(config, 1)) == expected


def test_one_detector_for_all_nodes_cannot_be_cut(make_config: MakeConfig):
    config = make_config(**LIVELY, dissemination={"kind": "centralised"})
    with pytest.raises(ConfigurationError, match=r"executor\.partitions"):
        network_of(config, 2)
