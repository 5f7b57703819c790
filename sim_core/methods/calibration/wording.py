"""A fit in sentences, tables and numbers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from quorumlab.sim_core.answers.findings import Findings, NextStep
from quorumlab.sim_core.answers.names import Names
from quorumlab.sim_core.answers.statements import Answer, Statement
from quorumlab.sim_core.answers.tables import MAX_ROWS, ReportTable, Row
from quorumlab.sim_core.figures.charts.sections import Section
from quorumlab.sim_core.methods.calibration.findings import (
    HEADS,
    Calibration,
    Estimate,
    RoundProgress,
    short,
)
from quorumlab.sim_core.methods.wording import as_limitation
from quorumlab.sim_core.results.series.steps import StepsOf
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.settings.prose import Cited, Sentence, factors_in_words, span_of
from quorumlab.sim_core.text.escaping import csv_lines, mlflow_keys
from quorumlab.sim_core.text.formatting import plain
from quorumlab.sim_core.text.messages import joined

CALIBRATION = "calibration.json"
POSTERIOR = "posterior.csv"
BOUNDS = ("_ci_low", "_ci_high")
MAX_IN_HEADLINE = 4


def findings_of_fit(fit: Calibration, name: str, config: ExperimentConfig) -> Findings:
    """Return the findings of a finished calibration."""

    def charts(_: StepsOf) -> Iterator[Section]:
        from quorumlab.sim_core.methods.calibration.charts import calibration_sections  # slow

        return calibration_sections(fit)

    keys = mlflow_keys([short(each.key) for each in fit.estimates], BOUNDS)
    answer = Answer(fit.heading, tuple(map(Statement, fit.statements)), (fit.method,))
    n_fitted = len(fit.posterior)
    return Findings(
        answer,
        warnings=fit.warnings,
        tables=lambda names: list(_tables(fit, names)),
        charts=charts,
        methods=list(_methods(fit, config)),
        documents={
            POSTERIOR: "".join(csv_lines(fit.posterior)),
            CALIBRATION: {"experiment": name, **fit.to_json()},
        },
        metrics=_estimates(fit, keys) | {"round/effective_draws": fit.effective_draws},
        metrics_by_round=[_round_metrics(each, keys) for each in fit.rounds],
        draws=fit.posterior,
        analyses={"calibration": fit},
        short_answer=(
            *answer.statements[: min(n_fitted, MAX_IN_HEADLINE)],
            *answer.statements[n_fitted:],
        ),
        footnotes=[f"{fit.source}: {fit.reading}."],
        main_files={"posterior": POSTERIOR, "plot": "plots/fit.png"},
        next_steps=[NextStep(f"next: run your scenarios with uncertainty.table={name}")],
    )


def _estimates(fit: Calibration, keys: Mapping[str, str]) -> dict[str, float]:
    return {
        f"{keys[short(each.key)]}{ending}": value
        for each in fit.estimates
        for ending, value in zip(("", *BOUNDS), (each.mean, each.low, each.high), strict=True)
        if value is not None
    }


def _round_metrics(found: RoundProgress, keys: Mapping[str, str]) -> dict[str, float]:
    figures = {"runs": found.n_runs, "failed": found.n_failed, "median_error": found.median_error}
    figures |= {f"median/{keys[short(k)]}": values[1] for k, values in found.quartiles.items()}
    return {name: value for name, value in figures.items() if value is not None}


def _row_of(estimate: Estimate, names: Names) -> Row:
    name, *cells = estimate.cells
    return Row(name if estimate.is_noise else names.factor(estimate.key, name), cells)


def _tables(fit: Calibration, names: Names) -> Iterator[ReportTable]:
    yield ReportTable("Fitted parameters", HEADS, [_row_of(each, names) for each in fit.estimates])
    rows = [
        Row(
            names.result(each.metric),
            [
                "" if each.time is None else f"{each.time:g}",
                f"{each.observed:,.6g}",
                plain(each.p50),
                f"{plain(each.p2_5)} to {plain(each.p97_5)}",
            ],
        )
        for each in fit.predictions[:MAX_ROWS]
    ]
    is_cut = len(rows) < len(fit.predictions)
    few = f"the first {MAX_ROWS}; see calibration.json for all" if is_cut else ""
    heads = ("metric", fit.time, "observed", "predicted median", "95 % band")
    yield ReportTable("Data and predictions", heads, rows, few)


def _methods(fit: Calibration, config: ExperimentConfig) -> Iterator[Sentence]:
    data = config.calibrate.observed().observations
    metrics = joined(dict.fromkeys(each.metric for each in data))
    yield f"We fitted it to {span_of([len(data)], 'observation')} of {metrics} ({fit.source.rpartition('/')[2]}), with the priors {factors_in_words(config.calibrate.factors)}."
    if totals := [each.metric for each in data if each.first is not None]:
        yield f"For {joined(dict.fromkeys(totals))}, we compared the amounts in each period."
    if fit.noise:
        kinds = joined(
            kind.replace("_", " ").replace("poisson", "Poisson")
            for kind in dict.fromkeys(fit.noise.values())
        )
        spreads = {
            key: prior for key, prior in fit.priors.items() if key not in config.calibrate.factors
        }
        fitted = f", with a fitted {factors_in_words(spreads)}" if spreads else ""
        yield f"The likelihood assumed independent {kinds} noise{fitted}."
    else:
        yield Cited(
            "We used approximate Bayesian computation with regression adjustment (Beaumont et al. 2002).",
            "Beaumont et al. 2002",
        )
    n_runs = fit.rounds[-1].n_runs - 1
    yield Cited(
        f"Adaptive multiple importance sampling (Cornuet et al. 2012) took {n_runs:,} runs in {span_of([len(fit.rounds)], 'round')} "
        f"from the seed {config.experiment.seed}, and gave an effective sample size of {fit.effective_draws:,.0f}.",
        "Cornuet et al. 2012",
    )
    if fit.likelihood_power is not None and fit.likelihood_power < 1:
        yield f"To reach that size, the likelihood was raised to the power {fit.likelihood_power:.2g}, which widens the posterior."
    yield f"We report posterior means with central 95 % intervals, and checked the fit with {fit.n_fresh_runs:,} further runs from the posterior."
    if fit.n_failed:
        yield f"Of {fit.n_runs:,} runs, {fit.n_failed:,} gave no result and counted against their parameters."
    yield from (as_limitation(doubt) for doubt in fit.warnings if doubt.code != "failed-runs")
