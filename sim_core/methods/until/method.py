"""Add replicates to the points of a fixed design until its answer is known."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, replace

from quorumlab.sim_core.analysis.comparison.answer import FEW_RUNS
from quorumlab.sim_core.analysis.comparison.cautions import unseen_outcome
from quorumlab.sim_core.analysis.comparison.findings import ALPHA, Question
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.findings.prose import Cited, Sentence, joined
from quorumlab.sim_core.findings.tables import ReportTable
from quorumlab.sim_core.methods.base import Method
from quorumlab.sim_core.methods.history import History, Round
from quorumlab.sim_core.methods.until.stopping import Stop, counts_so_far, stops_of
from quorumlab.sim_core.methods.wording import on_replicates
from quorumlab.sim_core.metrics.meanings import Direction, Meanings, directed
from quorumlab.sim_core.model_interface.capabilities import metrics_of
from quorumlab.sim_core.model_interface.model import Note
from quorumlab.sim_core.model_registry import expect_metrics, load_model
from quorumlab.sim_core.runs.plan import Plan, Point
from quorumlab.sim_core.runs.run_row import RunRow


class UntilMethod(Method):
    """Follows `experiment.until`. The answer is that of the design."""

    description = "it was run with experiment.until"

    def __init__(self, design: Method) -> None:
        super().__init__(design.config)
        assert self.config.experiment.until is not None
        self._design, self._until = design, self.config.experiment.until

    @classmethod
    def applies_to(cls, config: ExperimentConfig) -> bool:
        """Return whether there is a stopping rule."""
        return config.experiment.until is not None

    def first_round(self, points: Sequence[Point]) -> Round:
        """Check the rule, and return the first replicates of each point."""
        config, until = self.config, self._until
        expect_metrics(config, "experiment.until.metrics", until.metrics)
        if until.best is not None:
            _check_selection(config, until.best, len(points))
        if config.uncertainty.is_set and (until.best or config.uncertainty.seeds > 1):
            raise ConfigurationError(
                "with uncertain inputs, it takes only a target width, and "
                "uncertainty.seeds=1. The chance of being best needs every draw at every point",
                key="experiment.until",
            )
        return self._design.first_round(points)

    def continued(
        self, first: Plan, before: ExperimentConfig, points: Sequence[Point], rows: Iterable[RunRow]
    ) -> Plan:
        """Give each point at least the replicates that it has."""
        del before, points
        n_stored, point_of_first = Counter[int](), dict[str, int]()
        for row in rows:
            n_stored[row.point] += 1
            if row.replicate == 0:
                point_of_first[row.run_key] = row.point
        had = {key: n_stored[point] for key, point in point_of_first.items()}
        counts = [max(len(runs), had.get(runs[0].run_key, 0)) for runs in first.runs.by_point]
        return self.plan(Round(first.points, counts))

    def next_round(self, so_far: History) -> Round:
        """Give more replicates to the points that need them."""
        batch = self.config.experiment.replicates
        wanted = counts_so_far(so_far.records, len(so_far.labels), self._until, batch)
        return Round(so_far.points, list(map(max, wanted, so_far.counts)))

    def conclude(self, so_far: History) -> Findings:
        """Return the findings of the design, and what the rule has reached."""
        found, batch = self._design.conclude(so_far), self.config.experiment.replicates
        stops = stops_of(so_far.records, so_far.labels, self._until, batch)
        methods, replicates = list(found.methods), next(on_replicates(so_far, self.config))
        place = methods.index(replicates) + 1 if replicates in methods else len(methods)
        methods.insert(place, self._rule_in_words())
        return replace(
            found,
            methods=methods,
            of_points={label: {"until": asdict(stop)} for label, stop in stops.items()},
            remarks=list(
                self._remarks(
                    stops, is_compared=bool(found.comparison and not found.comparison.is_sweep)
                )
            ),
        )

    def answer(self, so_far: History, question: Question) -> Findings:
        """Return the answer of the design."""
        return self._design.answer(so_far, question)

    def sensitivity(self, so_far: History, metrics: Sequence[str]) -> Findings:
        """Return that of the design."""
        return self._design.sensitivity(so_far, metrics)

    def provisional(self, so_far: History) -> ReportTable | None:
        """Return the table of the design."""
        return self._design.provisional(so_far)

    @property
    def most_replicates(self) -> int:
        """The rule's maximum."""
        return self._until.maximum

    def check_run_limit(self, n_points: int, remark: str = "") -> None:
        """Check the runs that the maximum allows."""
        super().check_run_limit(n_points, remark or " at most (experiment.until.maximum)")

    def plan_notes(self, n_runs: int) -> list[Note]:
        """Say that more runs may follow."""
        more = f"at first, at most {self._until.maximum} replicates of a point"
        return [Note("runs", f"{n_runs} of {self.config.simulation.steps} steps {more}")]

    def _rule_in_words(self) -> Sentence:
        until, source = self._until, "Kim and Nelson 2001"
        rule = (
            f"the best point in {until.best} was selected ({source})"
            if until.best
            else f"the intervals of {joined(until.metrics)} were narrow enough"
        )
        text = f"Replicates were added until {rule}, up to {until.maximum:,}."
        return Cited(text, source) if until.best else text

    def _remarks(self, stops: Mapping[str, Stop], *, is_compared: bool) -> Iterator[str]:
        if self._until.best is not None:
            counts = [stop.replicates for stop in stops.values()]
            span = " to ".join(map(str, sorted({min(counts), max(counts)})))
            yield f"the selection in experiment.until ran {span} replicates of each point"
            return
        open_ = [label for label, stop in stops.items() if not stop.reached]
        found = f"{len(stops) - len(open_)} of {len(stops)} points reached the precision in experiment.until"
        yield f"{found}; not {', '.join(open_[:5])}" if open_ else found
        if any(0 in stops[label].half_widths.values() for label in open_):
            yield "a metric that is the same in all replicates counts as precise from 72 on"
        few = [s.replicates for s in stops.values() if s.reached and s.replicates <= FEW_RUNS]
        if few and not is_compared:  # otherwise the answer says so
            yield f"caution: {unseen_outcome(min(few), ALPHA)}"


def _check_selection(config: ExperimentConfig, best: str, n_points: int) -> None:
    """Check that there is a choice, and that it is clear which values are better."""
    key = "experiment.until.best"
    expect_metrics(config, key, [best])
    declared = metrics_of(load_model(config.model), config)
    ((name, better),) = directed([best]).items()
    meaning = Meanings(declared, has_cost=bool(config.comparison.cost)).of(name)
    if (better or meaning.better) == Direction.NEITHER:
        raise ConfigurationError(
            f'{key}: say which is better, "{name}:higher" or "{name}:lower"', subjects=(key,)
        )
    if n_points < 2:
        raise ConfigurationError("there is only one point. Sweep a parameter with -m", key=key)
