"""Ask for enough memory for quorumlab itself, unless the user or the site already does.

Each site sets the memory of a job that asks for none, and some give only 256 MB for each CPU. The
command alone needs more, so SLURM would kill such a job in its first seconds. For example, with that
default, `--cpus-per-task=4` gets `--mem-per-cpu=768M`. With a default of 4 GB, nothing is added, because
a fixed request would take memory away from the model.
"""

from __future__ import annotations

import argparse
import math
import os
from collections.abc import Mapping, Sequence

from quorumlab.flows.slurm import client

FOR_THE_COMMAND_MB = 2048
"""With Prefect, Great Expectations, MLflow and the figures, or with Ray's own processes."""
FOR_A_WORKER_MB = 256
"""With a small model that has imported Mesa."""
CHOSEN_BY = ("SBATCH_MEM_PER_CPU", "SBATCH_MEM_PER_NODE", "SBATCH_MEM_PER_GPU")


def memory_options(given: Sequence[str], run_mb: float = 0.0) -> list[str]:
    """Return the option to add to the user's options for `sbatch`, if their job would get too little.

    `run_mb` is what the user has reserved for a run, for each of its CPUs.
    """
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    for names in (["-c", "--cpus-per-task"], ["-p", "--partition"], ["-M", "--clusters"]):
        parser.add_argument(*names, nargs="?")
    own, _ = parser.parse_known_args(given)
    has_chosen = any(w.startswith("--mem") and not w.startswith("--mem-bind") for w in given)
    if has_chosen or any(name in os.environ for name in CHOSEN_BY):
        return []
    n_cpus = int(own.cpus_per_task) if str(own.cpus_per_task).isdecimal() else 1
    n_cpus = max(1, n_cpus)
    needed = math.ceil(FOR_THE_COMMAND_MB / n_cpus + max(FOR_A_WORKER_MB, run_mb))
    partitions = own.partition or os.environ.get("SBATCH_PARTITION")
    usual = [
        _per_cpu(defaults, n_cpus) for defaults in client.memory_defaults(partitions, own.clusters)
    ]
    return [f"--mem-per-cpu={needed}M"] if min(usual, default=math.inf) < needed else []


def _per_cpu(defaults: Mapping[str, int], n_cpus: int) -> float:
    if "DefMemPerCPU" in defaults:
        return defaults["DefMemPerCPU"]
    return defaults.get("DefMemPerNode", math.inf) / n_cpus
