"""One seed hangs, one raises an error and one runs out of memory. All other runs finish."""

import pytest

from tests.support.commands.program import Program
from tests.support.commands.troubled_sweep import follow_troubled_sweep
from tests.support.services.ray_cluster import ray_cluster


@pytest.mark.nightly
def test_status_and_logs_explain_each_on_two_nodes_without_a_shared_folder(tmp_path):
    (project := tmp_path / "driver" / "project").mkdir(parents=True)
    with ray_cluster() as cluster:
        for _ in range(2):
            cluster.add_node(hidden=project.parent)
        program = Program(project, cluster.environment | {"RAY_ADDRESS": cluster.address})
        try:
            follow_troubled_sweep(program, tmp_path, "executor=ray_cluster")
        finally:
            program.stop_all()
