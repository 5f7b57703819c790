"""Room for a run on a cluster and on this machine, and what a cluster cannot be given."""

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.errors import ConfigurationError, ServiceUnavailable, UserError
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.settings import ExecutorConfig
from quorumlab.sim_core.system.machine.operating_system import usable_memory_mb
from quorumlab.sim_core.user_models.cluster import requirement_lines
from quorumlab.tasks.executors.open_executor import _fitting
from quorumlab.tasks.executors.ray.capacity import Capacity
from quorumlab.tasks.executors.ray.start import link_to_cluster


def node(cpus, memory_mb=1_000, **more):
    return {"Alive": True, "Resources": {"CPU": cpus, "memory": memory_mb * 2**20}} | more


def test_a_run_needs_its_cpus_and_memory_on_one_living_node():
    nodes = [node(3), node(3), node(8, 500), node(8, Alive=False)]
    assert Capacity(Needs(2, 400), None, print).runs_at_once(nodes) == 3
    with pytest.raises(ServiceUnavailable, match=r"4 CPUs and 600 MiB.*8 CPUs and 500 MiB"):
        Capacity(Needs(4, 600), None, print).check(nodes)


@pytest.mark.parametrize(
    ("before", "nodes", "wait"),
    [
        ([], [node(0)], None),
        ([], [node(1, Labels={"ray.io/node-group": "small"})], None),
        ([node(4)], [node(1)], None),
        ([], [node(1)], 1_800),
    ],
    ids=["empty", "autoscaled", "lost", "asked"],
)
def test_cluster_that_may_grow_is_waited_for_with_one_warning(before, nodes, wait):
    warnings, now = [], 0
    capacity = Capacity(Needs(4), wait, warnings.append, lambda: now)
    capacity.runs_at_once(before)
    capacity.check(nodes)
    now = 1_799
    capacity.check(nodes)
    assert len(warnings) == 1
    now = 1_800
    with pytest.raises(ServiceUnavailable):
        capacity.check(nodes)


@pytest.mark.parametrize(("needs", "workers"), [(Needs(), 8), (Needs(3), 2), (Needs(1, 10**9), 1)])
def test_this_machine_starts_as_many_workers_as_runs_fit(needs, workers):
    assert _fitting(ExecutorConfig(num_cpus=8), needs).num_cpus == workers


def test_memory_is_that_of_the_container(tmp_path):
    (tmp_path / "memory.max").write_text(f"{64 * 2**20}\n")
    assert usable_memory_mb(tmp_path) == 64


def test_ray_client_is_refused_with_the_alternative(monkeypatch):
    with pytest.raises(ConfigurationError, match="ray start --address"):
        compose_experiment(["executor=ray_cluster", "executor.address=ray://127.0.0.1:9"])
    monkeypatch.setenv("RAY_ADDRESS", "ray://127.0.0.1:9")
    with pytest.raises(UserError, match="ray start --address"), link_to_cluster("auto", Needs()):
        pass


def test_requirements_are_read_as_pip_would(tmp_path):
    text = "\ufeff# ours\r\nmesa>=3 # agents\r\n\r\nquorumlab[all]\r\nsimpy==4 \\\r\n--hash=sha256:0\r\n"
    (tmp_path / "a.txt").write_text(text, "utf-8")
    (tmp_path / "wide.txt").write_text("mesa", "utf-16")
    expected = ["mesa>=3", "simpy==4  --hash=sha256:0", "quorumlab-example"]
    assert requirement_lines(["a.txt", "quorumlab-example"], tmp_path) == expected
    for wrong in ("b.txt", "wide.txt", "-e ."):
        with pytest.raises(ConfigurationError, match="requirements: "):
            requirement_lines([wrong], tmp_path)
