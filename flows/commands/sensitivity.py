"""The `sensitivity` command: split the variance of results between factors and seeds."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.markup import escape
from rich.table import Table

from quorumlab.flows.terminal.inputs import show_inputs
from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.analysis.comparison.report import compare
from quorumlab.sim_core.analysis.results import collect_results
from quorumlab.sim_core.analysis.series import expect_named
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.access import find_experiment, opened
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.methods.sensitivity.stored import (
    DESIGNS,
    HEADINGS,
    Factors,
    by_importance,
    cells_of,
    in_words,
    sensitivity_of,
    stored_design,
    withheld,
)
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.sim_core.text.escaping import for_terminal


def report_sensitivity(
    folder: Path, name: str, metrics: Sequence[str], console: Console, *, as_json: bool = False
) -> None:
    """Print the sensitivity of metrics to each factor.

    `metrics` defaults to the main metrics that are defined and vary.

    Raises:
        UserError: there is no such experiment, it has another design, runs are missing, or a metric
            that was asked for is unknown or undefined in some run.
    """
    with opened(folder) as (_, ledger):
        experiment = find_experiment(ledger, name)
        config = readable_config(experiment)
        if config.design.kind == "one_at_a_time" or (
            config.uncertainty.is_set and config.design.kind not in DESIGNS
        ):
            findings = collect_results(ledger, name, metrics=metrics)
            expect_named(ledger, findings.records, metrics)
            question = Question.of(config)
            question = replace(question, metrics=tuple(metrics) or question.metrics, tradeoff=None)
            show_inputs(
                compare(findings.records, findings.labels, question), console, as_json=as_json
            )
            return
        stored_design(experiment)
        metrics = list(directed(metrics))
        findings = collect_results(ledger, name, metrics=metrics)
        expect_named(ledger, findings.records, metrics)
    found = sensitivity_of(experiment, findings, metrics)
    if metrics and found.left_out:
        raise UserError("; ".join(f"{metric}: {why}" for metric, why in found.left_out.items()))
    if as_json:
        console.print_json(json.dumps(found.to_json() | {"warnings": findings.warnings}))
        return
    for metric, (variance, factors) in found.metrics.items():
        console.print(sensitivity_table(metric, factors))
        for text in withheld(factors, name, found.design.samples):
            console.print(for_terminal(text, "yellow"))
        if not all(getattr(factor, "replicates_needed", None) for factor in factors):
            console.print(in_words(variance), highlight=False)
    for metric, reason in found.left_out.items():
        console.print(for_terminal(f"{metric}: {reason}", "dim"))
    for warning in findings.warnings:
        console.print("[yellow]warning:[/]", for_terminal(warning))
    console.print(
        f"[dim]{found.design.kind}: {found.design.samples} samples, {found.n_points} points, "
        f"{found.n_replicates} replicates of each; in brackets 95 % intervals[/]",
        highlight=False,
    )


def sensitivity_table(metric: str, factors: Factors) -> Table:
    """Return the factors of a metric, the most important first."""
    rows = by_importance(factors)
    table = Table(title=for_terminal(metric), title_justify="left", box=SIMPLE_HEAD, pad_edge=False)
    table.add_column("factor", no_wrap=True)
    for field in rows[0][1]:
        table.add_column(HEADINGS[field], justify="right")
    for factor, figures in rows:
        table.add_row(escape(factor), *cells_of(figures))
    return table
