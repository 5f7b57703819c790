"""Add an array of small jobs to the Ray cluster of an experiment's job.

Many sites start small jobs much sooner than one large job. Take this command as an example:

    quorumlab run +study=big executor=slurm executor.jobs=50 executor.sbatch="-c4 --time=1:00:00"

1. The login host computes the array's options, lets SLURM check them, and stores them with the job.
2. The driver's job starts Ray's head, and then submits the array. Because of this order, no small
   job holds CPUs while the driver is still in the queue, and the array inherits the head's address
   and token as environment variables.
3. Each small job becomes a node of the cluster when SLURM starts it (`array_job.py`). The
   driver treats it as an ordinary node that can join and leave at any time.
   There are no shards, and no results to merge.
4. The driver cancels the array when its own allocation ends. If the driver's job is requeued, it
   submits a new array in its next allocation.

All small jobs that belong to the same driver's job share one name, by which they are counted and
cancelled. So it does not matter that a site's `MaxArraySize` may spread them over several arrays.
"""

from __future__ import annotations

import math
import os
import shlex
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from quorumlab.flows.slurm import client
from quorumlab.flows.slurm.jobs import Job
from quorumlab.flows.slurm.memory import memory_options
from quorumlab.flows.slurm.options import (
    USUAL_OPTIONS,
    Option,
    largest_run_mb,
    parse_options,
    value_of,
    words_of,
)
from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.sim_core.errors import ConfigurationError, ServiceUnavailable, UserError
from quorumlab.sim_core.runs.activity import ActivityFiles
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.sim_core.system.folders.project import project_folder

ONLY_FOR_THE_DRIVER = ("begin", "chdir", "dependency", "error", "hold", "output", "wait")
"""Options in `executor.sbatch` that the array does not inherit."""
REFUSED_FOR_THE_ARRAY = {
    "wait": "the driver would wait for the small jobs to end before it gives them any work",
    "clusters": "the small jobs run on the driver's cluster",
}


def array_commands(executor: ExecutorConfig, plan: Plan, job: Job) -> list[list[str]]:
    """Return the options of `sbatch` for each array. Without `executor.jobs`, the list is empty.

    Raises:
        ConfigurationError: the options cannot be used, or the site allows no arrays.
    """
    if not executor.jobs:
        return []
    driver = parse_options(executor.sbatch, "executor.sbatch")
    chosen = _array_options(executor.array_sbatch) if executor.array_sbatch else _inherited(driver)
    clusters = value_of(driver, "clusters")
    user_options = words_of(chosen, without=["clusters", "export", "job-name", "nodes"])
    if clusters:
        user_options.append(f"--clusters={clusters}")
    # The head's address and token reach the small jobs as environment variables.
    assignments = [part for part in value_of(chosen, "export").split(",") if "=" in part]
    options = [
        *USUAL_OPTIONS,
        f"--chdir={job.ray_logs}",
        "--output=job-%A_%a.out",
        *memory_options(user_options, largest_run_mb(plan.configs)),
        *user_options,
        "--nodes=1",
        f"--export={','.join(['ALL', *assignments])}",
        f"--job-name={name_of_array(job)}",
    ]
    limit = client.max_array_size(clusters or os.environ.get("SBATCH_CLUSTERS"))
    sizes = array_sizes(executor.jobs, limit)
    return [[*options, f"--array=0-{size - 1}"] for size in sizes]


def array_sizes(n_jobs: int, limit: int | None) -> list[int]:
    """Spread jobs over as few arrays as a site's limit allows.

    >>> array_sizes(10, limit=4)
    [4, 4, 2]

    Raises:
        ConfigurationError: the limit is 0.
    """
    if limit == 0:
        raise ConfigurationError(
            "this cluster allows no job arrays. Remove this setting, and ask for more CPUs or "
            "nodes in executor.sbatch",
            key="executor.jobs",
        )
    size = limit or n_jobs
    return [min(size, n_jobs - first) for first in range(0, n_jobs, size)]


def _array_options(array_sbatch: str) -> list[Option]:
    key = "executor.array_sbatch"
    options = parse_options(array_sbatch, key)
    for option in options:
        if reason := REFUSED_FOR_THE_ARRAY.get(option.name):
            raise ConfigurationError(f"{reason}. Leave out {shlex.join(option.words)}", key=key)
    return options


def _inherited(driver: Sequence[Option]) -> list[Option]:
    """Return the options that give a small job the resources of one node of the driver's job."""
    options = [option for option in driver if option.name not in ONLY_FOR_THE_DRIVER]
    n_nodes = value_of(driver, "nodes").partition("-")[0]
    n_tasks = value_of(driver, "ntasks")
    if n_nodes.isdecimal() and n_tasks.isdecimal():
        share = str(math.ceil(int(n_tasks) / max(1, int(n_nodes))))
        options = [option for option in options if option.name != "ntasks"]
        options.append(Option("ntasks", share, (f"--ntasks={share}",)))
    return options


def name_of_array(job: Job) -> str:
    """Return the SLURM job name that all small jobs of `job` share."""
    return f"quorumlab-array-{job.folder.name}"


def array_script(job: Job) -> str:
    """Return the script of a small job."""
    command = [sys.executable, "-P", "-m", "quorumlab.flows.slurm.array_job", str(job.folder)]
    folder = shlex.quote(str(project_folder()))
    return f"#!/bin/sh\ncd {folder} || exit\nexec {shlex.join(command)}\n"


@contextmanager
def submitted_array(job: Job, address: str, warn: Callable[[str], None]) -> Iterator[None]:
    """Keep a job's array in the queue during the `with` block.

    The small jobs of the array join the Ray cluster at `address`.

    If SLURM rejects the array, the driver's job warns and continues with its own CPUs.

    Args:
        job: The driver's job.
        address: The address of Ray's head node, as HOST:PORT.
        warn: A function that is called with the message of each warning.
    """
    commands = job.arrays
    if not commands:
        yield
        return
    # A killed driver can leave a stale activity file with no waiting runs, which would make the
    # small jobs exit.
    ActivityFiles(job.workspace).write(job.name, None)
    job.ray_logs.mkdir(exist_ok=True)
    _cancel(job, warn)  # an earlier allocation may have been killed before it cancelled its array
    try:
        try:
            for options in commands:
                client.sbatch(options, array_script(job), {"RAY_ADDRESS": address})
        except UserError as error:
            warn(f"the experiment continues with fewer small jobs than executor.jobs: {error}")
        yield
    finally:
        _cancel(job, warn)


def _cancel(job: Job, warn: Callable[[str], None]) -> None:
    try:
        client.cancel_named(name_of_array(job))
    except ServiceUnavailable as error:
        warn(f"{error}. The small jobs will end when they detect that the driver has stopped")


def describe_array(job: Job) -> str:
    """Describe how many small jobs are working and waiting.

    Return an empty string if the job has no array.
    """
    if not job.arrays:
        return ""
    try:
        states = Counter(client.states_of_named(name_of_array(job), beside=job.submission.id))
    except ServiceUnavailable as error:
        return f"small jobs: unknown ({error})"
    n_waiting = states["PENDING"] + states["CONFIGURING"] + states["SUSPENDED"]
    return f"small jobs: {states['RUNNING']:,} working, {n_waiting:,} waiting"
