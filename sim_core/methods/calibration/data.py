"""Read observations from a table."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence

from quorumlab.sim_core.analysis.tables.cells import Cells
from quorumlab.sim_core.analysis.tables.numbers import numbers_of
from quorumlab.sim_core.config.calibrate import CalibrateConfig, Observation, Observed
from quorumlab.sim_core.config.experiment import TimeConfig
from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.methods.calibration.times import Times, time_column, times_of
from quorumlab.sim_core.text.messages import expect_known, listed, shown

BESIDE = ("sd", "trials")
"""Columns that describe a value: with its column's name before them, or alone if there is only one."""
ROW_NUMBERS = "Unnamed: 0"
MAX_OBSERVATIONS = 20_000


def observed_in(cells: Cells, settings: CalibrateConfig, unit: TimeConfig) -> Observed:
    """Return the observations in a table.

    Raises:
        UserError: a column is missing, or a cell cannot be used.
    """
    time = time_column(cells, settings)
    metric, value = cells.find("metric"), cells.find("value")
    is_long = metric is not None and value is not None
    has_steps = time is not None or (not is_long and len(cells.frame) > 1)
    times = times_of(cells, time, settings, unit) if has_steps else None
    if metric is not None and value is not None:
        names = list(cells.frame[metric])
        expect_known("metric", settings.columns, sorted(set(names)), "calibrate.columns")
        if settings.columns:
            names = [settings.columns.get(name) for name in names]
        found = list(_observations(cells, value, names, times, is_alone=True))
    else:
        columns = _value_columns(cells, settings, time)
        found = [
            each
            for column, name in columns.items()
            for each in _observations(
                cells, column, [name] * len(cells.frame), times, is_alone=len(columns) == 1
            )
        ]
        if times is not None and (lost := [each for each in found if each.step is None]):
            raise ConfigurationError(
                f"the value {lost[0].value:g} of {lost[0].metric} has no {time}"
            )
    if not 0 < len(found) <= MAX_OBSERVATIONS:
        raise ConfigurationError(f"it has {len(found):,} values. Give 1 to {MAX_OBSERVATIONS:,}")
    found.sort(key=lambda each: each.step or 0)
    metrics = listed(list(dict.fromkeys(each.metric for each in found)))
    how = times.reading if times else "each is compared with the result of a whole run"
    count = f"{len(found):,} value{'s' * (len(found) > 1)}"
    return Observed(
        observations=tuple(found),
        time=times.name if times else "step",
        reading=f"{count} of {metrics}: {how}",
    )


def _value_columns(cells: Cells, settings: CalibrateConfig, time: str | None) -> Mapping[str, str]:
    """Return the metric of each column that is fitted."""
    if settings.columns:
        return {cells.columns([asked])[0]: name for asked, name in settings.columns.items()}
    beside = {cells.find(f"{name}_{kind}") for name in cells.names for kind in BESIDE}
    names = [name for name in cells.names if name not in (time, ROW_NUMBERS, *beside)]
    values = [name for name in names if name.lower() not in BESIDE] or names
    if len(names) > len(values) > 1:
        kind = min(set(names) - set(values))
        raise ConfigurationError(
            f"column {shown(kind)} could belong to {listed(values)}. Name it like {values[0]}_{kind}"
        )
    return {name: name for name in values}


def _observations(
    cells: Cells, column: str, names: Sequence[str | None], times: Times | None, *, is_alone: bool
) -> Iterator[Observation]:
    """Yield the values of a column. `names` has the metric of each row; None leaves the row out."""
    beside = {}
    for kind in BESIDE:
        found = cells.find(f"{column}_{kind}") or (cells.find(kind) if is_alone else None)
        if found not in (None, column):
            beside[kind] = _numbers(cells, str(found))
    for place, (row, value) in enumerate(
        zip(cells.frame.index, _numbers(cells, column), strict=True)
    ):
        if math.isnan(value) or (name := names[place]) is None:
            continue
        more = {kind: own[place] for kind, own in beside.items() if not math.isnan(own[place])}
        if not name or math.isinf(value):
            raise ConfigurationError(f"data row {row} needs a metric and a finite value")
        for kind, number in more.items():
            if not 0 < number < math.inf or (kind == "trials" and not number.is_integer()):
                what = "a whole number" if kind == "trials" else "a number"
                raise ConfigurationError(
                    f"data row {row} has {kind} {number:g}. Give {what} above 0"
                )
        yield Observation(
            metric=name,
            value=value,
            step=times.steps[place] if times else None,
            time=times.shown[place] if times else None,
            sd=more.get("sd"),
            trials=int(more["trials"]) if "trials" in more else None,
        )


def _numbers(cells: Cells, column: str) -> list[float]:
    try:
        return numbers_of(cells.frame[column], cells.decimal).tolist()
    except UserError as error:
        advice = "Correct or empty the cells with text, or choose other columns with calibrate.columns=[...]"
        raise ConfigurationError(
            error.problem, advice=advice if error.code == "not-a-number" else error.advice
        ) from error
