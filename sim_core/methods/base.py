"""A kind of study. The engine runs the rounds that it asks for, and never asks which kind it is."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any, ClassVar

from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.analysis.comparison.report import compare
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.findings.of_inputs import findings_of_inputs
from quorumlab.sim_core.findings.of_points import compared
from quorumlab.sim_core.findings.tables import ReportTable
from quorumlab.sim_core.methods.history import History, Round
from quorumlab.sim_core.model_interface.model import Note
from quorumlab.sim_core.runs.plan import Plan, Point, plan_runs
from quorumlab.sim_core.runs.run_row import RunRow
from quorumlab.sim_core.system.machine.operating_system import usable_memory_mb
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.messages import shortened

STEPS = "simulation.steps"
POINT_MB = 0.04
"""What a point takes in the command's own process. That is many times as much as a run."""
MANY_POINTS = 100_000
"""More points than this must fit into memory, although `limits.max_runs` may allow them."""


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
    explores: ClassVar[bool] = False
    """Whether it chooses the values of parameters. Some may fail, and no two studies share them."""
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
        return {}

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

    def comparable(self, records: Sequence[RunRecord], name: str) -> Sequence[RunRecord]:
        """Return those runs of the study `name` on which its points can be compared.

        Raises:
            ConfigurationError: its runs are no sample.
        """
        del name
        return records

    def answer(self, so_far: History, question: Question) -> Findings:
        """Return what the runs say to a user's own question, with a `comparison`.

        Raises:
            UserError: the runs cannot be compared, or a point or a metric is unknown.
        """
        records, time = self.comparable(so_far.records, so_far.name), self.config.output.time
        means = so_far.results.points if records is so_far.records else ()
        return compared(so_far.ledger, so_far.labels, records, question, time, means)

    def sensitivity(self, so_far: History, metrics: Sequence[str]) -> Findings:
        """Return how much each factor or uncertain input matters, with the document `SENSITIVITY`.

        Raises:
            UserError: the design cannot show that, or runs are missing.
        """
        question = replace(Question.of(self.config), tradeoff=None)
        if not question.one_at_a_time and not question.over_draws:
            raise UserError(
                f"experiment {so_far.name} has design={self.config.design.kind}; sensitivity needs points "
                "of design=saltelli (indices), design=morris (screening) or design=one_at_a_time, or uncertain inputs"
            )
        question = replace(question, metrics=tuple(metrics) or question.metrics)
        return findings_of_inputs(compare(so_far.records, so_far.labels, question))

    def provisional(self, so_far: History) -> ReportTable | None:
        """Return a table of the means so far, if the study has one. It claims nothing."""
        del so_far
        return None

    def warnings_of_runs(self, results: ExperimentResults) -> Sequence[Doubt]:
        """Return those warnings of the runs that bear on the answer."""
        return results.doubts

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

    def conflicts_of_checks(self, judge_otherwise: Callable[[], bool]) -> list[str]:
        """Return why it cannot continue under other checks, given a test whether they fail other runs."""
        del judge_otherwise
        return []

    def is_identified_by(self, key: str, other: str) -> bool:
        """Return whether the keys of two plans show that they are the same study."""
        return key == other

    def starts_over(self, before: Method) -> bool:
        """Return whether a stored study that it conflicts with makes way for it unasked."""
        del before
        return False

    def continued(
        self, first: Plan, before: ExperimentConfig, points: Sequence[Point], rows: Iterable[RunRow]
    ) -> Plan:
        """Return a first plan with what the rounds of a stored study have added to it."""
        del before, points, rows
        return first

    def stored_round(self, points: Sequence[Point], rows: Iterable[RunRow]) -> Round:
        """Return the smallest round that has these stored runs."""
        counts: dict[int, int] = {}
        for row in rows:
            counts[row.point] = max(counts.get(row.point, 0), row.replicate + 1)
        return Round(points, [counts.get(index, 0) for index in range(len(points))])

    def given_points(self, stored: Sequence[Point]) -> list[Point]:
        """Return those of the stored points with which the user has started it."""
        return list(stored)

    def when_extended(self) -> dict[str, Any]:
        """Return the settings with which `resume` extends it. By default, any conflict is refused."""
        return {"experiment.keep_old": False}

    def how_to_extend(self, name: str) -> str:
        """Return the command that adds runs with the files that the study began with, if there is one."""
        return f"quorumlab resume {name} {self.size_key}=N"

    def how_to_go_back(self) -> str:
        """Say how to get the result from before points were added, if that is possible."""
        return "run its earlier command again"

    def advice_on_conflict(self, name: str, *, has_other_files: bool) -> str:
        """Say what to do if the name belongs to a study that this one cannot continue."""
        command = self.how_to_extend(name) if has_other_files else ""
        return (
            f"You can only add {self.can_add}. Change or omit experiment.name, or add "
            "experiment.keep_old=true to keep the old experiment under a dated name"
            + ("" if self.explores else " and compare with it")
            + (f". To extend it with the files that it began with: {command}" if command else "")
        )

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
        return key

    def beyond_key(self) -> list[Any]:
        """Return what else tells two of its experiments apart, if their generated names are the same."""
        return []

    @property
    def most_replicates(self) -> int:
        """The most runs that a point can get."""
        return self.config.experiment.replicates * self.config.uncertainty.seeds

    def check_run_limit(self, n_points: int, remark: str = "") -> None:
        """Check the largest possible number of runs.

        Raises:
            ConfigurationError: it is above `limits.max_runs`, or the points do not fit into memory.
        """
        n, limit = self.most_replicates, self.config.limits.max_runs
        if n_points * n > limit:
            raise ConfigurationError(
                f"{n_points} points x {n} replicates{remark} are {n_points * n} runs, "
                f"more than limits.max_runs={limit}"
            )
        if n_points > MANY_POINTS:
            allowed_mb = self.config.limits.max_estimated_mb or usable_memory_mb()
            if n_points * POINT_MB > allowed_mb:
                raise ConfigurationError(
                    f"{n_points:,} points need about {n_points * POINT_MB:,.0f} MiB of memory, "
                    f"but there are {allowed_mb:,.0f}. Choose fewer points, draw the values with "
                    "uncertainty.factors instead, or raise limits.max_estimated_mb"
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
