"""A sweep: one round, whose points are compared."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from quorumlab.sim_core.analysis.comparison.answer import Answer, Statement, answer_of
from quorumlab.sim_core.analysis.comparison.factors import point_results
from quorumlab.sim_core.analysis.comparison.findings import Question, Report
from quorumlab.sim_core.analysis.comparison.report import compare
from quorumlab.sim_core.analysis.frames import StepsOf
from quorumlab.sim_core.analysis.records import metric_names
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import SampledDesign
from quorumlab.sim_core.findings.findings import Charts, Findings, NextStep, Section
from quorumlab.sim_core.findings.of_points import findings_of_points, percentile_tables
from quorumlab.sim_core.findings.point_tables import main_means
from quorumlab.sim_core.methods.base import Method
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.methods.sweep.ranges import ranges_of
from quorumlab.sim_core.methods.sweep.wording import on_comparison, on_points
from quorumlab.sim_core.methods.wording import on_replicates, on_uncertain_inputs
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.sim_core.records.stored import descriptions
from quorumlab.sim_core.runs.run_row import State

MAX_COMPARISONS = 2_000
"""Most comparisons made at the end of an experiment. This many take a few seconds."""
MAX_METRICS = 4
COMPARISON = "comparison.json"
NO_RESULT = Answer("Results", (Statement("no run has a valid result"),), ())


class SweepMethod(Method):
    """Runs every replicate of every point."""

    description = "it is a sweep"
    is_adaptive = False

    @classmethod
    def applies_to(cls, config: ExperimentConfig) -> bool:
        """Any configuration can be run as it is."""
        del config
        return True

    def conflicts(self, before: Method) -> list[str]:
        """It cannot get fewer replicates."""
        had = before.config.experiment.replicates
        has_more = had > self.config.experiment.replicates
        return super().conflicts(before) or [f"it has {had} replicates already"] * has_more

    def next_round(self, so_far: History) -> None:
        """There is only one round."""
        del so_far

    def conclude(self, so_far: History) -> Findings:
        """Compare the points, or describe them if they are one, sampled or very many."""
        config, results, report = self.config, so_far.results, self._comparison(so_far)
        found = replace(
            findings_of_points(
                so_far.labels, so_far.records, report, config.output.time, results.points
            ),
            short_tables=[*main_means(results), *(percentile_tables(report) if report else ())],
            methods=[
                *on_points(so_far, config),
                *on_replicates(so_far, config),
                *on_uncertain_inputs(so_far, config),
            ],
            documents={COMPARISON: None},
            main_files={"plot": "plots/intervals.png"},
            next_steps=list(self._next_steps(so_far, is_compared=report is not None)),
        )
        if report is not None:
            how = on_comparison(report, has_fixed_size=config.experiment.until is None)
            documents = {COMPARISON: {"experiments": [so_far.name], **report.to_json()}}
            found = replace(found, methods=[*found.methods, *how], documents=documents)
        elif self._is_sampled:
            found = replace(found, charts=lambda _: self._design_charts(results))
        finished = [record for record in so_far.records if record.state == State.FINISHED]
        if not finished:
            return replace(found, answer=NO_RESULT, next_steps=())
        if not self._is_sampled and any("agents" in descriptions(run.details) for run in finished):
            found = replace(found, charts=partial(_with_agents, found.charts, so_far))
        if report is None and config.output.tables:
            return replace(found, answer=self._description(results))
        return found

    @property
    def _is_sampled(self) -> bool:
        return isinstance(self.config.design, SampledDesign)

    def _comparison(self, so_far: History) -> Report | None:
        """Compare the points with the baseline.

        None for a single point without ranges, percentiles or bands, for sampled points, without
        `output.tables`, and for so many comparisons that they are left to `quorumlab compare`.
        A selection of the best point always gets its answer.
        """
        config, metrics, question = (
            self.config,
            so_far.results.main_metrics,
            Question.of(self.config),
        )
        n = (len(so_far.labels) - 1) * len(config.comparison.metrics or metrics)
        has_more = question.over_draws or question.percentiles or config.has_bands
        is_enough = n > 0 or (has_more and metrics)
        is_wanted = not self._is_sampled and config.output.tables and n <= MAX_COMPARISONS
        if not (is_wanted and is_enough) and not (question.race and n):
            return None
        known = metric_names(so_far.records)
        if not known or directed(question.metrics).keys() - known:  # no run has reported it yet
            return None
        report = compare(so_far.records, so_far.labels, question)
        if not config.has_bands:
            return report
        from quorumlab.sim_core.analysis.stored_bands import with_bands  # imports pandas

        return with_bands(report, so_far.ledger, so_far.records, config.output.time)

    def _first_metrics(self, results: ExperimentResults) -> list[str]:
        """Return the first metrics that the study asks about; by default, its main ones."""
        asked = [m for m in directed(self.config.comparison.metrics) if m in results.points[0]]
        return (asked or results.main_metrics)[:MAX_METRICS]

    def _description(self, results: ExperimentResults) -> Answer:
        metrics = self._first_metrics(results)
        if not metrics:
            return Answer("Results", (Statement("the runs report no single numbers"),), ())
        if len(results.labels) > 1:
            return ranges_of(results, metrics)
        report = compare(results.records, results.labels, Question(metrics=tuple(metrics)))
        heading = f"What does the model give{' at the last step' * report.is_last_step}?"
        return replace(answer_of(report), heading=heading)

    def _design_charts(self, results: ExperimentResults) -> Iterator[Section]:
        from quorumlab.sim_core.charts.gallery import design_sections  # slow

        points = point_results(results.labels, results.records, results.points)
        return design_sections(points, results.records, self._first_metrics(results))

    def _next_steps(self, so_far: History, *, is_compared: bool) -> Iterator[NextStep]:
        if self.config.design.kind == "one_at_a_time":
            yield NextStep("which factors matter:", ("sensitivity", so_far.name))
        if is_compared or (len(so_far.labels) > 1 and not self._is_sampled):
            yield NextStep("next:", ("compare", so_far.name))


def _with_agents(charts: Charts, so_far: History, steps_of: StepsOf) -> Iterator[Section]:
    from quorumlab.sim_core.charts.agents import agent_charts  # slow

    yield from charts(steps_of)
    yield "Agents", agent_charts(so_far.ledger.workspace, so_far.records)
