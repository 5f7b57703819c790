"""Give a calibration the values of its stored runs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.calibration.findings import Calibration
from quorumlab.sim_core.methods.calibration.fit import Fit
from quorumlab.sim_core.methods.calibration.names import same_name
from quorumlab.sim_core.methods.calibration.periods import Reader
from quorumlab.sim_core.methods.calibration.result import calibration_of
from quorumlab.sim_core.methods.calibration.weights import Array, have_values
from quorumlab.sim_core.methods.history import memory_of
from quorumlab.sim_core.results.outcomes.expressions import expect_named, with_expressions
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.results.series.stored_series import length_of, series_of, stored_series
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.settings.calibrate import Observation
from quorumlab.sim_core.text.messages import expect_known

PLACE = "calibrate.data"
HOW_TO_CHOOSE = "To choose or rename columns, set 'calibrate.columns={COLUMN: METRIC}'"


def stored_fit(experiment: Experiment, config: ExperimentConfig) -> Fit:
    """Return a calibration that will ask for the rounds that are stored, and then for new ones."""
    memory = memory_of(experiment)
    proposals = memory.get("proposals", ())
    has_old_rounding = bool(proposals) and memory.get("has_old_rounding", True)
    return Fit(
        config.calibrate, config.experiment.seed, proposals, has_old_rounding=has_old_rounding
    )


def simulated_values(
    ledger: Ledger, records: Sequence[RunRecord], data: Sequence[Observation]
) -> Array:
    """Return what runs have for each observation, a row for each run; NaN where one has nothing.

    A run that stops early keeps its last value.
    """
    values = np.full((len(records), len(data)), np.nan)
    rows = {record.number: row for row, record in enumerate(records)}
    finished = [record for record in records if record.state == State.FINISHED]
    whole = {place: each.metric for place, each in enumerate(data) if each.step is None}
    for record in with_expressions(ledger, finished, whole.values()) if whole else ():
        found = [record.metrics.get(metric) for metric in whole.values()]
        values[rows[record.number], list(whole)] = np.array(found, dtype=float)
    if len(whole) == len(data):
        return values
    stored = stored_series(ledger, finished)
    places = dict[str, list[int]]()
    names = {name: _series_of(name, stored) for name in {each.metric for each in data}}
    for place, each in enumerate(data):
        if each.step is not None:
            places.setdefault(names[each.metric], []).append(place)
    readers = {name: Reader([data[place] for place in own]) for name, own in places.items()}
    for record, series in series_of(ledger, finished, list(places)):
        last = max(length_of(record, series), 1) - 1 if record.horizon > 1 else np.inf
        for name, own in series.items():
            values[rows[record.number], places[name]] = readers[name](own, last)
    return values


def _series_of(metric: str, stored: Mapping[str, str]) -> str:
    """Return the stored name of the series that a heading means, whatever its case."""
    return stored.get(same_name(metric, list(stored)) or metric, metric)


def expect_observable(ledger: Ledger, records: Sequence[RunRecord], fit: Fit) -> None:
    """Check that finished runs report what the data has. A single run may lack values by chance.

    Raises:
        ConfigurationError: a column is no metric, a step has no value, or a share is none.
    """
    data = fit.data.observations
    whole = [each.metric for each in data if each.step is None]
    try:
        expect_named(ledger, with_expressions(ledger, records, whole), whole, PLACE)
        known = list(stored_series(ledger, records))
        series = dict.fromkeys(each.metric for each in data if each.step is not None)
        expect_known("series", [same_name(name, known) or name for name in series], known, PLACE)
    except ConfigurationError as error:
        raise ConfigurationError(error, advice=HOW_TO_CHOOSE) from error
    values = simulated_values(ledger, records, data)
    for each, column in zip(data, values.T, strict=True):
        if each.step is not None and np.isnan(column).all() and len(records) > 1:
            raise ConfigurationError(
                f"the model reports no {each.metric} at step {each.step} ({fit.data.time} "
                f"{each.time:g}). Let the model run longer, leave that row out of the data, or set "
                "calibrate.start and calibrate.per_step",
                key=PLACE,
            )
    for metric in dict.fromkeys(each.metric for each in data if each.is_rise):
        _expect_running_total(metric, values[:, [each.metric == metric for each in data]])
    for part in fit.noise.parts if fit.noise else ():
        if part.kind == "binomial" and (own := values[:, part.columns] > 1.001).any():
            raise ConfigurationError(
                f"binomial noise needs a share from 0 to 1, but the model's {part.metric} "
                f"is {values[:, part.columns][own][0]:g}. Report a share, or use poisson",
                key="calibrate.noise",
            )


def _expect_running_total(metric: str, rises: Array) -> None:
    """Refuse a series that falls, or that has its whole value from the first step on."""
    rises = rises[have_values(rises)]
    falls = (rises < -1e-9 * np.abs(rises).max(initial=0)).sum(axis=1) > max(1, rises.shape[1] / 5)
    is_flat = (
        (rises[:, 0] != 0) & ~rises[:, 1:].any(axis=1) & (rises.shape[1] > 2) & (len(rises) > 1)
    )
    if len(rises) and (falls | is_flat).all():
        raise ConfigurationError(
            f"the model's {metric} is not a running total. If it is the amount of each step, set "
            "calibrate.series=running_total_of_steps",
            key="calibrate.series",
        )


def stored_calibration(
    ledger: Ledger, experiment: Experiment, config: ExperimentConfig, records: Sequence[RunRecord]
) -> Calibration | None:
    """Return the result of a calibration; None unless all its runs have ended. The model is not needed."""
    is_whole = [record.replicate for record in records] == list(range(config.calibrate.runs))
    if not is_whole or any(record.state not in ENDED for record in records):
        return None
    fit = stored_fit(experiment, config)
    values = simulated_values(ledger, records, fit.data.observations)
    while not fit.is_done:
        replicates = fit.ask().replicates
        fit.tell(values[replicates.start : replicates.stop])
    first = next(iter(np.flatnonzero(~have_values(values)).tolist()), None)
    errors = [] if first is None else [why_failed(records[first], values[first], fit)]
    return calibration_of(fit, errors, has_trial_failed=first == 0)


def why_failed(record: RunRecord, values: Array, fit: Fit) -> str:
    """Return why a run has no values."""
    lacking = fit.data.observations[int(np.argmin(np.isfinite(values)))]
    why = (record.error or f"it has no finite value of {lacking.metric}").partition("\n")[0]
    return f"run {record.run_id[:12]}: {why}"
