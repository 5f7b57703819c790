"""Compare the CSV of a figure with the expected curves. Its numbers are exact, and never cut."""

import csv
import io
import math
import re
from collections import defaultdict
from itertools import zip_longest

from tests.support.figure_oracle.cells import grouped
from tests.support.figure_oracle.judging import Mismatch

COLUMNS = ("outcome", "value", "low", "high", "runs")
MAX_WHOLE_TIMES = 5_000
"""The table of a longer curve may be thinned."""
LISTS = ("outliers", "single_runs")
OF_THE_FORM = {
    "box": ("q1", "q3", "outliers"),
    "ecdf": ("share",),
    "scatter": ("x", "x_low", "x_high"),
    "shares": ("bottom", "top"),
}


def judge_csv(text, expected):
    """Return the mismatches. A gap may have a row without a value, or no row."""
    reader = csv.DictReader(io.StringIO(text.removeprefix("\ufeff")))
    rows = [{name: _parsed(cell) for name, cell in row.items()} for row in reader]
    description = expected.description
    x = description.x if description.form not in ("ecdf", "scatter") else None
    own = OF_THE_FORM.get(description.form, ("q1", "q3") if expected.has_spread else ())
    if description.has_items:
        own = (*own, "observations")
    header = list(reader.fieldnames)
    if (description.form == "scatter" or description.kind == "runs") and len(
        expected.layout.cells
    ) == 1:
        header = [name for name in header if name != "point"]  # no factor is left to name it
    if description.form == "line" and "single_runs" in header:
        own = ("single_runs",)
    if description.kind == "runs":
        own = (*own, "replicate")
    factors = header[: header.index("outcome")] if "outcome" in header else header
    given = {*description.color, *description.facet} - {"outcome"}
    shown = {x, *(name for name in given if len(grouped(expected.layout.cells, [name])) > 1)} - {
        None
    }
    allowed = {x, *expected.layout.colour, *expected.layout.facet}
    of_estimates = [name for name in factors if name in allowed or description.form == "scatter"]
    if description.form == "scatter" or description.kind == "runs":
        allowed |= set(expected.layout.cells[0].values)
    is_in_order = not description.is_over_time or factors[-1:] == [x]
    if not (
        shown <= set(factors) <= allowed
        and is_in_order
        and header[len(factors) :] == [*COLUMNS, *own]
    ):
        return [Mismatch("CSV: wrong columns", f"{header}, but the figure shows {allowed}")]
    runs = [row for row in rows if not _is_empty(row.get("replicate", math.nan))]
    rows = [row for row in rows if _is_empty(row.get("replicate", math.nan))]
    found = list(_judge_rows(rows, expected, of_estimates, x, [*COLUMNS[1:], *own]))
    return [*found, *_judge_runs(runs, expected, factors)][:6]


def _judge_runs(rows, expected, factors):
    """Each row of a run must name its point, whether or not the figure shows all factors."""
    description = expected.description
    x = "x" if description.form == "scatter" else description.x
    names = [*factors, "outcome", "replicate"]
    by_key = defaultdict(list)
    for row in rows:
        by_key[_key(row, names)].append(row)
    for curve in expected.curves:
        for run, row in ((each, row) for each in curve.runs for row in each.rows):
            own = {x: row["x"], "value": row["value"], "runs": 1}
            own |= {"outcome": curve.outcome, "replicate": run.replicate}
            choices = (by_key[_key(point | own, names)] for point in run.points)
            same = next(filter(None, choices), [])
            compared = [*COLUMNS[1:], *(["x"] if x == "x" else [])]
            if not same or not _agrees(same.pop(), own, compared):
                yield Mismatch("CSV: missing run", f"{run.points} {own}")
    for same in by_key.values():
        yield from (Mismatch("CSV: unexpected run", str(row)) for row in same)


def _judge_rows(rows, expected, factors, x, numbers):
    by_key = defaultdict(list)
    for row in rows:
        if not _is_empty(row["value"]) and not _is_empty(row.get("x", 0)):
            by_key[_key(row, [*factors, "outcome"])].append(row)
    for curve in expected.curves:
        own = curve.rows.dropna(subset="value").to_dict("records")
        if own and "share" in own[0]:
            own.append(own[0] | {"share": 0})  # the foot of the staircase
        if curve.n_times > MAX_WHOLE_TIMES:
            names = curve.panel | curve.colour | {"outcome": curve.outcome}
            kept = [
                row for row in own if by_key[_key(names | {x: row["x"]}, [*factors, "outcome"])]
            ]
            own = kept or own
        for row in own:
            names = row.get("point", {}) | curve.panel | curve.colour | {"outcome": curve.outcome}
            wanted = row | names | ({x: row["x"]} if x else {})
            if row.get("closes_band") is True:
                wanted |= {"low": math.nan, "high": math.nan}
            compared = [name for name in numbers if name != "runs" or not curve.is_theory]
            same = by_key[_key(wanted, [*factors, "outcome"])]
            match = next((each for each in same if _agrees(each, wanted, compared)), None)
            if match is None:
                told = {name: wanted.get(name) for name in [x, *compared] if name}
                yield Mismatch("CSV: missing row", f"{curve} {told}, but found {same[:2]}")
            else:
                same.remove(match)
    for same in by_key.values():
        for row in same:
            if not ("top" in row and row["value"] == 0):  # true of any category that does not occur
                yield Mismatch("CSV: unexpected row", str(row))


def _parsed(cell):
    try:
        return float(cell or "nan")
    except ValueError:
        return cell


def _is_empty(value):
    return isinstance(value, float) and math.isnan(value)


def _key(row, names):
    values = [row.get(name, math.nan) for name in names]
    return tuple(value if isinstance(value, str) else f"{value:.9g}" for value in values)


def _agrees(row, wanted, names):
    special = (*LISTS, "bottom", "top")
    pairs = [(row[name], wanted.get(name, math.nan)) for name in names if name not in special]
    if "top" in names:
        pairs.append((row["top"] - row["bottom"], wanted["value"]))
    for name in set(LISTS) & set(names):
        listed = sorted(map(float, re.findall(r"-?(?:\d[\d.e+-]*|inf)", str(row[name]))))
        dots = sorted(dot for dot in wanted.get("dots", ()) if not math.isnan(dot))
        if name == "single_runs":
            dots = list(filter(math.isfinite, dots))
        if listed or name == "outliers":  # a curve need not show its runs
            pairs += zip_longest(listed, dots, fillvalue=math.nan)
    return all(
        (_is_empty(seen) and _is_empty(own)) or math.isclose(seen, own, rel_tol=1e-6, abs_tol=1e-6)
        for seen, own in pairs
    )
