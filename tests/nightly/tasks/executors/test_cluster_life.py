"""A cluster grows and shrinks with a sweep, gives it its environment, and may lose its head."""

import re
import time

import psutil
import pytest

from tests.support.hosts.network import wait_until
from tests.support.services.ray_cluster import PATIENCE_SECONDS, ray_cluster
from tests.support.services.receivers import receiving
from tests.support.services.timed_project import QUICK, TimedProject, files_with, install_plugin

SECRET = "a-secret-of-22-letters"
ON_CLUSTER = "executor=ray_cluster"
DECISION = {1: r"Queue (\d+) new nodes", 2: r"Adding (\d+) node"}


@pytest.fixture
def project(tmp_path):
    made = []

    def make(name, cluster, **variables):
        variables |= cluster.environment | {"RAY_ADDRESS": cluster.address}
        made.append(TimedProject(tmp_path / name, tmp_path / name / "workspace", **variables))
        return made[-1]

    yield make
    for each in made:
        each.stop_all()


def await_workers(cluster, n_workers):
    end = time.monotonic() + 2 * PATIENCE_SECONDS
    while len(cluster.parts_of_head("raylet")) != 1 + n_workers:
        assert time.monotonic() < end
        time.sleep(0.5)


@pytest.mark.timeout(900)
@pytest.mark.parametrize("version", [1, 2])
def test_cluster_grows_at_once_and_shrinks_also_after_a_kill(project, monkeypatch, version):
    with receiving() as outside:  # a proxy that forwards nothing
        for name in ("http_proxy", "https_proxy"):
            monkeypatch.setenv(name, outside.address)
        monkeypatch.setenv("no_proxy", "127.0.0.1,localhost")
        with ray_cluster(autoscaler=version) as cluster:
            killed = project("killed", cluster)
            process = killed.sweep(2_000, 3_600, ON_CLUSTER)
            await_workers(cluster, 4)
            log = (cluster.folder / "session_latest/logs/monitor.log").read_text()
            decisions = [int(n) for n in re.findall(DECISION[version], log)]
            # While nodes start slowly, Ray may exceed its own limit of four, and then removes the rest.
            assert 4 in (decisions[0], sum(decisions[:2])), log
            assert psutil.Process(process.pid).num_threads() < 50
            assert len(killed.query("SELECT 1 FROM run WHERE state = 'running'")) < 50
            process.kill()
            await_workers(cluster, 0)
            finished = project("finished", cluster)
            process = finished.sweep(8, 1, ON_CLUSTER)
            await_workers(cluster, 4)
            assert len(finished.results(process)) == 8
            await_workers(cluster, 0)
        assert outside.received == []


def test_only_a_node_on_this_machine_has_the_commands_environment(project, monkeypatch, tmp_path):
    install_plugin(tmp_path / "of_node", 9_000)
    install_plugin(tmp_path / "of_command", 1_000)
    with ray_cluster() as cluster:
        with monkeypatch.context() as patch:
            patch.setenv("OF_SERVICE", "node")
            patch.setenv("PYTHONPATH", str(tmp_path / "of_node"))
            node = cluster.add_node()
        near = project("near", cluster, OF_COMMAND=SECRET)
        runs = near.results(near.sweep(2, 0, ON_CLUSTER))
        assert {(run["OF_COMMAND"], run["OF_SERVICE"]) for run in runs} == {(22, 0)}
        own = project("own", cluster, OF_COMMAND="abc", PYTHONPATH=str(tmp_path / "of_command"))
        process = own.start(
            "run",
            "model=probe",
            "experiment.name=own",
            "experiment.replicates=5",
            ON_CLUSTER,
            *QUICK,
        )
        assert {run["position"] for run in own.results(process)} == {1_003.5}
        cluster.kill(node)
        far = project("far", cluster, OF_COMMAND=SECRET)
        cluster.add_node(hidden=far.folder)
        wait_until(cluster.has_lost_a_node)  # otherwise the command would count on the first node
        refused = far.sweep(2, 0, ON_CLUSTER)  # without the variable, the runs would differ
        said = "".join(refused.communicate(timeout=PATIENCE_SECONDS))
        assert (refused.returncode, "$OF_COMMAND" in said, SECRET in said) == (3, True, False), said
        assert files_with(SECRET, cluster.folder) == []


@pytest.mark.parametrize("victim", ["gcs_server", "raylet", ""], ids=["gcs", "raylet", "all"])
def test_killed_head_ends_the_command_and_loses_nothing(project, victim):
    with ray_cluster() as cluster:
        cluster.add_node()
        calm, hit = project("calm", cluster), project("hit", cluster)
        process = hit.sweep(100, 0.5, ON_CLUSTER)
        hit.await_results(process, 4)
        for part in cluster.parts_of_head(victim):
            part.kill()
        began = time.monotonic()
        _, errors = process.communicate(timeout=PATIENCE_SECONDS)
        print(f"after {time.monotonic() - began:.0f} s: {errors}")
    assert process.returncode == 1
    assert "lost the connection to Ray" in errors
    resumed = hit.results(hit.sweep(100, 0.5, "executor.num_cpus=4"))
    expected = calm.results(calm.sweep(100, 0, "executor=inline"))
    assert [run["x"] for run in resumed] == [run["x"] for run in expected]
