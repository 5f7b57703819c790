"""Turn `executor=slurm` into an executor for the nodes of the current job.

A job on one node uses worker processes. If a job has several nodes, or is joined by smaller jobs
(`executor.jobs`), this module starts a Ray cluster that lasts as long as the job:

1. One `srun` starts `node.py` on every node. The node of the driver becomes Ray's head.
2. The head prints `READY` or `FAILED`, which the driver reads from the output of `srun`.
3. The experiment runs as on any other Ray cluster.
4. The driver closes the standard input of `srun`, which stops Ray on every node.

The options of `srun` keep the job alive when a node dies, so that the other nodes can finish the runs.
"""

from __future__ import annotations

import os
import re
import secrets
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.settings import ExecutorConfig

READY = "the head is ready"
FAILED = "the head has failed"
WAIT_SECONDS = 300.0
STOP_SECONDS = 20.0


def cpus_of_this_node() -> int:
    """Return the number of CPUs that the job has on this node.

    SLURM lists the CPU counts of all nodes in a compressed form, such as `8(x2),4`.
    """
    groups = re.findall(r"(\d+)(?:\(x(\d+)\))?", os.environ["SLURM_JOB_CPUS_PER_NODE"])
    cpus_per_node = [int(n) for n, times in groups for _ in range(int(times or 1))]
    return cpus_per_node[int(os.environ.get("SLURM_NODEID", "0"))]


def memory_of_the_job() -> int:
    """Return the job's memory on this node in MiB, or 0 if SLURM sets no limit."""
    per_cpu = int(os.environ.get("SLURM_MEM_PER_CPU", "0"))
    return int(os.environ.get("SLURM_MEM_PER_NODE") or (per_cpu and per_cpu * cpus_of_this_node()))


def memory_of_this_node() -> int:
    """Return the memory in MiB that runs may use on this node, or 0 if SLURM sets no limit."""
    total = memory_of_the_job()
    return max(0, total - int(os.environ.get("QUORUMLAB_RESERVE_MB") or min(total // 4, 2048)))


@contextmanager
def executor_on_nodes(asked: ExecutorConfig, logs: Path) -> Iterator[ExecutorConfig]:
    """Yield the executor settings for this job, and run a Ray cluster if the job needs one.

    Args:
        asked: The executor settings that the user has requested.
        logs: The folder to which Ray's logs are copied if Ray fails.

    Raises:
        ServiceUnavailable: Ray does not start.
    """
    n_nodes = int(os.environ["SLURM_JOB_NUM_NODES"])
    if not (asked.submits_job or asked.uses_other_machines) or asked.address != "auto":
        yield asked
    elif n_nodes == 1 and asked.partitions == 1 and not asked.jobs:
        n_cpus = min(cpus_of_this_node(), asked.num_cpus or sys.maxsize)
        yield asked.model_copy(update={"kind": "processes", "num_cpus": n_cpus})
    else:
        changes: dict[str, object] = {"kind": "ray_cluster"}
        if asked.wait_seconds is None:
            changes["wait_seconds"] = WAIT_SECONDS
        if asked.jobs:  # small jobs can help only through Ray
            changes["min_nodes"] = None
        with _ray(n_nodes, logs) as address:
            yield asked.model_copy(update=changes | {"address": address})


@contextmanager
def _ray(n_nodes: int, logs: Path) -> Iterator[str]:
    """Start Ray on the job's nodes, and yield its address.

    Other jobs may share the nodes, so the cluster has its own token, ports and folder.
    """
    with socket.create_server(("127.0.0.1", 0)) as free_socket:
        address = f"{socket.gethostname()}:{free_socket.getsockname()[1]}"
    os.environ |= {"RAY_AUTH_MODE": "token", "RAY_AUTH_TOKEN": secrets.token_hex(32)}
    os.environ["RAY_TMPDIR"] = f"/tmp/ray-{secrets.token_hex(4)}"  # noqa: S108
    step = [
        *("srun", f"--nodes={n_nodes}", f"--ntasks={n_nodes}", "--ntasks-per-node=1", "--whole"),
        *("--cpu-bind=none", "--export=ALL", "--no-kill", "--kill-on-bad-exit=0", "--wait=0"),
        *(sys.executable, "-P", "-m", "quorumlab.flows.slurm.node"),
        *(address, os.environ["SLURMD_NODENAME"], str(logs)),
    ]
    pipe = subprocess.PIPE
    with subprocess.Popen(step, stdin=pipe, stdout=pipe, text=True) as nodes:  # noqa: S603
        try:
            lines = (line.strip() for line in nodes.stdout or ())
            if next((line for line in lines if line in (READY, FAILED)), FAILED) != READY:
                raise ServiceUnavailable(
                    f"Ray has not started in this job. Its logs are in {logs}. "
                    "With --nodes=1 and without executor.jobs, a job needs no Ray"
                )
            yield address
        finally:
            with suppress(subprocess.TimeoutExpired):  # a dead node does not answer
                nodes.communicate(timeout=STOP_SECONDS)  # closing stdin stops the nodes
            nodes.kill()
