"""Choose the next points of an optimisation from its results so far."""

from __future__ import annotations

import itertools
import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from quorumlab.flows.config.design_points import Compose, PointMaker, is_group, value_at
from quorumlab.sim_core.analysis.results import ExperimentResults, RunRecord
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.factors import Range, bounded
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.methods.search.report import fresh_labels, n_fresh, start_of
from quorumlab.sim_core.methods.search.sampler import Space, derived_seed, propose
from quorumlab.sim_core.methods.search.trials import (
    Row,
    Trial,
    aim_of,
    best_trial,
    trial_of,
)
from quorumlab.sim_core.metrics.meanings import Meanings
from quorumlab.sim_core.runs.plan import Plan, Point, plan_runs
from quorumlab.sim_core.text.messages import expect_known

PLACE = "optimise.factors"
START = "start"
MAX_COMBINATIONS = 200
"""Maximum number of combinations of group choices. Each one is validated."""
MAY_CHANGE = {"trials", "batch", "confirm", "choices"}
"""Keys of a search that may differ when it is resumed."""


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
        self.space = Space({key: bounded(f) for key, f in config.optimise.factors.items()})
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
        n = min(config.optimise.batch, config.optimise.trials - len(trials))
        more = self.next_points(trials, n) if n > 0 else []
        again = [] if more else fresh_labels(best_trial(trials, self.aim), start_of(config, trials))
        enough = dict.fromkeys(again, least + n_fresh(config))
        points = [*points, *more]
        counts = [max(enough.get(p.label, least), n_replicates.get(p.label, 0)) for p in points]
        return plan_runs(config, points, counts)

    def first_points(self) -> list[Point]:
        """Return the starting points, and what fills the first batch.

        Raises:
            ConfigurationError: a starting point is outside the factors, or there is no valid point.
        """
        settings = self.config.optimise
        points = [Point(label=START)] if settings.start is None else []
        for number, given in enumerate((settings.start or ())[: settings.trials], 1):
            label = f"t{number}" if points else START
            points.append(self._maker.point(label, self._start_row(given)))
        n_more = max(0, min(settings.batch, settings.trials) - len(points))
        points += self.next_points(self.trials(points, []), n_more)
        if not points:
            raise ConfigurationError(f"{PLACE}: no combination of their values is valid")
        return points

    def _start_row(self, given: Mapping[str, Any]) -> Row:
        """Return a starting point's values. Those that it leaves out are the configuration's."""
        keys, choices = self.space.keys, self.config.optimise.choices
        expect_known("factor", given, keys, "optimise.start")
        named = {group: str(given[group]) for group in choices if group in given}
        for group, name in named.items():
            expect_known("choice", [name], list(choices[group]), "optimise.start")
        defaults = self.row_of({group: choices[group][name] for group, name in named.items()})
        row = tuple(map(given.get, keys, defaults))
        if self.space.params(row) is None:
            values = ", ".join(f"{key}={value}" for key, value in zip(keys, row, strict=True))
            raise ConfigurationError(f"optimise.start: {values} lies outside {PLACE}")
        return row

    def next_points(self, trials: Sequence[Trial], n: int) -> list[Point]:
        """Return the points to try after these trials; fewer than `n` where no more are left."""
        sampler, seed = self.config.optimise.sampler, self.config.optimise.seed
        if seed is None:  # each as in the release that brought it
            root = self.config.experiment.seed
            seed = root if sampler == "auto" else derived_seed(root)
        rows = propose(self.space, self.aim, trials, n, seed, self.is_possible, sampler)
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
            "optimise.trials, batch and confirm may change; choose another experiment.name for another search"
        )
