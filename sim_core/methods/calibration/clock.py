"""Find the times of a table of observations, in one column or in several."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace

import numpy as np
import pandas as pd

from quorumlab.sim_core.analysis.tables.cells import Cells
from quorumlab.sim_core.analysis.tables.dates import MONTHS, YEARS, are_dates, dates_of
from quorumlab.sim_core.analysis.tables.numbers import is_missing, numbers_of
from quorumlab.sim_core.config.calibrate import CalibrateConfig
from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.methods.calibration.names import column_of, simple
from quorumlab.sim_core.text.messages import listed, shown

NAMES = ("time", "t", "date", "tick", "hour", "day", "week", "month", "year", "generation")
UNITS = {
    "week": "weeks?|wk|epiweek|isoweek|yearweek|woche|kw|semaine|semana",
    "quarter": "quarter|qtr|quartal",
    "month": "months?|mo|monat|mois|mes",
    "day": "days?|tage?|jours?|dias?",
    "hour": "hours?|hrs?|h|stunden?",
    "year": "years?|yr|jahr|annee|ano",
    "": "time|timestamp|zeit|period|date|datum|fecha",
}
"""Words in a heading that may mean a time, by its unit."""
LAST = {"week": 52, "quarter": 4, "month": 12, "day": 28, "hour": 23}
"""From these values on, a calendar may start again."""
YEAR_AND_WEEK = r"(?i)((?:19|20)\d\d)[-_/ ]?k?w?(\d\d?)"
NO_COLUMN = "none"
ORDER_ADVICE = "Set calibrate.date_order={}"


@dataclass(frozen=True, eq=False)
class Clock:
    """The time of each row, as a number or as a date."""

    name: str
    columns: tuple[str, ...]
    texts: pd.Series[str]
    unit: str = ""
    """What the numbers count, if the heading says so."""
    numbers: pd.Series[float] | None = None
    dates: pd.Series[pd.Timestamp] | None = None
    is_guessed: bool = False
    """Whether only its cells show that it is a time. Its smallest gap is then one step by default."""


def unit_of(name: str) -> str | None:
    """Return the unit that a heading names; an empty text for a time without one.

    >>> unit_of("Time (h)"), unit_of("MMWRweek"), unit_of("Datum"), unit_of("cases")
    ('hour', 'week', '', None)
    """
    words = simple(re.sub(r"(?<=[A-Z]{2})(?=[a-z])|(?<=[a-z])(?=[A-Z])", " ", name)).split("_")
    if "per" in words:
        return None
    found = (unit for unit, own in UNITS.items() if any(re.fullmatch(own, word) for word in words))
    return next(found, None)


def clock_of(cells: Cells, settings: CalibrateConfig) -> Clock | None:
    """Return the times of the rows, if the table has any.

    Raises:
        UserError: the chosen column is missing, several could be meant, or a time cannot be read.
    """
    fitted = {column_of(cells, name) for name in settings.columns if not cells.find("metric")}
    free = [name for name in cells.names if name not in fitted]
    if settings.time == NO_COLUMN and not cells.find(NO_COLUMN):
        return None
    if settings.time is not None:
        chosen = [column_of(cells, settings.time)]
    elif step := cells.find("step"):
        chosen = [step]
    else:
        usual = (cells.find(name + ending) for name in NAMES for ending in ("", "s"))
        chosen = [name for name in usual if name in free and name is not None]
    if (calendar := _calendar(cells, free, chosen, is_named=settings.time is not None)) is not None:
        return calendar
    if settings.time is None and (not chosen or _repeats(cells, chosen)):
        guessed = [name for name in free if name not in chosen and _looks_like_times(cells, name)]
        if guessed:  # a column of dates says more than that of their years
            with_dates = [name for name in guessed if _has_dates(cells, name)]
            if with_dates or not chosen:
                return _one_of(cells, with_dates or guessed, settings)
    if len(chosen) > 1:
        raise _unclear(chosen)
    return _of_column(cells, chosen[0], settings) if chosen else None


def _repeats(cells: Cells, names: list[str]) -> bool:
    """Return whether columns are only parts of a calendar, and several rows share their values."""
    is_part = all(unit_of(name) in ("year", "month", "week") for name in names)
    return is_part and bool(cells.frame.duplicated(names).any())


def _unclear(names: list[str]) -> ConfigurationError:
    return ConfigurationError(
        f"the time could be in {listed(names)}. Choose with calibrate.time=COLUMN"
    )


def _one_of(cells: Cells, names: list[str], settings: CalibrateConfig) -> Clock:
    """Return the first of some columns, if all put the rows at the same distances."""
    clocks = [_of_column(cells, name, settings) for name in names]
    ranks = [(c.dates if c.numbers is None else c.numbers) for c in clocks]
    orders = {tuple(pd.factorize(each, sort=True)[0]) for each in ranks if each is not None}
    if len(orders) > 1:
        raise _unclear(names)
    return replace(clocks[0], columns=tuple(names), is_guessed=True)


def _has_dates(cells: Cells, name: str) -> bool:
    texts = cells.frame[name]
    given = texts[texts != ""]
    if name in cells.numeric and not given.str.fullmatch(r"\d\d?\.\d\d?\.\d{2,4}").all():
        is_dated = re.search("date|datum|fecha", name.lower()) or unit_of(name) == "month"
        form = r"\d{6,8}" if is_dated else r"(19|20)\d\d[01]\d[0-3]\d"
        if not given.str.fullmatch(form).all():
            return False
    return are_dates(given[:1].tolist()) and are_dates(given.tolist())


def _looks_like_times(cells: Cells, name: str) -> bool:
    """Return whether a column has dates, or the name and the even steps of a time."""
    texts = cells.frame[name]
    if texts.nunique() < 2:
        return False
    if _has_dates(cells, name) or _has_weeks(texts):
        return True
    if unit_of(name) is None or name not in cells.numeric or len(cells.numeric) < 2:
        return False
    try:
        numbers = numbers_of(texts, cells.decimal).dropna()
    except UserError:  # a column with text is no clock, and is reported if it is fitted
        return False
    gaps, moves = np.diff(np.unique(numbers)), np.diff(numbers)
    is_sorted = max((moves >= 0).mean(), (moves <= 0).mean()) > 0.7 if len(moves) else False
    return bool(len(gaps) and is_sorted and np.isclose(gaps, gaps.min(), rtol=0.01).mean() >= 0.5)


def _has_weeks(texts: pd.Series[str]) -> bool:
    given = texts[texts != ""]
    is_named = unit_of(str(texts.name)) == "week" or given.str.contains("w", case=False).all()
    return bool(
        is_named
        and len(given)
        and given.str.fullmatch(YEAR_AND_WEEK).all()
        and (given.str.len() > 5).all()
    )


def _of_column(cells: Cells, name: str, settings: CalibrateConfig) -> Clock:
    texts, unit = cells.frame[name], unit_of(name) or ""
    if _has_weeks(texts):
        parts = texts.str.extract(YEAR_AND_WEEK).astype(float)
        return Clock(name, (name,), texts, "week", _counted_on(parts[0], parts[1], "week"))
    is_dated = bool(re.search("date|datum|fecha", name.lower()))
    if name.lower() != "step" and (_has_dates(cells, name) or name not in cells.numeric):
        return Clock(name, (name,), texts, dates=dates_of(texts, settings.date_order, ORDER_ADVICE))
    numbers = numbers_of(texts, cells.decimal)
    if is_dated and numbers.between(190_001, 219_953).all():
        raise ConfigurationError(
            f"{name} {texts.iloc[0]} could be a week of a year, or a day. Write dates like 2020-03-01, "
            "and weeks like 2020-W09"
        )
    _expect_no_new_start(numbers.dropna(), name, unit)
    return Clock(name, (name,), texts, unit, numbers)


def _expect_no_new_start(numbers: pd.Series[float], name: str, unit: str) -> None:
    values = numbers.to_numpy()
    for order in (values, values[::-1]) if unit in LAST and len(values) > 2 else ():
        before, after = order[:-1], order[1:]
        turns = (before >= LAST[unit]) & (after <= 1) & (after < order[0])
        if turns.any() and ((after >= before) | (before >= LAST[unit])).all():
            raise ConfigurationError(
                f"{name} starts again at {after[turns][0]:g} after {before[turns][0]:g}. If each row is "
                f"the next step, set calibrate.time={NO_COLUMN}. Otherwise add a column with the year"
            )


def _calendar(cells: Cells, free: list[str], chosen: list[str], *, is_named: bool) -> Clock | None:
    """Return the times that a column of years gives together with weeks, quarters, months or days."""
    parts: dict[str, tuple[str, pd.Series[float]]] = {}
    for name in free:
        if (
            (unit := unit_of(name))
            and unit not in parts
            and (found := _part(cells, name, unit)) is not None
        ):
            parts[unit] = name, found
    if "year" not in parts or not {*chosen} <= {name for name, _ in parts.values()}:
        return None
    finer = [unit for unit in ("day", "week", "month", "quarter") if unit in parts]
    if is_named:
        finer = [unit for unit in finer if parts[unit][0] in chosen]
    if not finer or ("day" in finer and "month" not in parts and "week" in parts):
        return None
    unit, years = finer[0], parts["year"][1]
    used = ["year", "month", "day"] if unit == "day" and "month" in parts else ["year", unit]
    names, numbers = tuple(parts[each][0] for each in used), parts[unit][1]
    if unit in ("week", "day") and len(used) == 2 and not _starts_again(years, numbers):
        return Clock(names[1], names, cells.frame[names[1]], unit, numbers)
    texts = (
        cells.frame[list(names)]
        .agg("-".join, axis=1)
        .where(numbers.notna(), "")
        .rename("/".join(names))
    )
    if unit == "week":
        return Clock(str(texts.name), names, texts, unit, _counted_on(years, numbers, unit))
    months = (
        3 * numbers - 2
        if unit == "quarter"
        else parts["month"][1]
        if "month" in used
        else 1 + 0 * years
    )
    days = numbers if len(used) == 3 else 1 + 0 * years
    written = [
        f"{y:.0f}-{m:02.0f}-{d:02.0f}" if y + m + d > 0 else ""
        for y, m, d in zip(years, months, days, strict=True)
    ]
    dates = dates_of(pd.Series(written, index=texts.index, name=texts.name))
    if used == ["year", "day"]:
        dates += pd.to_timedelta(numbers - 1, unit="D")
    counted = None if unit == "day" else _counted_on(years, numbers, unit)
    return Clock(str(texts.name), names, texts, unit, counted, dates)


def _starts_again(years: pd.Series[float], numbers: pd.Series[float]) -> bool:
    """Return whether numbers begin anew with a year, and do not count on."""
    own = pd.Series(numbers.to_numpy()).groupby(years.to_numpy())
    return bool((own.min().to_numpy()[1:] < own.max().to_numpy()[:-1]).any())


def _part(cells: Cells, name: str, unit: str) -> pd.Series[float] | None:
    """Return a column as numbers, if all can be that part of a date."""
    allowed = {"year": YEARS, "quarter": range(1, 5), "month": range(1, 13)}.get(
        unit, range(100_000)
    )
    values = {}
    for cell in cells.frame[name].unique():
        word = cell.lower().removesuffix(".0").strip(".")
        digits = re.fullmatch(r"(?:q|k?w|m|week )?([0-9]+)", word)
        value = int(digits[1]) if digits else MONTHS.get(word) if unit == "month" else None
        if value not in allowed and not is_missing(cell):
            return None
        values[cell] = value
    found = cells.frame[name].map(values).astype(float)
    return found if unit != "hour" and found.notna().any() else None


def _counted_on(years: pd.Series[float], numbers: pd.Series[float], unit: str) -> pd.Series[float]:
    """Return weeks, months or quarters from the first year on. A year has 53 weeks if the table says so."""
    if not numbers.dropna().between(1, LAST[unit] + (unit == "week")).all():
        wrong = numbers[~numbers.between(1, LAST[unit] + 1)].dropna().iloc[0]
        raise ConfigurationError(
            f"there is no {unit} {shown(int(wrong))} in a year. Write dates, or count the {unit}s on over the years"
        )
    long = np.unique(years[numbers > LAST[unit]])
    return numbers + LAST[unit] * (years - years.min()) + np.searchsorted(long, years)
