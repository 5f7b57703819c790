"""Check that the titles of a panel's axes, and its subtitle or caption, say what it shows."""

import re

import numpy as np

from tests.support.figure_oracle.picture import spoken
from tests.support.figure_oracle.wanted import claims_intervals

OF_ESTIMATORS = {"median": "median", "sd": "(?<!one )standard deviation", "rms": "root mean square"}
OF_ERRORBARS = {"ci": "95 %", "sd": "one standard deviation", "range": "range of the runs"}
ON_THE_AXIS = {"sd": "SD of", "rms": "RMS of"}


def flaws_of_words(curves, panel, expected):
    """Yield pairs of a rule and a sentence."""
    yield from _of_axes(curves, panel, expected.description)
    yield from _of_notes(curves, panel, expected)
    if any(curve.has_values and not curve.is_theory for curve in curves):
        yield from _of_estimate(panel, expected)


def _of_axes(curves, panel, description):
    if description.x and spoken(description.x) not in spoken(panel.x_title):
        yield "wrong title of an axis", f"{panel.x_title!r} for {description.x}"
    if description.kind == "heatmap":
        if spoken(description.color[0]) not in panel.y_title:
            yield "wrong title of an axis", f"{panel.y_title!r} for {description.color}"
        return
    role, title = ("x", panel.x_title) if description.form == "ecdf" else ("y", panel.y_title)
    if description.form == "shares" or role in description.titles:
        return
    if not any(curve.has_values for curve in curves):  # crosses need no axis
        return
    names = {curve.outcome for curve in curves if not curve.is_theory}
    needed = [re.search(r"[\w.]+(?=\)|$)", name)[0] for name in names if len(names) == 1]
    claims = {words: description.estimator == name for name, words in ON_THE_AXIS.items()}
    claims["relative to"] = bool(description.relative_to)
    is_true = not names or all((words in title) == holds for words, holds in claims.items())
    if not is_true or any(spoken(name) not in title for name in needed):
        yield "wrong title of an axis", f"{title!r} for {sorted(names)}"


def _of_notes(curves, panel, expected):
    notes = panel.notes
    n_left_out = expected.layout.n_left_out
    if bool(n_left_out) != bool(re.search("left out|(?<!of 0 are )not drawn|not shown", notes)):
        yield "wrong note on left-out points", f"{n_left_out} are left out: {notes!r}"
    is_unbounded = any(np.any(curve.rows.get("is_unbounded", False) == 1) for curve in curves)
    has_note = re.search(r"from (0|zero)|near (0|zero)", notes)
    if is_unbounded and claims_intervals(panel) and not has_note:
        yield "wrong subtitle", f"a control cannot be told from 0: {notes!r}"
    lacks_runs = any(not run.rows for curve in curves for run in curve.runs)
    if lacks_runs and "without a value" not in notes:
        yield "wrong subtitle", f"some runs have no value: {notes!r}"


def _of_estimate(panel, expected):
    description = expected.description
    notes = panel.notes
    if description.form in ("box", "ecdf", "shares", "phases"):
        return
    estimator = "median" if expected.has_spread else description.estimator
    for name, words in OF_ESTIMATORS.items():
        if bool(re.search(words, notes)) != (name == estimator):
            yield "wrong subtitle", f"the estimator is {estimator}: {notes!r}"
    has_ends = any(mark.kind in ("band", "range") for mark in panel.marks)
    for name, words in OF_ERRORBARS.items():
        is_drawn = name == description.drawn_errorbar
        if (words in notes and not is_drawn) or (is_drawn and has_ends and words not in notes):
            yield "wrong subtitle", f"the error bar is {description.errorbar}: {notes!r}"
