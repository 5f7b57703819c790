"""A paragraph on methods, made from the settings and the runs of an experiment."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, repeat
from pathlib import PurePath
from typing import NamedTuple

from quorumlab.sim_core.analysis.chance import uses_no_randomness
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.comparison.formatting import percent
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import SampledDesign
from quorumlab.sim_core.config.factors import Distribution, Factor, Range, bounded
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.report.origin import Origin
from quorumlab.tasks.report.references import REFERENCES

MAX_NAMED = 12
SAMPLES = {
    "random": "at random",
    "latin_hypercube": "by Latin hypercube sampling (McKay et al. 1979)",
    "sobol": "from a Sobol' sequence",
    "morris": "along random trajectories (Morris 1991)",
    "saltelli": "by the scheme of Saltelli et al. 2010",
}


class Methods(NamedTuple):
    """What was done, and the publications that the text cites."""

    text: str
    references: Sequence[str]


def methods_of(outcome: Outcome, config: ExperimentConfig, origin: Origin) -> Methods:
    """Return the methods of an experiment."""
    sentences = [_model(outcome.findings.records, config, origin)]
    if outcome.calibration is not None:
        sentences += _calibration(outcome, config)
    else:
        sentences += [
            *_points(outcome, config, origin),
            *_replicates(outcome, config),
            *_inputs(outcome, config),
        ]
        sentences += _analysis(outcome, config)
    if 0 < len(origin.fixed) <= MAX_NAMED:
        sentences.append(f"All runs had {_settings(origin.fixed)}.")
    if outcome.calibration is not None:
        n_lost, fate = outcome.calibration.n_failed, "counted against their parameters"
    else:
        n_lost, fate = origin.planned - origin.finished, "were left out"
    if n_lost:
        sentences.append(f"Of {origin.planned:,} runs, {n_lost:,} gave no result and {fate}.")
    text = " ".join(sentences)
    return Methods(text, [full for short, full in REFERENCES.items() if short in text])


def _joined(parts: Iterable[str], separator: str = ", ") -> str:
    *first, last = (every := list(parts))[:MAX_NAMED] or [""]
    if n_more := len(every[MAX_NAMED:]):
        first, last = [*first, last], f"{n_more:,} more"
    return f"{separator.join(first)} and {last}" if first else last


def _span(counts: Iterable[int], noun: str) -> str:
    low, *_, high = sorted([*counts] * 2)
    return f"{low:,} to {high:,} {noun}s" if low < high else f"{low:,} {noun}{'s' * (low != 1)}"


def _model(records: Sequence[RunRecord], config: ExperimentConfig, origin: Origin) -> str:
    version = origin.environment.get("packages", {}).get("quorumlab", "")
    name, _, code = origin.model.rpartition(", ")
    text = f"We ran the model {name} ({code.replace('(not in git)', '').strip()}) with quorumlab {version}."
    if (horizons := {record.horizon for record in records}) != {1}:
        time, is_cut = (
            config.output.time,
            any(r.details.get("length", r.horizon) < r.horizon for r in records),
        )
        unit = "" if time.unit == "step" else f" of {time.per_step:g} {time.unit}"
        text += f" Each run had {'at most ' * is_cut}{_span(horizons, 'step')}{unit}."
    return text


def _factor(factor: Factor) -> str:
    if isinstance(factor, list):
        return f"one of {', '.join(map(str, factor))}"
    if isinstance(factor, Range):
        kind = "whole numbers" if factor.integer else "uniform"
        return (
            f"{kind} from {factor.low:.10g} to {factor.high:.10g}{' on a log scale' * factor.log}"
        )
    numbers = factor.model_dump(exclude={"distribution", "integer"})
    given = ", ".join(f"{key} {value:.10g}" for key, value in numbers.items())
    return f"{factor.distribution} with {given}{', rounded' * factor.integer}"


def _factors(factors: Mapping[str, Factor]) -> str:
    return _joined(
        f"{key.removeprefix('parameters.')} ({_factor(f)})" for key, f in factors.items()
    )


def _settings(values: Mapping[str, str]) -> str:
    return _joined(f"{key} = {value}" for key, value in values.items())


def _scenario(label: str, values: Mapping[str, str]) -> str:
    """Return a label, with the values that it does not show."""
    is_shown = all(f"{key.rpartition('.')[2]}-{value}" in label for key, value in values.items())
    return label if is_shown else f"{label} ({_settings(values)})"


def _points(outcome: Outcome, config: ExperimentConfig, origin: Origin) -> Iterator[str]:
    labels, design = outcome.findings.labels, config.design
    if (search := outcome.optimisation) is not None:
        space = {key: bounded(factor) for key, factor in config.optimise.factors.items()}
        sampler = config.optimise.sampler.replace("auto", "tpe")
        yield (
            f"To {search.aim.verb} {search.aim.metric}, we tried {len(search.trials):,} settings of "
            f"{_factors(space)}, chosen by Optuna's sampler {sampler} (Akiba et al. 2019)."
        )
        if search.aim.constraints:
            yield f"The constraints were {_joined(map(str, search.aim.constraints))}."
    elif isinstance(design, SampledDesign):
        is_cut = design.kind == "morris"
        factors = {
            k: bounded(f) if is_cut and isinstance(f, Distribution) else f
            for k, f in design.factors.items()
        }
        yield f"We sampled {_factors(factors)} {SAMPLES[design.kind]}: {design.samples:,} samples, which gave {len(labels):,} distinct points."
    elif design.kind == "one_at_a_time":
        ends = {key: bounded(factor) for key, factor in design.factors.items()}
        yield f"We changed one factor at a time, in {len(labels):,} points: {_factors(ends).replace('uniform ', '').replace('(one of ', '(')}."
        if origin.varied:
            yield f"The base point had {_settings(origin.varied[0])}."
    elif len(labels) > 1:
        named = list(map(_scenario, labels, chain(origin.varied, repeat({}))))
        yield f"We compared {len(labels):,} scenarios: {_joined(named, '; ' if ',' in ''.join(labels) else ', ')}."


def _replicates(outcome: Outcome, config: ExperimentConfig) -> Iterator[str]:
    records, is_one = outcome.findings.records, len(outcome.findings.labels) == 1
    counts = _span(Counter(record.point_index for record in records).values(), "replicate")
    text = f"{'We made' if is_one else 'Each had'} {counts}"
    if uses_no_randomness(records):
        yield f"{text}. The model uses no random numbers."
    elif any(
        r.details.get("reproducible") is False or r.details.get("gets_no_seed") for r in records
    ):
        yield f"{text}. The model's random numbers were not controlled by a seed."
    else:
        is_shared = not is_one and len({record.seed for record in records}) == 1
        shared = ", and replicates with the same number shared their seed (common random numbers)"
        yield f"{text}. Their seeds were derived from the seed {config.experiment.seed}{shared * is_shared}."
    if (until := config.experiment.until) is not None:
        rule = (
            f"the best point in {until.best} was selected (Kim and Nelson 2001)"
            if until.best
            else f"the intervals of {_joined(until.metrics)} were narrow enough"
        )
        yield f"Replicates were added until {rule}, up to {until.maximum:,}."


def _inputs(outcome: Outcome, config: ExperimentConfig) -> Iterator[str]:
    settings = config.uncertainty
    if not settings.is_set:
        return
    sources = [_factors(settings.factors)] if settings.factors else []
    if columns := settings.columns():
        names = _joined(key.removeprefix("parameters.") for key in columns)
        n_rows = len(next(iter(columns.values())))
        table = PurePath(str(settings.table))
        source = table.name if table.suffix else f"the posterior of the calibration {table.name}"
        sources.append(f"{names} (from {n_rows:,} rows in {source})")
    n_draws = len({record.draw for record in outcome.findings.records})
    same = ", the same in every scenario" * (len(outcome.findings.labels) > 1)
    yield f"Uncertain inputs were {', and '.join(sources)}. We used {n_draws:,} draws{same}, with {_span([settings.seeds], 'run')} for each."


def _analysis(outcome: Outcome, config: ExperimentConfig) -> Iterator[str]:
    if (found := outcome.sensitivity) is not None:
        what = (
            "first-order and total-order Sobol' indices"
            if found.design.kind == "saltelli"
            else "mean absolute elementary effects (Campolongo et al. 2007)"
        )
        corrected = ", corrected for the noise between replicates" * (
            found.n_replicates > 1 and found.design.kind == "saltelli"
        )
        yield f"We report {what}{corrected}, with 95 % bootstrap intervals."
    elif (search := outcome.optimisation) is not None and search.comparison is not None:
        n = search.comparison.comparisons[0].found.n
        yield f"The best setting was compared with the first on {n:,} further replicates, which the search had not used."
    elif outcome.comparison is not None:
        yield from _comparison(outcome.comparison, config)


def _comparison(report: Report, config: ExperimentConfig) -> Iterator[str]:
    level, metrics = (
        percent(1 - report.alpha),
        _joined(dict.fromkeys(c.metric for c in report.comparisons)),
    )
    if report.is_last_step:
        yield "Outcomes were measured at the last step, unless another summary is named."
    if report.uncertainty is not None and report.comparisons:
        yield f"For {metrics}, we report the mean difference from {report.baseline}, the central {level} of the differences over the draws, and the shares of draws in which the difference was negative and positive."
    elif report.n_tests:
        tests = _joined(
            dict.fromkeys(
                str(c.found.test)
                for c in report.comparisons
                if c.found.p is not None and c.found.test != "equal"
            )
        )
        metrics = _joined(
            dict.fromkeys(c.metric for c in report.comparisons if c.found.p is not None)
        )
        yield (
            f"Differences from {report.baseline} in {metrics} were tested ({tests or 'paired t'} tests) at a family-wise "
            f"level of {report.alpha:g}, with Holm's correction over {_span([report.n_tests], 'test')} (Holm 1979). "
            f"Intervals are at {level}, without correction."
        )
        if report.rankings and config.experiment.until is None:
            yield "Scenarios that could be the best were found by subset selection (Nelson et al. 2001)."
    if partial := dict.fromkeys(c.metric for c in report.comparisons if c.n_undefined):
        whose = "its" if len(partial) == 1 else "their"
        yield f"Runs without a finite value of {_joined(partial)} were left out of {whose} comparisons."
    if report.uncertainty is not None and report.uncertainty.influences:
        yield "The importance of each input was estimated by regression (Strong et al. 2014)."
    if report.tradeoff is not None and report.tradeoff.is_priced:
        yield "Incremental ratios of {} to {} were computed along the efficient frontier.".format(
            *report.tradeoff.metrics
        )


def _calibration(outcome: Outcome, config: ExperimentConfig) -> Iterator[str]:
    fit = outcome.calibration
    assert fit is not None
    data = config.calibrate.observed().observations
    metrics = _joined(dict.fromkeys(each.metric for each in data))
    yield f"We fitted it to {_span([len(data)], 'observation')} of {metrics} ({fit.source.rpartition('/')[2]}), with the priors {_factors(config.calibrate.factors)}."
    if fit.noise:
        kinds = _joined(
            kind.replace("_", " ").replace("poisson", "Poisson")
            for kind in dict.fromkeys(fit.noise.values())
        )
        spreads = {
            key: prior for key, prior in fit.priors.items() if key not in config.calibrate.factors
        }
        yield f"The likelihood assumed independent {kinds} noise{f', with a fitted {_factors(spreads)}' * bool(spreads)}."
    else:
        yield "We used approximate Bayesian computation with regression adjustment (Beaumont et al. 2002)."
    n_runs = fit.rounds[-1].n_runs - 1
    yield (
        f"Adaptive multiple importance sampling (Cornuet et al. 2012) took {n_runs:,} runs in {_span([len(fit.rounds)], 'round')} "
        f"from the seed {config.experiment.seed}, and gave an effective sample size of {fit.effective_draws:,.0f}."
    )
    if fit.likelihood_power is not None and fit.likelihood_power < 1:
        yield f"To reach that size, the likelihood was raised to the power {fit.likelihood_power:.2g}, which widens the posterior."
    yield f"We report posterior means with central 95 % intervals, and checked the fit with {fit.n_fresh_runs:,} further runs from the posterior."
