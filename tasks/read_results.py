"""The stage `read-results`: what the ledger has of an experiment, and how it ended."""

from __future__ import annotations

from typing import Any

from quorumlab.sim_core.analysis.results import collect_results
from quorumlab.sim_core.ledger.extensions import forget_earlier
from quorumlab.sim_core.ledger.validation import ValidationReport
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.tasks.outcome import Outcome, SimulationEffort
from quorumlab.tasks.session import Session


def read_results(
    session: Session, report: ValidationReport | None, effort: SimulationEffort | None = None
) -> Outcome:
    """Return the results, and record the experiment's state.

    Without `effort`, this command has not simulated. It then leaves the state of an experiment
    that is not over, since another command may be working on it.

    Raises:
        OwnershipLost: the experiment was deleted meanwhile.
    """
    ledger, experiment = session.ledger, session.experiment()
    executions = effort.executions if effort else {}
    findings = collect_results(
        ledger, session.name, executions, with_series=not session.config.calibrate.is_set
    )
    states = [record.state for record in findings.records]
    finished = {r.run_id for r in findings.records if r.state == State.FINISHED}
    counts = {
        "planned": len(states),
        "finished": len(finished),
        "reused": len(finished - executions.keys()),
        "failed": states.count(State.FAILED),
        "quarantined": states.count(State.QUARANTINED),
    }
    is_valid = report is None or report.success or session.config.validation.mode != "strict"
    fit = session.config.calibrate  # in which a run may fail, and count against its parameters
    n_wanted = fit.runs if fit.is_set else len(states)
    n_good = counts["finished"] + (counts["failed"] if fit.is_set else 0)
    state = str(State.FINISHED if is_valid and n_good == n_wanted else State.FAILED)
    validation = report.to_json() if report else None
    all_have_results = n_good + counts["quarantined"] == n_wanted
    ending: dict[str, Any] = {"state": state, "validation": validation}
    if fit.is_set:
        failed = [record.replicate for record in findings.records if record.state == State.FAILED]
        points = [point | {"failed": failed} for point in experiment.points]
        ending["points"] = findings.point_descriptions = points
    if effort is not None:
        ledger.set_experiment(session.name, **ending)
        forget_earlier(ledger, session.name)
    elif not all_have_results:
        state = experiment.state if experiment.state not in ENDED else state
    elif (state, validation) != (experiment.state, experiment.validation):
        ledger.set_experiment(session.name, was=experiment.state, **ending)
        forget_earlier(ledger, session.name)
    return Outcome(
        name=session.name,
        key=experiment.key,
        state=state,
        counts=counts,
        findings=findings,
        validation=validation,
        environment=experiment.environment,
        wall_seconds=round(session.elapsed(), 3),
        effort=effort or SimulationEffort(),
        n_checkpoints=ledger.count_checkpoints(session.name),
    )
