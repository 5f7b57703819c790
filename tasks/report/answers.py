"""The answer of any kind of experiment, in words."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from quorumlab.sim_core.analysis.comparison.answer import Answer, Statement, answer_of
from quorumlab.sim_core.analysis.comparison.factors import Factor, factors_of_runs
from quorumlab.sim_core.analysis.comparison.formatting import percent, plain, some
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.analysis.uncertainty.inputs import FEWEST_DRAWS, Inputs
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import SampledDesign
from quorumlab.sim_core.methods.search.report import verdict
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.tasks.outcome import Outcome

if TYPE_CHECKING:
    from quorumlab.sim_core.methods.sensitivity.stored import Sensitivity

MAX_STATEMENTS, MAX_METRICS, MAX_FACTORS = 12, 4, 4
NUMBERED = re.compile(r"\b[pt]\d+\b")
"""The label of a point that a design or a search has made."""


def answer_of_outcome(outcome: Outcome, config: ExperimentConfig) -> Answer | None:
    """Return what an experiment has found; None if it has asked nothing."""
    findings = outcome.findings
    if (fit := outcome.calibration) is not None:
        return Answer(fit.heading, tuple(map(Statement, fit.statements)), (fit.method,))
    if outcome.sensitivity is not None:
        return _of_sensitivity(outcome.sensitivity)
    if outcome.optimisation is not None:
        heading = (
            f"Which settings {outcome.optimisation.aim.verb} {outcome.optimisation.aim.metric}?"
        )
        found = Answer(heading, tuple(map(Statement, verdict(outcome.optimisation))), ())
        return _with_settings(found, findings)
    if outcome.comparison is not None:
        return _with_settings(answer_of(outcome.comparison, MAX_STATEMENTS), findings)
    if isinstance(config.design, SampledDesign) and config.output.tables:
        note = "These are the means of single points, so the extremes owe something to chance."
        statements = tuple(map(Statement, _over_design(findings, shown_by(findings, config))))
        return Answer("How do the results depend on the factors?", statements, (note,))
    return None


def are_numbered(labels: Sequence[str]) -> bool:
    """Return whether labels say nothing about their points."""
    return len(labels) > 1 and all(NUMBERED.fullmatch(label) for label in labels[1:])


def _settings(factors: Sequence[Factor], index: int) -> str:
    return ", ".join(f"{f.name} {f.text(f.values[index])}" for f in factors[:MAX_FACTORS])


def _with_settings(answer: Answer, findings: ExperimentResults) -> Answer:
    """Give a numbered point its settings where it is first named."""
    if not are_numbered(findings.labels):
        return answer
    factors = factors_of_runs(findings.labels, findings.records)
    unnamed = {label: index for index, label in enumerate(findings.labels)} if factors else {}

    def named(found: re.Match[str]) -> str:
        index = unnamed.pop(found[0], None)
        return found[0] if index is None else f"{found[0]} ({_settings(factors, index)})"

    statements = (s._replace(claim=NUMBERED.sub(named, s.claim)) for s in answer.statements)
    return replace(answer, statements=tuple(statements))


def shown_by(findings: ExperimentResults, config: ExperimentConfig) -> list[str]:
    """Return the first metrics that an experiment asks about; by default, its main ones."""
    asked = [name for name in directed(config.comparison.metrics) if name in findings.points[0]]
    return (asked or findings.main_metrics)[:MAX_METRICS]


def _over_design(findings: ExperimentResults, metrics: Sequence[str]) -> Iterator[str]:
    factors = factors_of_runs(findings.labels, findings.records)
    for metric in metrics:
        means = np.array([point[metric].mean for point in findings.points], dtype=float)
        known = np.flatnonzero(np.isfinite(means)).tolist()
        if not known:
            continue
        name = f"{metric} at the last step" if metric in findings.records[0].courses else metric
        low, high = min(known, key=means.item), max(known, key=means.item)
        if means[low] == means[high]:
            yield f"{name} is {plain(means[low])} at every point"
            continue
        ends = (f"{plain(means[k])} ({_settings(factors, k)})" for k in (low, high))
        text = "{} ranges from {} to {}".format(name, *ends)
        rows = [{factor.name: factor.values[index] for factor in factors} for index in known]
        shares = Inputs(rows).shares(means[known]) if len(known) >= FEWEST_DRAWS else {}
        for factor, share in [each for each in shares.items() if each[1] >= 0.2][:1]:
            text += (
                f". It varies most with {factor}, which explains about {percent(round(share, 1))}"
            )
        yield text


def _of_sensitivity(found: Sensitivity) -> Answer:
    from quorumlab.sim_core.methods.sensitivity import stored as analysis  # imports pandas

    statements, notes = [], []
    for metric, (variance, factors) in list(found.metrics.items())[:MAX_METRICS]:
        rows = analysis.by_importance(factors)
        sizes = {key.removeprefix("parameters."): analysis.main_figure(row) for key, row in rows}
        vague = {
            f.factor.removeprefix("parameters.") for f in factors if getattr(f, "needs_samples", 0)
        }
        known = {n: size for n, size in sizes.items() if size.value is not None and n not in vague}
        unknown = [name for name in sizes if name not in known]
        is_share = found.design.kind == "saltelli"
        parts = [
            f"{name} ({percent(round(size.value or 0.0, 2)) if is_share else plain(size.value)})"
            for name, size in list(known.items())[:MAX_FACTORS]
        ]
        claim, caution = (
            f"the runs are too few to say how {metric} depends on {some(unknown or [''])}",
            "",
        )
        if parts and unknown:
            claim += f". It depends on {some(parts)}"
        elif parts:
            claim = f"{metric} depends most on {', then '.join(parts)}"
            first, *rest = known.values()
            if rest and (first.low or 0.0) <= (rest[0].high or 0.0):
                caution = "the intervals of the first two overlap"
        statements.append(Statement(claim, caution))
        notes += [f"{metric}: {analysis.in_words(variance)}"] if parts else []
        withheld = analysis.withheld(factors, found.experiment, found.design.samples)
        notes += [f"{metric}: {text}" for text in withheld]
    legend = (
        "Percentages are shares of the variance that the parameters cause. They include interactions, "
        "so they may add up to more than 100 %."
        if found.design.kind == "saltelli"
        else "Numbers are mean absolute effects over each factor's whole range."
    )
    notes += [f"{metric}: {reason}." for metric, reason in found.left_out.items()]
    return Answer("Which factor matters?", tuple(statements), (legend, *notes))
