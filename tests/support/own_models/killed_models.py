"""Kill a Mesa model in mid-run, and compare its resumed run with an undisturbed one."""

from dataclasses import replace
from pathlib import Path

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.parse.command import choose_model
from quorumlab.sim_core.runs.planning.plan import plan_runs
from quorumlab.sim_core.runs.simulate import simulate
from quorumlab.sim_core.user_models.process.pool import loaded_model_of


def check_resumes(model, python, *overrides, every=5, steps=16):
    """Check every step's metrics, by the ledger head, and the last table of agents."""
    options = (f"simulation.steps={steps}", f"checkpoint.every={every}", *overrides)
    spec = (
        plan_runs(*compose_experiment([*choose_model(model, Path(python)), *options])).runs[0].spec
    )
    (whole,) = simulate(replace(spec, config=spec.config.model_copy(update={"checkpoints": False})))
    running = simulate(spec)
    first = next(running)
    assert first.next_step == every, first.details
    loaded_model_of(spec.config).process().close()  # SIGKILL
    running.close()
    *_, last = simulate(spec, first.checkpoint)
    assert last.details == whole.details, last.details  # so no warning that it started over
    assert (last.metrics, last.head) == (whole.metrics, whole.head)
    assert last.files.get("agents.csv") == whole.files.get("agents.csv")
