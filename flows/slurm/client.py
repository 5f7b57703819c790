"""Call SLURM's commands. No shell is involved."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Mapping, Sequence

from quorumlab.flows.services.processes import MARKER
from quorumlab.sim_core.errors import ServiceUnavailable, UserError

ENDED = (
    "BOOT_FAIL",
    "CANCELLED",
    "COMPLETED",
    "DEADLINE",
    "FAILED",
    "NODE_FAIL",
    "OUT_OF_MEMORY",
    "PREEMPTED",
    "TIMEOUT",
    "FORGOTTEN",
)
"""The last one is ours: SLURM forgets a job minutes after its end."""
FOR_EVERY_COMMAND = ("SLURM_CONF", "SLURM_CONF_SERVER", "SLURM_CLUSTERS", "SLURM_JWT")
"""The variables with which SLURM's commands reach the cluster."""
DEFAULT_MEMORY = "DefMemPer(?:CPU|Node|GPU)"


def expect_slurm() -> None:
    """Check that jobs can be submitted here.

    Raises:
        UserError: they cannot.
    """
    if shutil.which("sbatch") is None:
        raise UserError(
            "executor=slurm: this machine has no sbatch. Use the cluster's login host, or add "
            "executor=auto to run here"
        )


def sbatch(options: Sequence[str], script: str, variables: Mapping[str, str] = {}) -> str:
    """Submit a script with some more environment variables. Return the job's id, which is `NUMBER` or `NUMBER;CLUSTER`.

    Raises:
        UserError: SLURM refuses.
    """
    done = _call("sbatch", "--parsable", *options, given=script, variables=variables)
    job = done.stdout.strip().rpartition("\n")[2]
    if not job[:1].isdigit():
        said = done.stderr.strip() or done.stdout.strip()
        raise UserError(f"SLURM has not taken the job. Check executor.sbatch.\n{said}")
    return job


def try_sbatch(options: Sequence[str], script: str) -> None:
    """Ask SLURM whether it would take an array, without submitting it.

    Raises:
        UserError: SLURM would refuse the array.
    """
    done = _call("sbatch", "--test-only", *options, given=script)
    # The trial also fails while nodes are down, but a real submission would wait for them.
    if done.returncode and "Required node not available" not in done.stderr:
        raise UserError(
            "SLURM would not take the small jobs. Check executor.jobs and executor.array_sbatch.\n"
            + done.stderr.strip()
        )


def max_array_size(clusters: str | None) -> int | None:
    """Return how many jobs an array may have, or None if SLURM does not say."""
    if shutil.which("scontrol") is None:
        return None
    elsewhere = [f"--clusters={clusters}"] if clusters else []
    config = _call("scontrol", *elsewhere, "show", "config").stdout
    limits = re.findall(r"\b(?:MaxArraySize|max_array_tasks) *= *(\d+)", config)
    return min(map(int, limits), default=None)


def states_of_named(name: str, beside: str) -> list[str]:
    """Return the state of each queued job with a name, on the cluster of the job `beside`.

    Raises:
        ServiceUnavailable: SLURM does not answer.
    """
    cluster = words_for(beside)[1:]
    done = _call("squeue", "--noheader", "--all", "--array", "-o%T", f"--name={name}", *cluster)
    _expect_success(done)
    return done.stdout.splitlines()


def words_for(job: str) -> list[str]:
    """Return the arguments that name a job."""
    number, _, cluster = job.partition(";")
    return [number, f"--clusters={cluster}"] if cluster else [number]


def state_of(job: str) -> tuple[str, str]:
    """Return a job's state, and its nodes or why it waits.

    Raises:
        ServiceUnavailable: SLURM does not answer.
    """
    if shutil.which("squeue") is None:  # the workspace was copied from the cluster
        return "FORGOTTEN", ""
    done = _call("squeue", "--noheader", "--states=all", "--format=%T|%R", "-j", *words_for(job))
    if "Invalid job id" not in done.stderr:
        _expect_success(done)
    state, has_row, place = done.stdout.strip().rpartition("\n")[2].partition("|")
    return (state, place) if has_row else ("FORGOTTEN", "")


def output_files(job: str) -> list[str]:
    """Return the paths of a job's output and errors, or nothing if SLURM does not tell them.

    Only SLURM knows them, because options, variables, a script and a site's plug-in can all choose them.
    """
    if shutil.which("scontrol") is None:
        return []
    number, *cluster = words_for(job)
    said = _call("scontrol", *cluster, "show", "job", number).stdout
    files = list(dict.fromkeys(re.findall(r"^ *Std(?:Out|Err)=(.+)$", said, re.MULTILINE)))
    # SLURM leaves a pattern such as %N in the path while it has not chosen the node.
    if any("%" in file for file in files):
        return []
    return [file for file in files if file != os.devnull]


def memory_settings(partitions: str | None, clusters: str | None) -> list[dict[str, int]]:
    """Return `MaxMemPerCPU` and the defaults such as `DefMemPerCPU`, in MB, for each partition of a job.

    What is unlimited is left out. If SLURM does not answer, that is everything: `sbatch` will say why.
    """
    if shutil.which("scontrol") is None:
        return []
    command = ["scontrol", "--all", "--oneliner"]
    if clusters:
        command.append(f"--clusters={clusters}")
    rows = _call(*command, "show", "partition").stdout.splitlines()
    if partitions:
        rows = [r for r in rows if r.partition(" ")[0].partition("=")[2] in partitions.split(",")]
    else:  # without a default one, a plug-in of the site chooses
        rows = [row for row in rows if " Default=YES" in row] or rows
    config = _call(*command, "show", "config").stdout
    return [
        (_numbers(DEFAULT_MEMORY, row) or _numbers(DEFAULT_MEMORY, config))
        | (_numbers("MaxMemPerCPU", row) or _numbers("MaxMemPerCPU", config))
        for row in rows
    ]


def _numbers(names: str, settings: str) -> dict[str, int]:
    found = re.findall(rf"\b({names}) *= *([1-9]\d*)", settings)
    return {name: int(value) for name, value in found}


def cancel(job: str) -> None:
    """Cancel a job.

    Raises:
        ServiceUnavailable: SLURM refuses.
    """
    _expect_success(_call("scancel", *words_for(job)))


def cancel_named(name: str) -> None:
    """Cancel this user's jobs that have a name.

    Raises:
        ServiceUnavailable: SLURM refuses.
    """
    _expect_success(_call("scancel", "--quiet", f"--user={os.getuid()}", f"--name={name}"))


def cancel_waiting(array: str) -> None:
    """Cancel the jobs of an array that have not started.

    Raises:
        ServiceUnavailable: SLURM refuses.
    """
    _expect_success(_call("scancel", "--quiet", "--state=PENDING", array))


def requeue(job: str) -> None:
    """End a job, and put it back into the queue.

    Raises:
        ServiceUnavailable: SLURM refuses.
    """
    _expect_success(_call("scontrol", "requeue", job))


def _call(
    *command: str, given: str = "", variables: Mapping[str, str] = {}
) -> subprocess.CompletedProcess[str]:
    """Run a command of SLURM, without the variables that would mislead it or its job.

    A job inherits the environment of `sbatch`. It must not pass for a flow or a service of this host. Nor
    may it inherit the allocation of a job in which it is submitted, as from a notebook: it would then have
    two kinds of memory limits, which `srun` refuses. The user's filters for `squeue` and `scancel` could
    hide the job.
    """
    hidden: tuple[str, ...] = ("PREFECT_", MARKER, "SQUEUE_", "SCANCEL_")
    if "SLURM_JOB_ID" in os.environ:
        hidden += ("SLURM_", "SRUN_")
    environment = {
        name: value
        for name, value in os.environ.items()
        if name in FOR_EVERY_COMMAND or not name.startswith(hidden)
    } | dict(variables)
    return subprocess.run(  # noqa: S603
        command, input=given, env=environment, capture_output=True, text=True, check=False
    )


def _expect_success(done: subprocess.CompletedProcess[str]) -> None:
    if done.returncode:
        raise ServiceUnavailable(f"{' '.join(done.args)} has failed: {done.stderr.strip()}")
