"""The rounds of a calibration. Each is planned, and registered, when the one before it has ended."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.analysis.stored_runs import run_records
from quorumlab.sim_core.config.calibrate import N_TRIAL_RUNS
from quorumlab.sim_core.errors import ConfigurationError, RunFailed
from quorumlab.sim_core.ledger.deletion import release_runs
from quorumlab.sim_core.methods.calibration.fit import Fit, Round, lacks_randomness
from quorumlab.sim_core.methods.calibration.stored import (
    expect_observable,
    simulated_values,
    stored_fit,
    why_failed,
)
from quorumlab.sim_core.methods.calibration.weights import have_values
from quorumlab.sim_core.runs.plan import Plan, plan_runs
from quorumlab.sim_core.runs.run_row import State
from quorumlab.tasks.register import write_plan
from quorumlab.tasks.session import Session

NO_RANDOMNESS = (
    "calibrate.noise: the model's values are not random, so without a noise model the posterior would "
    "shrink to a point. Say how the data scatter, such as calibrate.noise=normal or negative_binomial"
)


def calibration_rounds(session: Session, trial: Plan) -> Iterator[Plan]:
    """Yield the plan of each round, to be executed before the next is asked for.

    Raises:
        ConfigurationError: the data and the model do not go together.
        RunFailed: every run of the first round has failed.
    """
    try:
        yield from _rounds(session, trial, stored_fit(session.experiment(), session.config))
    except (ConfigurationError, RunFailed):  # to resume it would not help
        session.ledger.set_experiment(session.name, was=State.RUNNING, state=State.FAILED)
        raise


def _rounds(session: Session, trial: Plan, fit: Fit) -> Iterator[Plan]:
    ledger, data = session.ledger, fit.data.observations
    session.listener.note(f"{fit.settings.data}: {fit.data.reading}")
    yield replace(trial, stage="trying the model")
    is_checked = _check(session, fit, _records(session, trial))
    while not fit.is_done:
        asked, number = fit.ask(), len(fit.simulated) + 1
        if number == 1 and (fit.noise is None or not is_checked):
            few = Round(asked.replicates[: N_TRIAL_RUNS - 1], asked.draws[: N_TRIAL_RUNS - 1])
            yield (
                plan := _registered(session, trial, fit, few, f"trying it in {len(few.draws)} runs")
            )
            records = _records(session, plan)
            is_checked = is_checked or _check(session, fit, records)
            if fit.noise is None and lacks_randomness(simulated_values(ledger, records, data)):
                raise ConfigurationError(NO_RANDOMNESS)
        what = "fresh runs to check the fit" if number == fit.n_rounds else "runs"
        stage = f"round {number} of {fit.n_rounds}: {len(asked.draws):,} {what}"
        yield (plan := _registered(session, trial, fit, asked, stage))
        records = _records(session, plan)
        is_checked = is_checked or _check(session, fit, records)
        values = simulated_values(ledger, records, data)
        if number == 1 and not have_values(values).any():
            raise RunFailed(
                f"all {len(values)} runs of the first round failed; first: "
                f"{why_failed(records[0], values[0], fit)}. Check the model and calibrate.factors"
            )
        fit.tell(values)


def _registered(session: Session, trial: Plan, fit: Fit, asked: Round, stage: str) -> Plan:
    """Register a round. It replaces the fresh runs with which a smaller calibration has ended."""
    plan = plan_runs(session.config, trial.points, draws=asked.draws, first=asked.replicates.start)
    wanted = {run.spec.run_key for run in plan.runs}
    rows = session.ledger.runs_of(session.name, replicates=asked.replicates)
    release_runs(session.ledger, session.name, [r.id for r in rows if r.run_key not in wanted])
    write_plan(session, plan, session.experiment(), proposals=fit.stored_proposals)
    return replace(plan, stage=stage)


def _records(session: Session, plan: Plan) -> list[RunRecord]:
    return run_records(
        session.ledger,
        session.name,
        plan.labels,
        plan.values,
        with_series=False,
        replicates=plan.replicates,
    )


def _check(session: Session, fit: Fit, records: Sequence[RunRecord]) -> bool:
    """Check the data against runs. Return False if none of them has all values."""
    finished = [record for record in records if record.state == State.FINISHED]
    if not finished:
        return False
    expect_observable(session.ledger, finished, fit)
    is_exact = any(record.details.get("uses_no_randomness") for record in finished)
    if fit.noise is None and (is_exact or session.config.comparison.deterministic):
        raise ConfigurationError(NO_RANDOMNESS)
    values = simulated_values(session.ledger, finished, fit.data.observations)
    return bool(have_values(values).any())
