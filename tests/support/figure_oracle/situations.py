"""The situations in which figures have been wrong, so that a small set of seeds can cover them all."""

from itertools import product

import numpy as np

from tests.support.figure_oracle.cells import grouped
from tests.support.figure_oracle.models import CATEGORIES, CLOCK, FORMULAS_OF_THE_CLOCK
from tests.support.figure_oracle.outlines import MAX_WHOLE
from tests.support.figure_oracle.studies import SIZE_FORMULA
from tests.support.figure_oracle.titles import ROLES, SHOWN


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
    forms = ("line", "course", "scatter", "heatmap", "box", "ecdf", "shares", "bar", "phases")
    found = _of_estimates_and_words(study, expected, measured)
    found |= _of_hard_numbers(study, expected, measured)
    found = {name: holds and bool(curves) for name, holds in found.items()}
    return (
        {name: form == name and bool(curves) for name in forms}
        | found
        | {
            "ratio of noisy runs": is_ratio and form == "line" and has_intervals,
            "ratio after the end": is_ratio and stops_early,
            "ratio in a box or an ecdf": is_ratio and form in ("box", "ecdf"),
            "items in a box": description.has_items and form == "box" and bool(curves),
            "ratio of items": description.has_items and is_ratio,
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
            "rows that a run lacks": bool(curves)
            and any(
                cell.parameters == point for cell in layout.cells for point, _ in study.lacking
            ),
        }
    )


def _of_estimates_and_words(study, expected, measured):
    description = expected.description
    layout = expected.layout
    form = description.form
    has_ends = any("low" in curve.rows and curve.rows["low"].count() for curve in measured)
    has_runs = description.kind == "runs"
    runs = [run for curve in measured for run in curve.runs]
    is_ratio = bool(description.relative_to)
    has_both = len({curve.outcome for curve in measured}) > 1 and bool(layout.colour)
    shown = {description.x, *layout.colour, *layout.facet}
    titles = study.titles | description.titles
    of_values = {key.partition("=")[0] for key in titles if "=" in key}
    has_formula = any(SHOWN[titles[key]] != titles[key] for key in shown & titles.keys())
    return {
        **{
            f"interval of the estimator {name}": has_ends
            and (description.estimator, description.drawn_errorbar) == (name, "ci")
            for name in ("median", "sd", "rms")
        },
        **{
            f"errorbar {name}": has_ends and description.errorbar == name
            for name in ("sd", "range")
        },
        "errorbar none": description.errorbar == "none" and len(study.seeds) > 1,
        "ratio with another estimate": is_ratio and not description.is_mean_with_interval,
        "bars of several y with a colour": form == "bar" and has_both,
        "bars on a logarithmic axis": form == "bar" and bool(description.log),
        "runs over a factor": has_runs and form == "line",
        "runs over an outcome": has_runs and form == "scatter",
        "runs over steps": has_runs and description.x == "step",
        "runs over a clock": has_runs and description.x == CLOCK,
        "runs under their estimate": has_runs and description.has_estimate,
        "runs of several y with a colour": has_runs and has_both,
        "runs relative to a control": has_runs and is_ratio,
        "runs without a value": any(not run.rows for run in runs),
        "tie": any(curve.outcome == "tie" and curve.has_values for curve in measured),
        "study's title": not shown.isdisjoint(study.titles),
        "title of an axis or a legend": not ROLES.isdisjoint(titles),
        "title with a formula": has_formula,
        "title of a value on an axis": description.x in of_values,
        "title of a value in a legend": not of_values.isdisjoint(layout.colour),
        "title of a value above a panel": not of_values.isdisjoint(layout.facet),
        "scenarios": layout.may_average_parts,
        "scenarios on an axis": description.x == "part",
    }


def _of_hard_numbers(study, expected, measured):
    description = expected.description
    is_clock = description.x == CLOCK
    is_infinite = {
        name: any(np.isinf(curve.rows[name]).any() for curve in measured if name in curve.rows)
        for name in ("value", "q3")
    }
    points = [[run for run in cell.runs if run] for cell in expected.layout.cells]
    has_infinite_run = any(np.isinf(run["repair"]).any() for runs in points for run in runs)
    is_repair = has_infinite_run and description.y[0].startswith("repair")
    return {
        "median of infinite runs": is_repair and description.estimator == "median",
        "infinite quartile": description.form == "box" and is_infinite["q3"],
        "ecdf of infinite runs": is_repair and description.form == "ecdf",
        "infinite mean over time": description.x == "step"
        and is_infinite["value"]
        and not (description.estimator or expected.has_spread),
        "formula of the clock": description.y[0] in FORMULAS_OF_THE_CLOCK
        and expected.has_stairs
        and description.has_estimate,
        "logs that end early": is_clock
        and description.has_estimate
        and any(len({run[CLOCK][-1] for run in runs}) > 1 for runs in points),
        "ratio of samples": is_clock and study.has_samples and "dose" in description.relative_to,
    }


def _has_empty_panel(layout):
    levels = [grouped(layout.cells, [name]) for name in layout.facet]
    return len(grouped(layout.cells, layout.facet)) < len(list(product(*levels)))
