"""Choose the next points of an optimisation from its results so far."""

from __future__ import annotations

import itertools
import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from quorumlab.flows.config.design_points import Compose, PointMaker, is_group, value_at
from quorumlab.sim_core.analysis.optimisation.report import fresh_labels, n_fresh
from quorumlab.sim_core.analysis.optimisation.sampler import Space, propose
from quorumlab.sim_core.analysis.optimisation.trials import (
    Row,
    Trial,
    aim_of,
    best_trial,
    trial_of,
)
from quorumlab.sim_core.analysis.results import ExperimentResults, RunRecord
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import Range
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.metrics.meanings import Meanings
from quorumlab.sim_core.runs.plan import Plan, Point, plan_runs

PLACE = "optimise.factors"
START = "start"
MAX_COMBINATIONS = 200
"""Maximum number of combinations of group choices. Each one is validated."""
MAY_CHANGE = {"trials", "choices"}
"""Keys of a search that may differ when it is resumed."""
BATCH = 8
"""Points that are chosen together: with some replicates of each, all processors have work."""


def is_optimisation(config: ExperimentConfig) -> bool:
    """Return whether an experiment's points are chosen from earlier results."""
    return bool(config.optimise.factors)


class Search:
    """The search space and goals of an optimisation."""

    def __init__(self, config: ExperimentConfig, meanings: Meanings | None = None) -> None:
        """Read goals and factors; see `aim_of`.

        Raises:
            ConfigurationError: a metric or a constraint is unknown.
        """
        self.config = config
        self.aim = aim_of(config, meanings)
        self.space = Space(config.optimise.factors)
        self._maker = PointMaker(config, config.optimise.factors, self._chosen, PLACE)

    def row_of(self, settings: Mapping[str, Any]) -> Row:
        """Return the values of the factors at a point; None for a missing key."""
        values = {**self._maker.base, **settings}
        return tuple(
            values[key]["kind"] if is_group(key) else value_at(values, key)
            for key in self.space.keys
        )

    def trials(self, points: Sequence[Point], records: Sequence[RunRecord]) -> list[Trial]:
        """Return one trial for each point, in order."""
        runs: dict[int, list[RunRecord]] = defaultdict(list)
        for record in records:
            runs[record.point_index].append(record)
        return [
            trial_of(
                number=index + 1,
                label=point.label,
                row=self.row_of(point.settings),
                records=runs[index],
                aim=self.aim,
                replicates=self.config.experiment.replicates,
            )
            for index, point in enumerate(points)
        ]

    def trials_of(self, results: ExperimentResults) -> tuple[list[Point], list[Trial]]:
        """Return the stored points of an optimisation and their trials."""
        stored = results.point_descriptions
        points = [Point(label=p["label"], settings=p["settings"]) for p in stored]
        return points, self.trials(points, results.records)

    def next_plan(
        self, points: Sequence[Point], trials: Sequence[Trial], n_replicates: Mapping[str, int]
    ) -> Plan:
        """Return the plan with the next runs added, if there are any.

        First come the trials that are asked for, batch by batch; then fresh replicates of the best and the
        start, which no choice has used. Both follow from results alone, in whatever order they came in.
        """
        config, least = self.config, self.config.experiment.replicates
        n = min(BATCH, config.optimise.trials - len(trials))
        more = self.next_points(trials, n) if n > 0 else []
        again = [] if more else fresh_labels(best_trial(trials, self.aim), trials[0])
        enough = dict.fromkeys(again, least + n_fresh(config))
        points = [*points, *more]
        counts = [max(enough.get(p.label, least), n_replicates.get(p.label, 0)) for p in points]
        return plan_runs(config, points, counts)

    def next_points(self, trials: Sequence[Trial], n: int) -> list[Point]:
        """Return the points to try after these trials; fewer than `n` where no more are left."""
        seed = self.config.experiment.seed
        rows = propose(self.space, self.aim, trials, n, seed, self.is_possible)
        return [self._maker.point(f"t{n}", row) for n, row in enumerate(rows, len(trials) + 1)]

    def is_possible(self, row: Row) -> bool:
        """Return whether the values of a row go together, and are kept as they are."""
        try:
            point = self._maker.point("t0", row)
            return self.space.params(self.row_of(point.settings)) is not None
        except ConfigurationError:
            return False

    def _chosen(self, choices: list[str]) -> dict[str, Any]:
        """Return the configuration with choices of groups, as the command has composed them."""
        known = self.config.optimise.choices
        pairs = (choice.split("=", 1) for choice in choices)
        return self._maker.base | {group: known[group][name] for group, name in pairs}


def with_choices(config: ExperimentConfig, compose: Compose) -> ExperimentConfig:
    """Return a configuration with the validated settings of each group choice.

    Raises:
        ConfigurationError: naming the factor or the key, and what is wrong with it.
    """
    factors = config.optimise.factors
    if not factors:
        raise ConfigurationError(
            "optimise.factors: name the settings to vary, for example "
            "'optimise.factors={adversary.share: {low: 0, high: 0.5}}'"
        )
    if config.experiment.until is not None:
        raise ConfigurationError(
            "experiment.until: the points of an optimisation have the same number of replicates each: "
            "set experiment.replicates"
        )
    maker = PointMaker(config, factors, compose, PLACE)
    rows = _combinations(factors)
    maker.check(rows)
    choices = {
        group: {row[index]: maker.composed(row)[group] for row in rows}
        for index, group in enumerate(factors)
        if is_group(group)
    }
    found = config.optimise.model_copy(update={"choices": choices})
    return config.with_settings({"optimise": found.model_dump(mode="json")})


def _combinations(factors: dict[str, Any]) -> list[tuple[Any, ...]]:
    """Return a row for each combination of choices, the first value of all else."""
    parts = [
        names if is_group(key) else [names.low if isinstance(names, Range) else names[0]]
        for key, names in factors.items()
    ]
    n = math.prod(map(len, parts))
    if n > MAX_COMBINATIONS:
        raise ConfigurationError(
            f"optimise.factors: {n:,} combinations of group choices exceed the limit of "
            f"{MAX_COMBINATIONS}. Use fewer choices"
        )
    return list(itertools.product(*parts))


def expect_same_search(before: ExperimentConfig, now: ExperimentConfig) -> None:
    """Check that an existing optimisation can continue with this configuration.

    Raises:
        ConfigurationError: its goals, factors or replicates differ.
    """
    name = f"experiment {now.experiment.name} exists"
    if not before.optimise.factors:
        raise ConfigurationError(
            f"{name} and is not an optimisation: choose another experiment.name"
        )
    old, new = (c.optimise.model_dump(mode="json", exclude=MAY_CHANGE) for c in (before, now))
    other = [f"optimise.{key}" for key in old if old[key] != new[key]]
    if before.experiment.replicates != now.experiment.replicates:
        other.append("experiment.replicates")
    if other:
        raise ConfigurationError(
            f"{name} with a different {', '.join(other)}. Only "
            "optimise.trials may change; choose another experiment.name for another search"
        )
