"""Rules for reusing an experiment's name: it may be repeated or extended, but not changed."""

from __future__ import annotations

from importlib.metadata import version

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.calibrate import N_TRIAL_RUNS
from quorumlab.sim_core.errors import ExperimentConflict
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.extensions import earlier_experiment
from quorumlab.sim_core.ledger.row_checks import label_of, stored_points
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.draws import DRAWN
from quorumlab.sim_core.runs.plan import Plan, plan_runs, result_relevant
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.messages import listed

DECISIVE_PACKAGES = ("quorumlab", "numpy", "numba")


def experiment_to_continue(
    ledger: Ledger, plan: Plan, config: ExperimentConfig
) -> Experiment | None:
    """Return the experiment of a plan's name: as it was before its extension, if the plan is that."""
    existing = ledger.experiment(plan.name)
    if existing is None or existing.key == plan.key or existing.state == State.FINISHED:
        return existing
    if config.optimise.factors:  # the key of a search changes with each trial
        return existing
    earlier = earlier_experiment(ledger, plan.name)
    return earlier if earlier is not None and earlier.key == plan.key else existing


def has_results(ledger: Ledger, existing: Experiment) -> bool:
    """Return False if the experiment failed before its first step or round, so its name can be reused."""
    if existing.state != State.FAILED:
        return True
    is_calibration = existing.config.get("calibrate", {}).get("factors")
    if is_calibration and len(ledger.runs_of(existing.name)) <= N_TRIAL_RUNS:
        return False
    return ledger.has_steps(existing.name)


def why_start_over(
    ledger: Ledger, existing: Experiment, plan: Plan, config: ExperimentConfig
) -> str | None:
    """Return why today's code cannot add to an experiment, or None if it can."""
    if existing.key == plan.key or existing.config["model"] != config.model:
        return None
    runs = ledger.runs_of(existing.name)
    if {run.model_version for run in runs} - {load_model(config.model).version()}:
        return f"the code that simulates {existing.name} has changed{_upgrades(existing)}"
    provenance = Provenance.of(load_model(config.model))
    stored = {label_of(existing, run): run.config for run in runs}
    for label, now in zip(plan.labels, map(result_relevant, plan.configs), strict=True):
        before = stored.get(label, now)
        keys = {key for key in before | now if before.get(key) != now.get(key)} - {DRAWN}
        if keys and (reason := provenance.why_outdated(existing.name, keys)):
            return reason
    if config.experiment.keep_old and (conflicts := _conflicts(existing, plan, config)):
        return f"{existing.name} exists with different settings: {'; '.join(conflicts)}"
    return None


def _upgrades(experiment: Experiment) -> str:
    before = experiment.environment.get("packages", {})
    changes = [
        f"{name} {before[name]} -> {version(name)}"
        for name in DECISIVE_PACKAGES
        if name in before and before[name] != version(name)
    ]
    return f" ({', '.join(changes)})" if changes else ""


def check_growth(existing: Experiment, plan: Plan, config: ExperimentConfig) -> None:
    """Check that a plan only adds points, replicates or steps to an existing experiment.

    Raises:
        ExperimentConflict: anything else differs.
    """
    if existing.key != plan.key and (conflicts := _conflicts(existing, plan, config)):
        size = "calibrate.runs" if config.calibrate.is_set else "experiment.replicates"
        way_out = f". To extend it with the files that it began with: quorumlab resume {plan.name} {size}=N"
        has_other_files = _changed_files(existing, config)
        more = "runs" if config.calibrate.is_set else "points, replicates and steps"
        and_compare = "" if config.calibrate.is_set else " and compare with it"
        raise ExperimentConflict(
            f"experiment {plan.name!r} exists with different settings: {'; '.join(conflicts)}. You can only "
            f"add {more}. Change or omit experiment.name, or add "
            f"experiment.keep_old=true to keep the old experiment under a dated name{and_compare}"
            + (way_out if has_other_files else "")
        )


def _changed_files(existing: Experiment, config: ExperimentConfig) -> list[str]:
    provenance = Provenance.of(load_model(config.model))
    return provenance.changed_files(config.workspace, existing.config, config.model_dump())


def _conflicts(existing: Experiment, plan: Plan, config: ExperimentConfig) -> list[str]:
    before, points = stored_points(existing)
    conflicts = []
    if files := _changed_files(existing, config):
        are_added = all(file.endswith(" added") for file in files)
        advice = "; if the model does not use a file, list it in ignore=[...]" * are_added
        conflicts.append(f"its runs differ in code or data ({listed(files)}{advice})")
    if existing.environment.get("model_version") != load_model(config.model).version():
        conflicts.append("the code of the model has changed")
    if before.experiment.seed != config.experiment.seed:
        conflicts.append(f"experiment.seed was {before.experiment.seed}")
    if before.uncertainty.identity() != config.uncertainty.identity():
        conflicts.append("it had other uncertain inputs")
    if before.calibrate.identity() != config.calibrate.identity():
        conflicts.append("it had other data, priors, noise or calibrate.batch")
    if before.calibrate.runs > config.calibrate.runs and before.calibrate.is_set:
        conflicts.append(f"it has calibrate.runs={before.calibrate.runs} already")
    if len({getattr(each.design, "seed_per_point", False) for each in (before, config)}) > 1:
        conflicts.append("design.seed_per_point differs")
    if before.experiment.until is not None and config.experiment.until is None:
        conflicts.append("it was run with experiment.until")
    fewer = before.experiment.replicates > config.experiment.replicates
    if (
        fewer
        and not config.calibrate.is_set
        and before.experiment.until is None
        and config.experiment.until is None
    ):
        conflicts.append(f"it has {before.experiment.replicates} replicates already")
    if before.calibrate.is_set and before.simulation.steps != config.simulation.steps:
        conflicts.append(f"its rounds were chosen with simulation.steps={before.simulation.steps}")
    elif before.simulation.steps > config.simulation.steps:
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
        if keys == {"steps"}:
            conflicts.append(
                "this model's runs cannot get more steps, as it is told their number or ignores its seed"
            )
        elif missing:
            differences = f" in {', '.join(sorted(keys))}" if keys else ""
            conflicts.append(f"its points {', '.join(missing)} are missing or differ{differences}")
    return conflicts
