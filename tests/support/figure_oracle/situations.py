"""The situations in which figures have been wrong, so that a small set of seeds can cover them all."""

from itertools import product

from tests.support.figure_oracle.cells import grouped
from tests.support.figure_oracle.models import CATEGORIES, CLOCK
from tests.support.figure_oracle.outlines import MAX_WHOLE
from tests.support.figure_oracle.studies import SIZE_FORMULA


def situations_of(study, expected):
    """Return, for each situation, whether a figure is in it."""
    description, layout = expected.description, expected.layout
    form = description.form
    curves = [curve for curve in expected.curves if curve.has_values]
    measured = [curve for curve in curves if not curve.is_theory]
    has_intervals = any("low" in each.rows and each.rows["low"].count() > 1 for each in measured)
    is_ratio = bool(description.relative_to and curves)
    entries = {curve.outcome for curve in curves}
    n_times = max((len(curve.rows) for curve in curves), default=0)
    stops_early = form == "course" and (study.shape == "stepper" or "colony" in description.y)
    shared = len({str(cell.parameters) for cell in layout.cells}) < len(layout.cells)
    has_formula = any(cell.values.get("size") == SIZE_FORMULA for cell in layout.cells)
    has_zero = any((curve.rows["value"] == 0).any() for curve in curves)
    forms = ("line", "course", "scatter", "heatmap", "box", "ecdf", "shares")
    return {name: form == name and bool(curves) for name in forms} | {
        "ratio of noisy runs": is_ratio and form == "line" and has_intervals,
        "ratio after the end": is_ratio and stops_early,
        "ratio in a box or an ecdf": is_ratio and form in ("box", "ecdf"),
        "point without a control": bool(description.relative_to) and layout.must_refuse,
        "shares with None": "no value" in entries,
        "shares of a number or a word": "a number" in entries,
        "shares over time": form == "shares" and description.is_over_time and bool(curves),
        "eight categories": description.y[0] in CATEGORIES and len(entries) > 7,
        "eight colours": form != "heatmap" and len({str(each.colour) for each in curves}) > 7,
        "theory beside runs that stop": stops_early and len(measured) < len(curves),
        "theory for all colours": any(curve.is_neutral for curve in curves),
        "several y with a colour": len({curve.outcome for curve in measured}) > 1
        and bool(description.color)
        and "outcome" not in description.facet
        and has_intervals,
        "a panel for each outcome": "outcome" in description.facet and bool(curves),
        "shorter of two tables": description.y == ("census.beds",) and bool(curves),
        "narrow peak": "patients.stay" in entries and n_times > MAX_WHOLE,
        "median and bands": expected.has_spread and has_intervals,
        "clock": description.x == CLOCK and 0 < n_times <= MAX_WHOLE,
        "clock with many events": description.x == CLOCK and n_times > MAX_WHOLE,
        "empty panel": len(layout.facet) == 2 and bool(curves) and _has_empty_panel(layout),
        "zero on a logarithmic axis": has_zero and description.log in ("y", "both"),
        "shared point": shared and bool(curves) and not has_formula,
        "shared point with a formula": shared and bool(curves) and has_formula,
        "factor gets a role": layout.colour != description.color and bool(curves),
        "other sweeps left out": layout.n_left_out > 0 and bool(curves),
        "gap": form == "line" and any(curve.rows["value"].isna().any() for curve in curves),
        "single runs": expected.needs_runs,
    }


def _has_empty_panel(layout):
    levels = [grouped(layout.cells, [name]) for name in layout.facet]
    return len(grouped(layout.cells, layout.facet)) < len(list(product(*levels)))
