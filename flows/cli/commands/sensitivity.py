"""The `sensitivity` command: show how much of the results' variance is due to factors and seeds."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from rich.console import Console

from quorumlab.flows.terminal.findings import show_findings
from quorumlab.sim_core.answers.of_inputs import SENSITIVITY
from quorumlab.sim_core.ledger.access import find_experiment, opened
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.methods.choice import questions_of
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.results.outcomes.expressions import expect_named
from quorumlab.sim_core.results.results import collect_results
from quorumlab.sim_core.text.escaping import for_json


def report_sensitivity(
    folder: Path, name: str, metrics: Sequence[str], console: Console, *, as_json: bool = False
) -> None:
    """Print the sensitivity of metrics to each factor.

    Args:
        folder: The workspace folder.
        name: The name of the experiment.
        metrics: The metrics to analyse. If empty, use those main metrics that are defined and not
            constant.
        console: Where to print.
        as_json: Print JSON instead of text and tables.

    Raises:
        UserError: the experiment does not exist or has an unsuitable design, runs are missing, or a
            requested metric is unknown or undefined in some run.
    """
    with opened(folder) as (_, ledger):
        experiment = find_experiment(ledger, name)
        results = collect_results(ledger, name, metrics=metrics)
        expect_named(ledger, results.records, metrics)
        questions = questions_of(readable_config(experiment))
        findings = questions.sensitivity(History(ledger, experiment, results), metrics)
    if as_json:
        document = findings.documents[SENSITIVITY] | {"warnings": results.warnings}
        console.print_json(json.dumps(for_json(document)))
    else:
        show_findings(replace(findings, warnings=results.doubts), console, name)
