"""Advice on what to use instead of Hydra's launcher `submitit_slurm`."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

LAUNCHER = "hydra/launcher=submitit_slurm"
SAME = (
    "nodes",
    "partition",
    "qos",
    "comment",
    "constraint",
    "exclude",
    "gres",
    "account",
    "cpus_per_task",
    "cpus_per_gpu",
    "gpus_per_node",
    "gpus_per_task",
    "mem_per_cpu",
    "mem_per_gpu",
)
OPTIONS = {name: f"--{name.replace('_', '-')}={{}}" for name in SAME} | {
    "timeout_min": "--time={}",
    "mem_gb": "--mem={}G",
    "tasks_per_node": "--ntasks-per-node={}",
}


def instead_of_submitit(overrides: Sequence[str]) -> str:
    """Return advice with the quorumlab command that is equivalent to these launcher overrides."""
    kept = []
    options = []
    dropped = []
    for word in overrides:
        key, _, value = word.lstrip("+").partition("=")
        if not key.startswith(("hydra.launcher.", "hydra/launcher")):
            kept.append(word)
        elif (name := key.removeprefix("hydra.launcher.")) in OPTIONS:
            options.append(OPTIONS[name].format(value.strip("'\"")))
        elif word != LAUNCHER:
            dropped.append(name)
    slurm_overrides = ["executor=slurm"]
    if options:
        slurm_overrides.append(f"executor.sbatch={shlex.join(options)}")
    unsupported = f" There is no equivalent of {', '.join(dropped)}." if dropped else ""
    return (
        "quorumlab submits one job for all runs, so ask for enough CPUs and time for all of them."
        f"{unsupported} Use:\n"
        f"  {shlex.join(['quorumlab', 'run', '-m', *kept, *slurm_overrides])}"
    )
