"""The command that a SLURM job executes. It is not for users."""

from __future__ import annotations

import os
from pathlib import Path

import typer

from quorumlab.flows.cli.application import app
from quorumlab.flows.environment import workspace_folder
from quorumlab.sim_core.compat.commands import translate_arguments
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.system.folders.host_lock import waiting_for_other_hosts


@app.command(
    hidden=True,
    context_settings={
        "allow_extra_args": True,
        "ignore_unknown_options": True,
        "allow_interspersed_args": False,
    },
)
def job(context: typer.Context, what: str) -> None:
    """Run the job in a folder. `quorumlab.sbatch` gives a name and the arguments of `run` instead."""
    from quorumlab.flows.cli.commands.job import run_job
    from quorumlab.flows.slurm.jobs import Job, jobs_of
    from quorumlab.flows.slurm.submit import FOR_THIS_JOB

    if (number := os.environ.get("SLURM_JOB_ID")) is None:
        raise UserError("only a SLURM job runs this. To submit one: quorumlab run executor=slurm")
    found = [Job(Path(what))] if "/" in what else []
    if not found and int(os.environ.get("SLURM_RESTART_COUNT", "0")):
        found = [each for each in jobs_of(workspace_folder()) if each.submission.id == number]
    if not found:
        token = FOR_THIS_JOB.set(found)
        words = ["run", "executor=slurm", f"experiment.name={what}", *context.args]
        with waiting_for_other_hosts(print):
            exit_code = app(args=translate_arguments(words), standalone_mode=False)
        FOR_THIS_JOB.reset(token)
        if not found:  # as after --dry-run
            raise typer.Exit(exit_code or 0)
    run_job(found[0])
