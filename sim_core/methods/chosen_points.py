"""What follows when a study makes all its points itself, from the results so far."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.methods.base import STEPS, Method
from quorumlab.sim_core.runs.plan import Plan, Point, result_relevant
from quorumlab.sim_core.runs.point_values import flatten
from quorumlab.sim_core.runs.run_row import RunRow


class ChoosesPoints(Method):
    """A later command continues with the stored points, so all that has steered them must stay."""

    explores = True

    def identity(self) -> dict[str, Any]:
        """Return every setting that decides the results of its points."""
        config = self.config
        return flatten(result_relevant(config.model_part())) | {
            STEPS: config.simulation.steps,
            "experiment.replicates": config.experiment.replicates,
            "comparison.cost": dict(config.comparison.cost),
        }

    def is_identified_by(self, key: str, other: str) -> bool:
        """Its key changes with each round, so it identifies nothing."""
        del key, other
        return False

    def name_key(self, key: str) -> str:
        """Return a hash that more points leave as it is."""
        del key
        return content_hash([self.identity(), self.config.experiment.seed])

    def beyond_key(self) -> list[Any]:
        """Return what has steered the choice of points."""
        return [self.identity(), self.config.uncertainty.identity()]

    def conflicts_of_checks(self, judge_otherwise: Callable[[], bool]) -> list[str]:
        """Other verdicts on the runs would have led to other points."""
        text = "its points were chosen while other runs passed validation.expectations"
        return [text] * judge_otherwise()

    def continued(
        self, first: Plan, before: ExperimentConfig, points: Sequence[Point], rows: Iterable[RunRow]
    ) -> Plan:
        """Return the plan of all stored points."""
        del first
        return self.plan(self.stored_round(self.continued_points(before, points), rows))

    def continued_points(self, before: ExperimentConfig, points: Sequence[Point]) -> list[Point]:
        """Return the points that it chose under a stored configuration, as points of this one."""
        del before
        return list(points)

    def given_points(self, stored: Sequence[Point]) -> list[Point]:
        """The user has given none."""
        del stored
        return []

    def starts_over(self, before: Method) -> bool:
        """It may get more steps, as any study may, but must then choose its points anew."""
        is_longer = before.config.simulation.steps < self.config.simulation.steps
        return (
            isinstance(before, ChoosesPoints)
            and is_longer
            and self.changes(before).keys() == {STEPS}
        )

    def when_extended(self) -> dict[str, Any]:
        """Points that were chosen on smaller runs must be chosen anew."""
        return {"experiment.keep_old": True}

    def how_to_extend(self, name: str) -> str:
        """`resume` cannot add to it."""
        del name
        return ""

    def how_to_go_back(self) -> str:
        """Any command keeps all its points."""
        return ""
