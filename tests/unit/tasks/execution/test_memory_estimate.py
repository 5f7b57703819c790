"""What does not fit into memory is refused before it starts."""

from __future__ import annotations

from typing import Any

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.launching.launch import prepare
from quorumlab.sim_core.built_in.adapter.dry_run import COPIES, estimated_mb
from quorumlab.sim_core.built_in.adapter.model import NetworkExperiment
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.methods.choice import first_plan, planner_of
from quorumlab.sim_core.methods.planner import Planner
from quorumlab.sim_core.settings import ExecutorConfig
from quorumlab.sim_core.system.machine.operating_system import MIB
from quorumlab.tasks.executors.capacity import n_workers, refuse_what_does_not_fit


def model(nodes: int, **groups: Any) -> NetworkConfig:
    return NetworkConfig.model_validate({"simulation": {"nodes": nodes, "steps": 3}, **groups})


@pytest.mark.parametrize(
    "groups",
    [
        {},
        {"detector": {"kind": "half_space_trees"}},
        {"dissemination": {"kind": "push", "latency": 3}},
        {"traffic": {"kind": "gaussian", "features": 7}, "response": {"blacklist_capacity": 100}},
        {"intervention": {"step": 1, "adversary": {"kind": "flipper", "share": 0.9}}},
    ],
)
def test_estimate_is_the_size_of_the_network(groups: dict[str, Any]) -> None:
    config = model(1_500, **groups)
    size = sum(array.nbytes for array in SimulatedNetwork(config).state.to_arrays().values())
    assert estimated_mb(config) == pytest.approx(COPIES * size / MIB, rel=0.01)


def test_estimate_contains_the_edges() -> None:
    joined = model(100_000, topology={"kind": "random", "mean_degree": 1_000})
    assert estimated_mb(joined) > estimated_mb(model(100_000)) + 4_000


def test_runs_that_do_not_fit_at_once_are_refused() -> None:
    config = model(50_000)
    each = estimated_mb(config)
    two = ExecutorConfig(kind="processes", num_cpus=2)
    refuse_what_does_not_fit([config], 1, two, each * 1.01)
    with pytest.raises(ConfigurationError, match="size 50,000"):
        refuse_what_does_not_fit([config], 1, two, each * 0.99)
    with pytest.raises(ConfigurationError, match="2 at once"):
        refuse_what_does_not_fit([config], 5, two, each * 1.99)
    many = ExecutorConfig(kind="processes", num_cpus=4_096)
    with pytest.raises(ConfigurationError, match="this machine"):
        refuse_what_does_not_fit([model(1_000_000)], 5_000, many, None)


def test_edge_refuses_what_needs_more_than_a_small_machine() -> None:
    config, points = compose_experiment(["profile=edge", "simulation.nodes=200000"])
    with pytest.raises(ConfigurationError, match=r"limits\.max_estimated_mb allows"):
        prepare(config, points)


def test_partitioned_network_uses_several_workers_for_one_run() -> None:
    assert n_workers(ExecutorConfig(num_cpus=8, partitions=4)) == 2
    assert n_workers(ExecutorConfig(num_cpus=2, partitions=4)) == 1


def test_very_many_points_must_fit_into_memory() -> None:
    def planner(megabytes: int) -> Planner:
        settings = {"experiment": {"replicates": 1}, "limits": {"max_estimated_mb": megabytes}}
        return planner_of(NetworkExperiment.model_validate(settings))

    planner(1_000).check_run_limit(100_000)
    with pytest.raises(ConfigurationError, match=r"500,000 points need .* limits.max_estimated_mb"):
        planner(1_000).check_run_limit(500_000)
    planner(32_000).check_run_limit(500_000)


def test_more_runs_than_the_limit_are_refused() -> None:
    settings = {"simulation": {"steps": 30}, "experiment": {"replicates": 4}}
    first_plan(NetworkExperiment.model_validate(settings | {"limits": {"max_runs": 4}}), [])
    with pytest.raises(ConfigurationError, match=r"limits\.max_runs"):
        first_plan(NetworkExperiment.model_validate(settings | {"limits": {"max_runs": 3}}), [])
