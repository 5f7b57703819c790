"""Ask for enough memory for quorumlab itself, unless the user or the site already does.

Each site sets the memory of a job that asks for none, and some give only 256 MB for each CPU. The
command alone needs more, so SLURM would kill such a job in its first seconds. For example, with that
default, `--cpus-per-task=4` gets `--mem-per-cpu=768M`. With a default of 4 GB, nothing is added, because
a fixed request would take memory away from the model.

Too large a request keeps a job from starting. So nothing is added either if the options leave open how
many CPUs a node gives. A job that then has too little says so at its start.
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
"""With Prefect, Great Expectations, MLflow and the figures, or with Ray's own processes."""
WITHOUT_RESULTS_MB = 1536
"""So that amount has room for the results of about 200,000 runs."""
FOR_A_WORKER_MB = 256
"""With a small model that has imported Mesa."""
CHOSEN_BY = ("SBATCH_MEM_PER_CPU", "SBATCH_MEM_PER_NODE", "SBATCH_MEM_PER_GPU")


class _Options(argparse.ArgumentParser):
    """The options of `sbatch` on which a job's memory depends. It accepts abbreviations too."""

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
    """Return the option to add to the user's options for `sbatch`, if their job would get too little.

    `run_mb` is what the user has reserved for a run. A node must have room for one such run.
    `results_mb` is what the command needs for the runs and points of this experiment.
    """
    has_chosen = any(w.startswith("--mem") and not w.startswith("--mem-bind") for w in given)
    if has_chosen or any(name in os.environ for name in CHOSEN_BY):
        return []
    own, _ = _Options().parse_known_args(given)
    n_cpus = _cpus_of_a_node(own)
    if n_cpus is None:
        return []
    for_command = max(FOR_THE_COMMAND_MB, WITHOUT_RESULTS_MB + results_mb)
    needed = math.ceil((for_command + max(FOR_A_WORKER_MB * n_cpus, run_mb)) / n_cpus)
    partitions = client.memory_settings(
        own.partition or os.environ.get("SBATCH_PARTITION"),
        own.clusters or os.environ.get("SBATCH_CLUSTERS"),
    )
    # Above this limit, SLURM would give the job more CPUs than its user has asked for.
    needed = min([needed, *(each.get("MaxMemPerCPU", needed) for each in partitions)])
    usual = max((_per_cpu(each, n_cpus) for each in partitions), default=math.inf)
    return [f"--mem-per-cpu={needed}M"] if usual < needed else []


def _cpus_of_a_node(own: argparse.Namespace) -> int | None:
    def count(text: str | None) -> int:
        return max(1, int(text)) if text and text.isdecimal() else 1

    has_free_tasks = count(own.ntasks) > 1 and not own.ntasks_per_node
    if has_free_tasks or own.cpus_per_gpu or own.exclusive or "SBATCH_EXCLUSIVE" in os.environ:
        return None
    return max(count(own.cpus_per_task) * count(own.ntasks_per_node), count(own.mincpus))


def _per_cpu(settings: Mapping[str, int], n_cpus: int) -> float:
    if "DefMemPerGPU" in settings:  # it is usually large, and our request would replace it
        return math.inf
    if "DefMemPerCPU" in settings:
        return settings["DefMemPerCPU"]
    return settings.get("DefMemPerNode", math.inf) / n_cpus
