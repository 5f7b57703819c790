"""Request enough memory for quorumlab itself, unless the job already gets enough.

If a job requests no memory, it gets the site's default, which at some sites is only 256 MB for each
CPU. The quorumlab command alone needs more, so SLURM would kill such a job in its first seconds.
For example, with that default, quorumlab adds `--mem-per-cpu=768M` to a job with
`--cpus-per-task=4`. With a default of 4 GB, nothing is added, because a fixed request would take
memory away from the model.

Too large a request keeps a job from starting. So no request is added if the options do not
determine the number of CPUs per node. If such a job has too little memory, it warns when it starts.
"""

from __future__ import annotations

import argparse
import math
import os
from collections.abc import Mapping, Sequence
from typing import NoReturn

from quorumlab.flows.slurm import client
from quorumlab.sim_core.errors import ConfigurationError

FOR_THE_COMMAND_MB = 2048
"""The memory for the command with Prefect, Great Expectations, MLflow and the figures, or for
Ray's system processes."""
WITHOUT_RESULTS_MB = 1536
"""The memory for the command without any results. The difference between this and
`FOR_THE_COMMAND_MB` is enough for the results of about 200,000 runs."""
FOR_A_WORKER_MB = 256
"""The memory for one worker with a small model that imports Mesa."""
CHOSEN_BY = ("SBATCH_MEM_PER_CPU", "SBATCH_MEM_PER_NODE", "SBATCH_MEM_PER_GPU")


class _Options(argparse.ArgumentParser):
    """A parser for the `sbatch` options that affect a job's memory. It accepts abbreviations."""

    def __init__(self) -> None:
        super().__init__(add_help=False)
        for names in (
            "-c --cpus-per-task",
            "--ntasks-per-node --tasks-per-node",
            "--mincpus",
            "-n --ntasks",
            "--cpus-per-gpu",
            "--exclusive",
            "-p --partition",
            "-M --clusters",
        ):
            self.add_argument(*names.split(), nargs="?", const="yes")

    def error(self, message: str) -> NoReturn:
        raise ConfigurationError(f"{message}. Write the option in full", key="executor.sbatch")


def memory_options(given: Sequence[str], run_mb: float = 0.0, results_mb: float = 0.0) -> list[str]:
    """Return a memory option for `sbatch`, or an empty list if no option should be added.

    An option is added only if the job would otherwise get too little memory.

    Args:
        given: The user's options for `sbatch`.
        run_mb: The memory that the user has reserved for a run. One run must fit on a node.
        results_mb: The memory that the command needs for the runs and points of this experiment.
    """
    has_chosen = any(w.startswith("--mem") and not w.startswith("--mem-bind") for w in given)
    if has_chosen or any(name in os.environ for name in CHOSEN_BY):
        return []
    parsed, _ = _Options().parse_known_args(given)
    n_cpus = _cpus_of_a_node(parsed)
    if n_cpus is None:
        return []
    for_command = max(FOR_THE_COMMAND_MB, WITHOUT_RESULTS_MB + results_mb)
    needed = math.ceil((for_command + max(FOR_A_WORKER_MB * n_cpus, run_mb)) / n_cpus)
    partitions = client.memory_settings(
        parsed.partition or os.environ.get("SBATCH_PARTITION"),
        parsed.clusters or os.environ.get("SBATCH_CLUSTERS"),
    )
    # Above this limit, SLURM would give the job more CPUs than its user has asked for.
    needed = min([needed, *(settings.get("MaxMemPerCPU", needed) for settings in partitions)])
    site_default = max((_per_cpu(settings, n_cpus) for settings in partitions), default=math.inf)
    return [f"--mem-per-cpu={needed}M"] if site_default < needed else []


def _cpus_of_a_node(parsed: argparse.Namespace) -> int | None:
    def count(text: str | None) -> int:
        return max(1, int(text)) if text and text.isdecimal() else 1

    has_free_tasks = count(parsed.ntasks) > 1 and not parsed.ntasks_per_node
    if (
        has_free_tasks
        or parsed.cpus_per_gpu
        or parsed.exclusive
        or "SBATCH_EXCLUSIVE" in os.environ
    ):
        return None
    return max(count(parsed.cpus_per_task) * count(parsed.ntasks_per_node), count(parsed.mincpus))


def _per_cpu(settings: Mapping[str, int], n_cpus: int) -> float:
    if "DefMemPerGPU" in settings:  # this default is usually large, and a request would replace it
        return math.inf
    if "DefMemPerCPU" in settings:
        return settings["DefMemPerCPU"]
    return settings.get("DefMemPerNode", math.inf) / n_cpus
