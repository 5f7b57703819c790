"""Rules for reusing an experiment's name: it may be repeated or extended, but not changed."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import cached_property
from importlib.metadata import version

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ExperimentConflict
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.extensions import earlier_experiment
from quorumlab.sim_core.ledger.row_checks import label_of, readable_config, stored_points
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.ledger.validation import finished_runs
from quorumlab.sim_core.methods.base import STEPS
from quorumlab.sim_core.methods.choice import method_of
from quorumlab.sim_core.methods.history import Round
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.draws import DRAWN
from quorumlab.sim_core.runs.plan import Plan, Point, result_relevant
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.messages import listed, shortened
from quorumlab.tasks.validation.between_rounds import Steering, steering_checks

DECISIVE_PACKAGES = ("quorumlab", "numpy", "numba")


def experiment_to_continue(
    ledger: Ledger, plan: Plan, config: ExperimentConfig
) -> Experiment | None:
    """Return the experiment of a plan's name: as it was before its extension, if the plan is that."""
    existing = ledger.experiment(plan.name)
    if existing is None or existing.key == plan.key or existing.state == State.FINISHED:
        return existing
    if method_of(config).chooses_points:  # its key changes with each round
        return existing
    earlier = earlier_experiment(ledger, plan.name)
    return earlier if earlier is not None and earlier.key == plan.key else existing


def has_results(ledger: Ledger, existing: Experiment) -> bool:
    """Return False if the experiment failed before its first step or round, so its name can be reused."""
    if existing.state != State.FAILED:
        return True
    n_trial_runs = method_of(readable_config(existing)).n_trial_runs
    return len(ledger.runs_of(existing.name)) > n_trial_runs and ledger.has_steps(existing.name)


class Growth:
    """How the first plan of a command relates to the stored experiment of its name."""

    def __init__(
        self, ledger: Ledger, existing: Experiment, plan: Plan, config: ExperimentConfig
    ) -> None:
        self._ledger, self._existing, self._first = ledger, existing, plan
        self._config, self._method = config, method_of(config)

    @cached_property
    def plan(self) -> Plan:
        """The plan, with the points and replicates that the stored rounds have added."""
        method, plan = self._method, self._first
        if not method.is_adaptive or plan.replicates or self._other_steering:
            return plan
        rows = self._ledger.runs_of(plan.name)
        registered = Counter(row.point for row in rows)
        if method.chooses_points:
            points = method.continued_points(*self._stored)
            return method.plan(Round(points, [registered[index] for index in range(len(points))]))
        had = {row.run_key: registered[row.point] for row in rows}
        asked = Counter(run.point for run in plan.runs)
        first = (run for run in plan.runs if run.spec.replicate == 0)
        counts = [max(asked[run.point], had.get(run.spec.run_key, 0)) for run in first]
        return method.plan(Round(plan.points, counts))

    def check(self) -> None:
        """Check that the command only repeats or extends the experiment.

        Raises:
            ExperimentConflict: it changes something.
        """
        if not self._conflicts:
            return
        name, method = self._first.name, self._method
        way_out = f". To extend it with the files that it began with: quorumlab resume {name} {method.size_key}=N"
        has_way_out = not method.chooses_points and _changed_files(self._existing, self._config)
        raise ExperimentConflict(
            f"experiment {name!r} exists with different settings: {'; '.join(self._conflicts)}. "
            f"You can only add {method.can_add}. Change or omit experiment.name, or add "
            "experiment.keep_old=true to keep the old experiment under a dated name"
            + ("" if method.explores else " and compare with it")
            + (way_out if has_way_out else "")
        )

    def why_start_over(self) -> str | None:
        """Return why the stored experiment must make way for a new one, or None."""
        existing, config = self._existing, self._config
        if existing.config["model"] != config.model:
            return None
        if existing.key != self.plan.key and (reason := self._why_outdated()):
            return reason
        if self._conflicts and (config.experiment.keep_old or self._only_gets_longer()):
            return f"{existing.name} exists with different settings: {'; '.join(self._conflicts)}"
        return None

    @cached_property
    def _stored(self) -> tuple[ExperimentConfig, list[Point]]:
        return stored_points(self._existing)

    def _only_gets_longer(self) -> bool:
        """Return whether it gets more steps, as any study may, but had chosen its points with fewer."""
        method, before = self._method, method_of(self._stored[0])
        if (
            not (method.chooses_points and before.chooses_points)
            or self._conflicts != self._other_steering
        ):
            return False
        is_longer = before.config.simulation.steps < self._config.simulation.steps
        return is_longer and method.changes(before).keys() == {STEPS}

    def _why_outdated(self) -> str | None:
        """Return why today's code cannot add to the experiment, or None if it can."""
        existing, model = self._existing, load_model(self._config.model)
        runs = self._ledger.runs_of(existing.name)
        if {run.model_version for run in runs} - {model.version()}:
            return f"the code that simulates {existing.name} has changed{_upgrades(existing)}"
        stored = {label_of(existing, run): run.config for run in runs}
        for label, now in zip(
            self.plan.labels, map(result_relevant, self.plan.configs), strict=True
        ):
            before = stored.get(label, now)
            keys = {key for key in before | now if before.get(key) != now.get(key)} - {DRAWN}
            if keys and (reason := Provenance.of(model).why_outdated(existing.name, keys)):
                return reason
        return None

    @cached_property
    def _other_steering(self) -> list[str]:
        """Why the method would not have chosen the stored runs."""
        before, config = self._stored[0], self._config
        conflicts = self._method.conflicts(method_of(before))
        if conflicts or not self._method.chooses_points:
            return conflicts
        if steering_checks(before) != steering_checks(config):
            runs = finished_runs(self._ledger, self._existing.name)
            then, now = (Steering(self._ledger, each).failing(runs) for each in (before, config))
            if then.keys() != now.keys():
                return ["its points were chosen while other runs passed validation.expectations"]
        return []

    @cached_property
    def _conflicts(self) -> list[str]:
        existing, config = self._existing, self._config
        if existing.key == self.plan.key:
            was_chosen = method_of(readable_config(existing)).chooses_points
            return self._other_steering if self._method.is_adaptive or was_chosen else []
        before, points = self._stored
        conflicts = _other_inputs(existing, before, config) or self._other_steering
        if not conflicts and before.simulation.steps > config.simulation.steps:
            return [f"it has {before.simulation.steps} steps already"]
        return conflicts or _lost_points(existing, before, points, self.plan)


def _upgrades(experiment: Experiment) -> str:
    before = experiment.environment.get("packages", {})
    changes = [
        f"{name} {before[name]} -> {version(name)}"
        for name in DECISIVE_PACKAGES
        if name in before and before[name] != version(name)
    ]
    return f" ({', '.join(changes)})" if changes else ""


def _changed_files(existing: Experiment, config: ExperimentConfig) -> list[str]:
    provenance = Provenance.of(load_model(config.model))
    return provenance.changed_files(config.workspace, existing.config, config.model_dump())


def _other_inputs(
    existing: Experiment, before: ExperimentConfig, config: ExperimentConfig
) -> list[str]:
    """Return the changes that no study allows."""
    conflicts = []
    if files := _changed_files(existing, config):
        provenance = Provenance.of(load_model(config.model))
        are_added = provenance.has_only_added_files(
            config.workspace, existing.config, config.model_dump()
        )
        advice = "; if the model does not use a file, list it in ignore=[...]" * are_added
        conflicts.append(f"its runs differ in code or data ({listed(files)}{advice})")
    if existing.environment.get("model_version") != load_model(config.model).version():
        conflicts.append("the code of the model has changed")
    if before.experiment.seed != config.experiment.seed:
        conflicts.append(f"experiment.seed was {before.experiment.seed}")
    had, has = before.experiment.seeds or (), config.experiment.seeds or ()
    if has and not had:
        conflicts.append("it had no experiment.seeds")
    elif has[: len(had)] != had:
        conflicts.append(
            f"experiment.seeds must begin with {shortened(str(list(had)))}, in that order"
        )
    if before.uncertainty.identity() != config.uncertainty.identity():
        conflicts.append("it had other uncertain inputs")
    if len({getattr(each.design, "seed_per_point", False) for each in (before, config)}) > 1:
        conflicts.append("design.seed_per_point differs")
    return conflicts


def _lost_points(
    existing: Experiment, before: ExperimentConfig, points: Sequence[Point], plan: Plan
) -> list[str]:
    """Say which stored points a plan does not have."""
    conflicts = []
    new = {content_hash(result_relevant(c)) for c in plan.configs}
    by_label = dict(zip(plan.labels, map(result_relevant, plan.configs), strict=True))
    old = method_of(before).plan(Round(points))
    if old.key != existing.key:
        conflicts.append("its stored configuration or a data file has changed")
    missing, keys = [], set[str]()
    for label, parts in zip(old.labels, map(result_relevant, old.configs), strict=True):
        if content_hash(parts) not in new:
            missing.append(label)
            now = by_label.get(label, parts)
            keys |= {key for key in parts | now if parts.get(key) != now.get(key)}
    if keys == {"steps"}:
        conflicts.append(
            "this model's runs cannot get more steps, as it is told their number or ignores its seed"
        )
    elif missing:
        differences = f" in {', '.join(sorted(keys))}" if keys else ""
        conflicts.append(f"its points {', '.join(missing)} are missing or differ{differences}")
    return conflicts
