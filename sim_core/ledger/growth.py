"""Rules for reusing an experiment's name: it may be repeated or extended, but not changed."""

from __future__ import annotations

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ExperimentConflict
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.row_checks import stored_points
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.run_row import State
from quorumlab.sim_core.runs.plan import Plan, plan_runs, result_relevant


def has_results(ledger: Ledger, existing: Experiment) -> bool:
    """Return False if the experiment failed before its first step, so its name can be reused."""
    return existing.state != State.FAILED or any(run.steps for run in ledger.runs_of(existing.name))


def check_growth(existing: Experiment, plan: Plan, config: ExperimentConfig) -> None:
    """Check that a plan only adds points, replicates or steps to an existing experiment.

    Raises:
        ExperimentConflict: anything else differs.
    """
    if existing.key == plan.key:
        return
    before, points = stored_points(existing)
    conflicts = []
    if existing.environment.get("model_version") != load_model(config.model).version():
        conflicts.append("the code of the model has changed")
    if before.experiment.seed != config.experiment.seed:
        conflicts.append(f"experiment.seed was {before.experiment.seed}")
    if before.experiment.until is not None and config.experiment.until is None:
        conflicts.append("it was run with experiment.until")
    fewer = before.experiment.replicates > config.experiment.replicates
    if fewer and before.experiment.until is None and config.experiment.until is None:
        conflicts.append(f"it has {before.experiment.replicates} replicates already")
    if before.simulation.steps > config.simulation.steps:
        conflicts.append(f"it has {before.simulation.steps} steps already")
    if not conflicts:
        new = {content_hash(result_relevant(c)) for c in plan.configs}
        by_label = dict(zip(plan.labels, map(result_relevant, plan.configs), strict=True))
        old = plan_runs(before, points)
        if old.key != existing.key:
            conflicts.append("its stored configuration or a data file has changed")
        missing, keys = [], set[str]()
        for label, parts in zip(old.labels, map(result_relevant, old.configs), strict=True):
            if content_hash(parts) not in new:
                missing.append(label)
                now = by_label.get(label, parts)
                keys |= {key for key in parts if parts[key] != now.get(key)}
        if missing:
            differences = f" in {', '.join(sorted(keys))}" if keys else ""
            conflicts.append(f"its points {', '.join(missing)} are missing or differ{differences}")
    if conflicts:
        raise ExperimentConflict(
            f"experiment {plan.name!r} exists with different settings: {'; '.join(conflicts)}. You can only "
            "add points, replicates and steps. Change or omit experiment.name, or delete the "
            f"old experiment: quorumlab clean {plan.name}"
        )
