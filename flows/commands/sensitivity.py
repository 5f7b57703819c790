"""The `sensitivity` command: split the variance of results between factors and seeds."""

from __future__ import annotations

import json
import math
import shlex
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, astuple, replace
from itertools import chain
from pathlib import Path

import pandas as pd
from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.markup import escape
from rich.table import Table

from quorumlab.flows.config.design_points import value_at
from quorumlab.flows.terminal.inputs import show_inputs
from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.analysis.comparison.formatting import plain
from quorumlab.sim_core.analysis.comparison.report import compare
from quorumlab.sim_core.analysis.designs import Design, make_design
from quorumlab.sim_core.analysis.records import RunRecord, metric_names
from quorumlab.sim_core.analysis.results import collect_results
from quorumlab.sim_core.analysis.sensitivity import (
    ElementaryEffects,
    Estimate,
    SobolIndices,
    VarianceParts,
    elementary_effects,
    sobol_indices,
    split_variance,
)
from quorumlab.sim_core.analysis.series import expect_named
from quorumlab.sim_core.config.design import SampledDesign
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.access import find_experiment, opened
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.escaping import for_terminal
from quorumlab.sim_core.text.messages import listed

Factors = Sequence[SobolIndices] | Sequence[ElementaryEffects]
DESIGNS = ("saltelli", "morris")
HEADINGS = {
    "first": "first order",
    "total": "total order",
    "mu_star": "mu*",
    "mu": "mu",
    "sigma": "sigma",
    "noise": "mu* by seeds alone",
}
"""Column headings by field name."""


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
        settings, design = stored_design(experiment)
        metrics = list(directed(metrics))
        findings = collect_results(ledger, name, metrics=metrics)
        results = complete_replicates(findings.records, name, len(design.rows))
        expect_named(ledger, findings.records, metrics)
    n_replicates = results.index.get_level_values("replicate").nunique()
    chosen = metrics or findings.meanings.main(results.columns.tolist())
    left_out = {m: reason for m in chosen if (reason := exclusion_reason(results, m)) is not None}
    if metrics and left_out:
        raise UserError("; ".join(f"{metric}: {reason}" for metric, reason in left_out.items()))
    found: dict[str, tuple[VarianceParts, Factors]] = {}
    for metric in [metric for metric in chosen if metric not in left_out]:
        by_point = results[metric].unstack("replicate").to_numpy(float)
        values = by_point[design.row_of].reshape(settings.samples, -1, n_replicates)
        if settings.kind == "saltelli":
            found[metric] = split_variance(values[:, [0, -1]]), sobol_indices(design.keys, values)
        else:
            effects = elementary_effects(design.keys, design.unit, values)
            found[metric] = split_variance(values), effects
    if as_json:
        document = {
            "experiment": name,
            "design": settings.kind,
            "samples": settings.samples,
            "points": len(design.rows),
            "replicates": n_replicates,
            "metrics": {
                metric: {"variance": asdict(variance), "factors": [asdict(f) for f in factors]}
                for metric, (variance, factors) in found.items()
            },
            "left_out": left_out,
            "warnings": findings.warnings,
        }
        console.print_json(json.dumps(document))
        return
    for metric, (variance, factors) in found.items():
        console.print(sensitivity_table(metric, factors))
        for text in withheld(factors, name, settings.samples):
            console.print(for_terminal(text, "yellow"))
        if not all(getattr(factor, "replicates_needed", None) for factor in factors):
            console.print(in_words(variance), highlight=False)
    for metric, reason in left_out.items():
        console.print(for_terminal(f"{metric}: {reason}", "dim"))
    for warning in findings.warnings:
        console.print("[yellow]warning:[/]", for_terminal(warning))
    console.print(
        f"[dim]{settings.kind}: {settings.samples} samples, {len(design.rows)} points, "
        f"{n_replicates} replicates of each; in brackets 95 % intervals[/]",
        highlight=False,
    )


def stored_design(experiment: Experiment) -> tuple[SampledDesign, Design]:
    """Return the settings and the draws of an experiment's design.

    Raises:
        UserError: it has another design or none, or another version of the libraries drew its points.
    """
    config, points = readable_config(experiment), experiment.points
    if not isinstance(config.design, SampledDesign) or config.design.kind not in DESIGNS:
        raise UserError(
            f"experiment {experiment.name} has design={config.design.kind}; sensitivity needs points "
            "of design=saltelli (indices), design=morris (screening) or design=one_at_a_time, or uncertain inputs"
        )
    design = make_design(config.design, config.experiment.seed)
    base = config.model_dump(mode="json")
    stored = [[value_at(base | p["settings"], key) for key in design.keys] for p in points]
    pairs = zip(chain(*stored), chain(*design.rows), strict=False)
    is_same = all(isinstance(mine, Mapping) or mine == drawn for mine, drawn in pairs)
    if len(stored) != len(design.rows) or not is_same:
        raise UserError(
            f"the design of experiment {experiment.name} cannot be reproduced: it was sampled with "
            "other versions of scipy or SALib. Use the version of quorumlab that ran it"
        )
    return config.design, design


def complete_replicates(records: Sequence[RunRecord], name: str, n_points: int) -> pd.DataFrame:
    """Return a row of metrics per point and replicate, for the replicates that all points have.

    Raises:
        UserError: there is no such replicate.
    """
    finished = [record for record in records if record.state == State.FINISHED]
    n_finished = Counter(record.replicate for record in finished)
    complete = [record for record in finished if n_finished[record.replicate] == n_points]
    if not complete:
        raise UserError(
            f"no replicate of experiment {name} has a result at all of its {n_points} points; "
            f"to continue: quorumlab resume {name}"
        )
    places = [(record.point_index, record.replicate) for record in complete]
    index = pd.MultiIndex.from_tuples(places, names=["point", "replicate"])
    return pd.DataFrame(
        [record.metrics for record in complete], index, metric_names(records), float
    )


def exclusion_reason(results: pd.DataFrame, metric: str) -> str | None:
    """Return why a metric cannot be analysed, or None if it can."""
    if infinite := (results[metric].abs() == float("inf")).sum():
        return f"it is infinite in {infinite} of {len(results)} runs"
    if undefined := results[metric].isna().sum():
        return f"it is undefined in {undefined} of {len(results)} runs"
    return "it is the same in all runs" if results[metric].nunique() == 1 else None


def sensitivity_table(metric: str, factors: Factors) -> Table:
    """Return the factors of a metric, the most important first. Unknown ones may be that."""
    rows = [vars(factor) for factor in factors]
    headings = [field for field in HEADINGS if field in rows[0]]
    by = "total" if "total" in headings else "mu_star"
    table = Table(title=for_terminal(metric), title_justify="left", box=SIMPLE_HEAD, pad_edge=False)
    table.add_column("factor", no_wrap=True)
    for field in headings:
        table.add_column(HEADINGS[field], justify="right")
    for row in sorted(rows, key=lambda row: -math.inf if row[by].value is None else -row[by].value):
        found = [_as_share(row[field]) if by == "total" else row[field] for field in headings]
        cells = ["unknown" if row[by].value is None else _shown(each) for each in found]
        table.add_row(escape(row["factor"]), *cells)
    return table


def withheld(factors: Factors, name: str, samples: int) -> Iterator[str]:
    """Say which factors have no usable figures, and what they need."""
    indices = [factor for factor in factors if isinstance(factor, SobolIndices)]
    if noisy := [factor for factor in indices if factor.replicates_needed]:
        n = max(factor.replicates_needed or 0 for factor in noisy)
        yield (
            f"Chance swamps the effect of {listed([f.factor for f in noisy])}, which may be large "
            f"or small. About {n:,} replicates are needed: quorumlab resume {shlex.quote(name)} "
            f"experiment.replicates={n}"
        )
    if vague := [factor.factor for factor in indices if factor.needs_samples]:
        yield f"The samples are too few to say anything about {listed(vague)}. Try design.samples={4 * samples}"
    effects = (factor for factor in factors if isinstance(factor, ElementaryEffects))
    if faint := [f.factor for f in effects if f.noise and (f.mu_star.low or 0.0) <= f.noise]:
        yield (
            f"Chance alone could explain the mu* of {listed(faint)}. Four times the replicates "
            "halve what it explains"
        )


def _as_share(found: Estimate) -> Estimate:
    """Return an estimate within what a share can be."""
    return Estimate(*(x if x is None else min(max(x, 0.0), 1.0) for x in astuple(found)))


def _shown(found: Estimate | float | None) -> str:
    if not isinstance(found, Estimate):
        return plain(found)
    if found.low is None:
        return plain(found.value)
    return f"{plain(found.value)} [dim]({plain(found.low)} to {plain(found.high)})[/]"


def in_words(parts: VarianceParts) -> str:
    """Return how the variance of single runs is split."""
    if parts.seeds.value is None or parts.parameters.value is None:
        return (
            f"Runs vary by {plain(parts.sd)} (standard deviation). With one replicate, random "
            "variation is attributed to the parameters. Use two or more."
        )
    shared = f" ({parts.shared:.0%} is common to all points)" if parts.shared else ""
    return (
        f"Runs vary by {plain(parts.sd)} (standard deviation). Parameters explain "
        f"{parts.parameters.value:.0%} of the variance and seeds {parts.seeds.value:.0%}{shared}."
    )
