"""Decide which step each row of a table of observations belongs to."""

from __future__ import annotations

import math
from dataclasses import dataclass

import pandas as pd

from quorumlab.sim_core.analysis.tables.cells import Cells
from quorumlab.sim_core.analysis.tables.numbers import numbers_of
from quorumlab.sim_core.config.calibrate import CalibrateConfig
from quorumlab.sim_core.config.experiment import TimeConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.text.messages import listed, shown

NAMES = ("time", "t", "date", "tick", "hour", "day", "week", "month", "year", "generation")
DAYS = {"hour": 1 / 24, "day": 1.0, "week": 7.0}
MONTHS = {"month": 1, "year": 12}
DAY_FIRST = r"\d{1,2}\.\d{1,2}\.\d{4}"


@dataclass(frozen=True)
class Times:
    """The step of each row; None where it has no time."""

    name: str
    """What `shown` counts."""
    steps: list[int | None]
    shown: list[float | None]
    reading: str


def time_column(cells: Cells, settings: CalibrateConfig) -> str | None:
    """Return the column with times, if there is one.

    Raises:
        UserError: the chosen column is missing, or several could be meant.
    """
    if settings.time is not None:
        return cells.columns([settings.time])[0]
    if (step := cells.find("step")) is not None:
        return step
    usual = (cells.find(name + ending) for name in NAMES for ending in ("", "s"))
    found = [name for name in usual if name is not None and name not in settings.columns]
    if len(found) > 1:
        raise ConfigurationError(
            f"the time could be in {listed(found)}. Choose with calibrate.time=COLUMN, and name "
            "the columns to fit with calibrate.columns=[...]"
        )
    return next(iter(found), None)


def times_of(
    cells: Cells, column: str | None, settings: CalibrateConfig, unit: TimeConfig
) -> Times:
    """Return the steps of the rows. Without a column, the rows are the steps.

    Raises:
        UserError: a time cannot be read, or falls between two steps or before the first.
    """
    if column is None:
        steps = list(range(len(cells.frame)))
        reading = f"its rows are steps 0 to {steps[-1]}, since it has no column with times"
        return Times("step", [*steps], [*map(float, steps)], reading)
    texts = cells.frame[column]
    if column in cells.numeric and not texts.str.fullmatch(DAY_FIRST).any():
        times = numbers_of(texts, cells.decimal)
        places, name = _from_numbers(times, column, settings, unit), column
    else:
        places, name = _from_dates(texts, settings, unit)
        times = places
    rows = [
        each for each in zip(places, texts, texts.index, strict=True) if not math.isnan(each[0])
    ]
    for place, text, row in rows:
        where = f"{column} {text} in data row {row}"
        if place < -1e-6 or math.isinf(place):
            raise ConfigurationError(f"{where} is before the first step. Set calibrate.start")
        if abs(place - round(place)) > 1e-6:
            raise ConfigurationError(
                f"{where} falls between two steps ({place:.3g}). Set the length of a step with "
                "calibrate.per_step, and the time of the first with calibrate.start"
            )
    ends = dict.fromkeys([min(rows), max(rows)] if rows else [])
    reading = ", and ".join(f"{column} {text} is step {round(place)}" for place, text, _ in ends)
    if name.lower() == "step" and places.equals(times):
        reading = f"steps {places.min():g} to {places.max():g}"
    return Times(
        name,
        [None if math.isnan(place) else round(place) for place in places],
        [None if math.isnan(time) else time for time in times],
        f"{reading}. Step 0 is the model after its first step",
    )


def _from_numbers(
    times: pd.Series[float], column: str, settings: CalibrateConfig, unit: TimeConfig
) -> pd.Series[float]:
    start, per_step = settings.start, settings.per_step
    if isinstance(start, str) or isinstance(per_step, str):
        raise ConfigurationError(
            f"column {shown(column)} has numbers, so give calibrate.start and per_step as numbers"
        )
    if column.lower() == "step":
        return (times - (start or 0)) / (per_step or 1)
    size = 1.0 if per_step and start is not None else _size_of(unit.unit, column, per_step)
    declared = None if unit.start is None else unit.start * size
    first = next(each for each in (start, declared, times.min()) if each is not None)
    return (times - first) / (per_step or unit.per_step * size)


def _size_of(unit: str, column: str, per_step: float | None) -> float:
    """Return the model's unit of time in that of a column, if both are known."""
    units = {unit, other := column.lower().removesuffix("s")}
    for sizes in (DAYS, MONTHS):
        if units <= sizes.keys():
            return sizes[unit] / sizes[other]
    if units <= {*DAYS, *MONTHS} and per_step is None:
        raise ConfigurationError(
            f"column {shown(column)} counts {other}s, but the model counts {unit}s. Give the length of a "
            f"step in {other}s with calibrate.per_step, or write dates"
        )
    return 1.0


def _from_dates(
    texts: pd.Series[str], settings: CalibrateConfig, unit: TimeConfig
) -> tuple[pd.Series[float], str]:
    """Return the steps of dates, and what these count."""
    dates = _dates(texts)
    given = settings.start
    start = dates.min() if given is None else _dates(pd.Series([str(given)], name="start")).iloc[0]
    per_step = settings.per_step
    if per_step is None:
        is_named = unit.per_step == 1 and unit.unit in (*DAYS, *MONTHS)
        length: float | str = unit.unit if is_named else unit.per_step * DAYS.get(unit.unit, 1)
    else:
        length = per_step
    if isinstance(length, str) and length in MONTHS:
        months = (dates.dt.year - start.year) * 12 + dates.dt.month - start.month
        places = months / MONTHS[length]
    else:
        days = DAYS[length] if isinstance(length, str) else length
        places = (dates - start) / pd.Timedelta(days=days)
    word = length if isinstance(length, str) else "day" if length == 1 else "step"
    return places.astype(float), f"{word}s since {start:%Y-%m-%d}"


def _dates(texts: pd.Series[str]) -> pd.Series[pd.Timestamp]:
    """Read dates in the two forms that cannot be mistaken: 2020-03-01 and 1.3.2020."""
    form = "%d.%m.%Y" if texts.str.fullmatch(DAY_FIRST).any() else "ISO8601"
    dates = pd.to_datetime(texts.where(texts != ""), format=form, errors="coerce", utc=True)
    if len(wrong := texts[dates.isna() & (texts != "")]) or dates.isna().all():
        raise ConfigurationError(
            f"{texts.name} {shown(next(iter(wrong), ''))} is neither a number nor a date like 2020-03-01. "
            "Write dates in that form, since 01/03/2020 could be March or January"
        )
    return dates
