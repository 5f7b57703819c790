"""A kind of study. The engine runs the rounds that it asks for, and never asks which kind it is."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, ClassVar

from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.methods.history import History, Round
from quorumlab.sim_core.model_interface.model import Note
from quorumlab.sim_core.runs.plan import Plan, Point, plan_runs, result_relevant
from quorumlab.sim_core.runs.point_values import flatten
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.messages import shortened

STEPS = "simulation.steps"


class Method(ABC):
    """Says what identifies a study, what runs next, when it is complete, and what it found.

    A command may stop after any run. So `next_round` must follow from the configuration and the
    history alone. `is_complete` and `conclude` must work without the model.
    """

    description: ClassVar[str] = "it is another kind of study"
    """Why a stored study of this kind cannot become one of another."""
    command: ClassVar[str] = "run"
    can_add: ClassVar[str] = "points, replicates and steps"
    size_key: ClassVar[str] = "experiment.replicates"
    """The key with which `resume` extends it."""
    is_adaptive: ClassVar[bool] = True
    """Whether results decide on further runs."""
    chooses_points: ClassVar[bool] = False
    """Whether it makes all points itself. A later command then continues with the stored ones."""
    is_sample: ClassVar[bool] = True
    """Whether the runs of a point are replicates. If not, means say nothing, and a run may fail."""
    n_trial_runs: ClassVar[int] = 0
    """Runs that only try the settings. A study that fails within them leaves its name free."""

    def __init__(self, config: ExperimentConfig) -> None:
        self.config = config

    @classmethod
    @abstractmethod
    def applies_to(cls, config: ExperimentConfig) -> bool:
        """Return whether a configuration asks for this kind of study."""

    def identity(self) -> dict[str, Any]:
        """Return all that steers the choice of runs, by key. Under one name, none of it may change.

        Points that the user gives are compared one by one, and so are the seed and uncertain inputs.
        """
        if not self.chooses_points:
            return {}
        config = self.config
        return flatten(result_relevant(config.model_part())) | {
            STEPS: config.simulation.steps,
            "experiment.replicates": config.experiment.replicates,
            "comparison.cost": dict(config.comparison.cost),
        }

    def first_round(self, points: Sequence[Point]) -> Round:
        """Check the settings, and return the runs to begin with, given the user's points."""
        return Round(points)

    @abstractmethod
    def next_round(self, so_far: History) -> Round | None:
        """Return what to run now that all runs have ended; None, or nothing new, to stop."""

    def is_complete(self, so_far: History) -> bool:
        """Return whether the study has asked for all its runs."""
        asked = self.next_round(so_far)
        return asked is None or not so_far.lacks(asked)

    @abstractmethod
    def conclude(self, so_far: History) -> Findings:
        """Return what the runs show. Some may be missing. The engine adds `warnings_of_runs`."""

    def warnings_of_runs(self, results: ExperimentResults) -> Sequence[Doubt]:
        """Return those warnings of the runs that bear on the answer."""
        return results.doubts

    @property
    def explores(self) -> bool:
        """Whether it chooses the values of parameters. Some may fail, and no two studies share them."""
        return self.chooses_points or not self.is_sample

    def changes(self, before: Method) -> dict[str, Any]:
        """Return the keys of the identity in which a stored study differs, with its values."""
        old, new = before.identity(), self.identity()
        return {key: old.get(key) for key in old | new if old.get(key) != new.get(key)}

    def conflicts(self, before: Method) -> list[str]:
        """Return why this study cannot continue a stored one."""
        if type(before) is not type(self) and (before.is_adaptive or self.explores):
            return [before.description]
        return [
            f"{key} was {shortened(str(old))}"
            if isinstance(old, str | int | float)
            else f"it had other {key}"
            for key, old in self.changes(before).items()
        ]

    def continued_points(self, before: ExperimentConfig, points: Sequence[Point]) -> list[Point]:
        """Return the points that it chose under a stored configuration, as points of this one."""
        del before
        return list(points)

    def plan(self, asked: Round) -> Plan:
        """Return the runs of a round, with their keys.

        Raises:
            UserError: a point or a data file cannot be used, or the runs are too many.
        """
        self.check_run_limit(max(1, len(asked.points)))
        plan = plan_runs(
            self.config, asked.points, asked.counts, asked.draws, asked.first, self.rule_in_key()
        )
        section = self.config.experiment
        return replace(
            plan,
            name=section.name or f"{section.title}-{self.name_key(plan.key)[:8]}",
            n_in_all=None if asked.draws is None else self.most_replicates,
            stage=asked.title,
        )

    def rule_in_key(self) -> dict[str, Any] | None:
        """Return what stands for the replicates in the experiment's key, if not their number."""
        return None

    def name_key(self, key: str) -> str:
        """Return the hash in a generated name, given the key, which changes with each new point."""
        if not self.chooses_points:
            return key
        return content_hash([self.identity(), self.config.experiment.seed])

    @property
    def most_replicates(self) -> int:
        """The most runs that a point can get."""
        return self.config.experiment.replicates * self.config.uncertainty.seeds

    def check_run_limit(self, n_points: int, remark: str = "") -> None:
        """Check the largest possible number of runs.

        Raises:
            ConfigurationError: it is above `limits.max_runs`.
        """
        n, limit = self.most_replicates, self.config.limits.max_runs
        if n_points * n > limit:
            raise ConfigurationError(
                f"{n_points} points x {n} replicates{remark} are {n_points * n} runs, "
                f"more than limits.max_runs={limit}"
            )

    def plan_notes(self, n_runs: int) -> list[Note]:
        """Return what a dry run says about the runs."""
        return [Note("runs", f"{n_runs} of {self.config.simulation.steps} steps")]

    def opening_note(self) -> str:
        """Return what to tell the user before the first round, if anything."""
        return ""

    def progress(self, so_far: History) -> tuple[str, int] | None:
        """Return a line to show after a round, and about how many runs are left."""
        del so_far
        return None
