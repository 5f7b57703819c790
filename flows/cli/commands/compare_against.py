"""`compare NEW --against OLD`: each point against the same point of an earlier experiment."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from rich.console import Console

from quorumlab.flows.cli.commands.compare import parse_smallest, with_tables
from quorumlab.flows.terminal.findings import show_findings
from quorumlab.sim_core.analysis.comparison.findings import Question, Report
from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.records import meanings_of, metric_names
from quorumlab.sim_core.analysis.regression import same_points
from quorumlab.sim_core.analysis.results import collect_results
from quorumlab.sim_core.analysis.run_warnings import run_doubts
from quorumlab.sim_core.analysis.series import expect_named
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.methods.choice import method_of
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.sim_core.runs.slices import Where, in_words
from quorumlab.sim_core.text.messages import expect_known
from quorumlab.tasks.history.changes import changes_since, has_design
from quorumlab.tasks.report.origin import origin_of
from quorumlab.tasks.report.page import ReportData, write_report


def compare_against(
    ledger: Ledger,
    old: str,
    new: str,
    console: Console,
    *,
    metrics: Sequence[str] = (),
    alpha: float | None = None,
    smallest_effect: Sequence[str] = (),
    deterministic: bool = False,
    group: str | None = None,
    html_file: Path | None = None,
    where: Where | None = None,
) -> tuple[Report, dict[str, Any]]:
    """Print what has changed, and return the report and its metadata. The new settings count.

    Raises:
        UserError: an experiment or a metric is unknown, or the two have no point in common.
    """
    if old == new:
        raise UserError(f"{new} would be compared with itself. Use: compare NEW --against OLD")
    if name := _exploring(ledger, old, new):
        raise UserError(
            f"{name} has chosen its own points, so they cannot be paired. For its result: "
            f"quorumlab resume {name}"
        )
    experiments = [find_experiment(ledger, name) for name in (old, new)]
    metrics, notes = with_tables(ledger, [old, new], metrics, group)
    results = collect_results(ledger, new, metrics=metrics).within(where or {})
    own = Question.of(readable_config(experiments[1]))
    question = replace(
        own,
        metrics=own.metrics_for(metrics),
        alpha=alpha or own.alpha,
        smallest=parse_smallest(smallest_effect, own.smallest.relative),
        is_deterministic=deterministic or own.is_deterministic,
    )
    changes = changes_since(ledger, old, new, results.records, question, where=where)
    every = [*changes.before, *results.records]
    partners = changes.regression.partners
    expect_named(ledger, every, metrics)
    expect_known("metric", directed(metrics), metric_names(every))
    if not partners:
        raise UserError(
            f"{old} has none of the points of {new}: {some(results.labels)}. To put all points side "
            f"by side: quorumlab compare {old} {new} --across-versions"
        )
    notes += [
        f"{e.name} has not ended, so this may change" for e in experiments if e.state not in ENDED
    ]
    found = changes.findings
    doubts = run_doubts(results.records, is_exact=question.is_deterministic)
    if where:
        notes.append(f"This is about the points where {in_words(where)}.")
    answer = replace(found.answer, notes=(*found.answer.notes, *notes))
    found = replace(found, answer=answer, warnings=doubts if answer.statements else ())
    show_findings(found, console, has_heading=True)
    if html_file is not None:
        origins = [
            origin_of(
                e,
                readable_config(e),
                ledger.workspace,
                (sum(r.state == State.FINISHED for r in runs), len(runs)),
            )
            for e, runs in zip(experiments, (changes.before, results.records), strict=True)
        ]
        page = ReportData(f"{new} against {old}", origins, results.labels, results.records, found)
        write_report(page, {}, html_file)
        console.print(f"report: {html_file}", soft_wrap=True, markup=False)
    rows = tuple(
        replace(c, point=f"{new}/{c.point}", baseline=f"{old}/{partners[c.point]}")
        for c in changes.regression.comparisons
    )
    added = meanings_of(changes.before).added
    report = Report(
        old,
        question.alpha,
        question.smallest,
        comparisons=tuple(row for row in rows if row.metric not in added),
        left_out=(),
        warnings=tuple(map(str, doubts)),
        of_expressions=tuple(row for row in rows if row.metric in added),
    )
    about = {"answer": [answer.heading, *answer.texts], "changes": changes.causes}
    return report, about | {"notes": [*changes.regression.notes, *changes.of_units, *notes]}


def have_same_points(ledger: Ledger, *names: str) -> bool:
    """Return whether two experiments share most points of the smaller one."""
    if _exploring(ledger, *names):
        return False
    old, new = (collect_results(ledger, name, with_series=False) for name in names)
    is_design = has_design(*(find_experiment(ledger, name) for name in names))
    shared = same_points(old.records, new.records, is_design=is_design)
    return 2 * len(shared) > min(len(old.labels), len(new.labels))


def _exploring(ledger: Ledger, *names: str) -> str | None:
    configs = {name: readable_config(find_experiment(ledger, name)) for name in names}
    return next((name for name in names if method_of(configs[name]).traits.explores), None)
