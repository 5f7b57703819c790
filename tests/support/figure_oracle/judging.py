"""Compare a picture with the expected curves: each must be there, and nothing else may be."""

from dataclasses import replace
from itertools import combinations, groupby, pairwise
from typing import NamedTuple

import numpy as np
from scipy.optimize import linear_sum_assignment

from tests.support.figure_oracle.naming import entries_of, looks_like, names_values, quantity_on
from tests.support.figure_oracle.picture import spoken
from tests.support.figure_oracle.wanted import BANDS_KEY, wanted_marks
from tests.support.figure_oracle.words import flaws_of_words

SHOWN_COLUMNS = ("x", "value", "low", "high", "q1", "q3", "share", "run")


class Mismatch(NamedTuple):
    rule: str
    detail: str


def judge(picture, expected):
    """Return the mismatches of a picture's panels."""
    expected = without_zeros(expected)
    found = []
    keys = list({str(curve.panel): curve.panel for curve in expected.curves}.values())
    seen = []
    for panel in picture.panels:
        named = [key for key in keys if _heads(panel, key)]
        if len(named) != 1:
            if panel.marks and any(curve.has_values for curve in expected.curves):
                found.append(Mismatch("wrong heading", f"{panel.headings} stands for {named}"))
            continue
        if named[0] in seen:
            found.append(Mismatch("wrong heading", f"two panels stand for {named[0]}"))
        seen.append(named[0])
        curves = [curve for curve in expected.curves if curve.panel == named[0]]
        found += _judge_entries(curves, panel, expected)
        found += _judge_marks(curves, panel, expected)
        found += _judge_crosses(curves, panel, expected)
        found += [Mismatch(*flaw) for flaw in flaws_of_words(curves, panel, expected)]
        found += _judge_stacks(panel, expected)
    found += [
        Mismatch("missing panel", str(curve))
        for curve in expected.curves
        if curve.has_values and curve.panel not in seen
    ]
    return list(dict.fromkeys(found))


def without_zeros(expected):
    """With `log: y`, lines and dots have gaps at 0, unless the axis also has negative values."""
    description = expected.description
    if description.log not in ("y", "both") or description.form not in (
        "line",
        "course",
        "scatter",
    ):
        return expected
    values = [row["value"] for curve in expected.curves for run in curve.runs for row in run.rows]
    values += [value for curve in expected.curves for value in curve.rows["value"]]
    if any(value < 0 for value in values) or not any(0 < value < np.inf for value in values):
        return expected

    def with_gaps(curve):
        is_zero = curve.rows["value"] == 0
        columns = curve.rows.columns.intersection(["value", "low", "high", "q1", "q3"])
        rows = curve.rows.assign(is_zero=is_zero, **curve.rows[columns].mask(is_zero))
        if "dots" in rows:
            rows["dots"] = rows["dots"].map(lambda dots: np.where(dots, dots, np.nan).ravel())
        runs = [
            run._replace(rows=list(rows))
            for run in curve.runs
            for is_drawn, rows in groupby(run.rows, lambda row: row["value"] != 0)
            if is_drawn
        ]
        return replace(curve, rows=rows, runs=tuple(runs))

    return replace(expected, curves=list(map(with_gaps, expected.curves)))


def _heads(panel, key):
    """A figure without facets may still have a heading, which names its outcome. So may the axis."""
    is_named = any(
        names_values(each, {"outcome": key.get("outcome", "")}) for each in panel.headings
    )
    if "outcome" in key and not is_named and quantity_on(panel.y_title) != spoken(key["outcome"]):
        return False
    return not key or all(names_values(heading, key) for heading in panel.headings)


def judge_reading(picture, expected):
    """Return the mismatches within a picture, whatever it is meant to show.

    `expected` only tells which bars have no height, and still need their entry. It may be None.
    """
    found = [Mismatch(*flaw) for flaw in picture.flaws]
    used = {
        (legend, label)
        for panel in picture.panels
        for mark in panel.marks
        for legend, labels in zip(panel.legends, mark.entries, strict=False)
        for label in labels
    }
    if expected and expected.description.form == "bar":
        used |= {
            (legend, label)
            for curve in expected.curves
            if (curve.rows["value"] == 0).any()
            for legend in picture.panels[0].legends
            for label in entries_of(curve, [legend])[0]
        }
    found += [
        Mismatch("entry without marks", label)
        for panel in picture.panels
        for legend in panel.legends
        for label in legend.labels
        if (legend, label) not in used
    ]
    drawn = {mark.kind for panel in picture.panels for mark in panel.marks}
    for words, kinds in (("small dots", {"run"}), (BANDS_KEY, {"band", "range"})):
        if any(words in panel.notes for panel in picture.panels) and not kinds & drawn:
            found.append(Mismatch("wrong subtitle", f"it says {words!r}, but there are none"))
    return list(dict.fromkeys(found))


def _judge_entries(curves, panel, expected):
    """The legends must tell the curves of a panel apart."""
    if expected.description.form == "heatmap":
        return
    drawn = [curve for curve in curves if curve.has_values]
    if expected.description.form == "shares":
        drawn = [curve for curve in drawn if (curve.rows["value"] > 0).any()]
    entries = {curve: entries_of(curve, panel.legends) for curve in drawn}
    for curve, own in entries.items():
        if any(len(labels) > 1 for labels in own):
            yield Mismatch("wrong legend", f"{curve} has the entries {own}")
    for curve, other in combinations(entries, 2):
        is_other_row = expected.description.form == "phases" and curve.outcome == other.outcome
        if entries[curve] == entries[other] and not is_other_row:
            yield Mismatch("wrong legend", f"{panel.legends} do not tell {curve} from {other}")
            break
    has_lines = any(mark.kind == "line" for mark in panel.marks)
    for mark in panel.marks:
        is_alone = mark.kind == "dot" and (mark.x[0].label or not has_lines)
        is_run = mark.kind == "run" and expected.description.kind == "runs"
        is_main = is_alone or is_run or mark.kind in ("line", "trace", "box", "bar", "tile")
        # Lines and dots may each have their own legend for the same entries.
        clear = {label for labels in mark.entries if len(labels) == 1 for label in labels}
        if is_main and any(len(labels) > 1 and not labels & clear for labels in mark.entries):
            yield Mismatch("mark looks like several entries", str(mark))
            break


def _judge_marks(curves, panel, expected):
    """Pair marks and wishes one to one, so that a mark cannot serve twice, nor be drawn twice."""
    marks = [mark for mark in panel.marks if mark.kind != "cross"]
    wishes = [(curve, wish) for curve in curves for wish in wanted_marks(curve, expected, panel)]
    entries = {curve: entries_of(curve, panel.legends) for curve in curves}
    scores = np.zeros((len(wishes), len(marks)))
    for row, (curve, wish) in enumerate(wishes):
        for column, mark in enumerate(marks):
            if (
                mark.kind in wish.kinds
                and looks_like(mark, entries[curve])
                and (mark.is_neutral or not curve.is_neutral)
                and wish.fits(mark)
            ):
                scores[row, column] = 2 if wish.is_required else 1
    assigned = zip(*linear_sum_assignment(scores, maximize=True), strict=True)
    pairs = {row: column for row, column in assigned if scores[row, column]}
    for row, (curve, wish) in enumerate(wishes):
        if wish.is_required and row not in pairs:
            yield Mismatch(f"missing {wish.kinds[0]}", f"{curve} {_told(wish.rows)}")
    for column in sorted(set(range(len(marks))) - set(pairs.values())):
        yield Mismatch(f"unexpected {marks[column].kind}", f"{panel.headings} {marks[column]}")


def _told(rows):
    columns = {
        name: [row[name] if isinstance(row[name], str) else f"{row[name]:.5g}" for row in rows[:8]]
        for name in SHOWN_COLUMNS
        if name in rows[0]
    }
    return f"({len(rows)}): " + ", ".join(f"{n} ({', '.join(v)})" for n, v in columns.items())


def _judge_crosses(curves, panel, expected):
    """A cross says that values are missing. A gap needs one, and a mean of fewer runs may have one."""
    description = expected.description
    crosses = [mark for mark in panel.marks if mark.kind == "cross"]
    rows = [(curve, row) for curve in curves for row in curve.rows.to_dict("records") if "x" in row]
    gaps = [
        (curve, row["x"])
        for curve, row in rows
        if np.isnan(row["value"]) and not row.get("is_zero")
    ]
    if not description.has_estimate:
        with_runs = {
            (curve, run.rows[0]["x"]) for curve in curves for run in curve.runs if run.rows
        }
        gaps = [gap for gap in gaps if gap not in with_runs]
    incomplete = [(curve, row["x"]) for curve, row in rows if row.get("lacks_runs")]

    def is_at(cross, curve, x):
        if description.kind != "heatmap":
            return cross.x[0].holds(x)
        return cross.x[0].holds(x) and cross.y[0].holds(curve.colour[description.color[0]])

    for cross in crosses:
        if not any(is_at(cross, *gap) for gap in gaps + incomplete):
            yield Mismatch("unexpected cross", f"{panel.headings} {cross}")
    has_note = "without a value" in panel.notes or "infinite runs count" in panel.notes
    is_told = has_note and (description.form == "box" or not description.has_estimate)
    if description.form != "scatter" and not description.is_over_time and not is_told:
        for curve, x in gaps:
            if not any(is_at(cross, curve, x) for cross in crosses):
                yield Mismatch("missing cross", f"{curve} at {x}")


def _judge_stacks(panel, expected):
    """The shares at one x must not hide each other."""
    if expected.description.form != "shares":
        return
    stacks = {}
    for place, mark in enumerate(panel.marks):
        if mark.kind in ("bar", "band"):
            for index, (x, low, top) in enumerate(zip(mark.x, mark.y, mark.top, strict=True)):
                stacks.setdefault((repr(x), index), []).append((low, top, place))
    for (x, _), stack in stacks.items():
        if any(above[0].high < below[1].low for below, above in pairwise(sorted(stack))):
            yield Mismatch("shares overlap", f"{panel.headings} at {x}")
            return
