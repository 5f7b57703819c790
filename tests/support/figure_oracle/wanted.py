"""The marks that a curve must have in its panel, and those that it may have."""

import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from typing import NamedTuple

from tests.support.figure_oracle.expected import Curve, Expected
from tests.support.figure_oracle.outlines import (
    MAX_WHOLE,
    SPAN,
    follows,
    is_among,
    is_staircase,
    stretches,
)
from tests.support.figure_oracle.picture import Panel
from tests.support.figure_oracle.values import is_binary

BANDS_KEY = "bands: 95 % intervals"


class Wanted(NamedTuple):
    kinds: tuple
    fits: Callable
    is_required: bool
    rows: list
    """For the message."""


def wanted_marks(curve, expected, panel):
    wishes = _Wishes(curve, expected, panel, curve.rows.to_dict("records"))
    return [*getattr(wishes, expected.description.form)(), *wishes.single_runs()]


def claims_intervals(panel):
    """Return whether the subtitles promise intervals in this panel.

    `BANDS_KEY` explains the bands of several outcomes, of which some may have none.
    """
    has_bands = any(mark.kind in ("band", "range") for mark in panel.marks)
    notes = panel.notes if has_bands else panel.notes.replace(BANDS_KEY, "")
    return "95 %" in notes


def _at(x, y):
    return lambda mark: mark.x[0].holds(x) and mark.y[0].holds(y)


@dataclass(frozen=True)
class _Wishes:
    """Has a method for each form of figure."""

    curve: Curve
    expected: Expected
    panel: Panel
    rows: list

    @property
    def filled(self):
        return [row for row in self.rows if not math.isnan(row["value"])]

    @property
    def needs_intervals(self):
        """An error bar that the figure names is needed, whatever the subtitle says."""
        return self.expected.description.errorbar is not None or claims_intervals(self.panel)

    def single_runs(self):
        for rows in (run.rows for run in self.curve.runs):
            if len(rows) > 1:
                yield self._along("trace", rows, self._has_value, keeps_extremes=True)
            elif rows:
                yield Wanted(("run",), _at(rows[0]["x"], rows[0]["value"]), True, rows)

    def bar(self):
        for row in self.filled:

            def fits(mark, row=row):
                foot, end = (mark.y, mark.top) if row["value"] >= 0 else (mark.top, mark.y)
                is_grounded = foot[0].holds(0) or 0 < foot[0].low <= self.panel.foot
                return mark.x[0].holds(row["x"]) and is_grounded and end[0].holds(row["value"])

            yield Wanted(("bar",), fits, row["value"] != 0, [row])
        yield from self._intervals(is_joined=False)

    def phases(self):
        y = self.curve.colour[self.expected.description.color[0]]
        for row in self.filled:
            yield Wanted(("tile",), _at(row["x"], y), True, [row])

    def line(self):
        x = self.expected.description.x
        is_joined = not any(isinstance(cell.values[x], str) for cell in self.expected.layout.cells)
        for stretch in stretches(self.rows, "value"):
            is_line = is_joined and len(stretch) > 1
            if is_line:
                yield self._along("line", stretch, self._has_value, keeps_extremes=True)
            if not (is_line and self.curve.is_theory):
                for row in stretch:
                    yield Wanted(("dot",), _at(row["x"], row["value"]), not is_line, [row])
        has_bands = any(mark.kind == "band" for mark in self.panel.marks)
        yield from self._intervals(is_joined=is_joined and has_bands)
        if not self.curve.is_theory and self.expected.description.kind != "runs":
            yield from self._runs()

    def course(self):
        for stretch in stretches(self.rows, "value"):
            row = stretch[0]
            if len(stretch) > 1:
                yield self._along("line", stretch, self._has_value, keeps_extremes=True)
            else:
                yield Wanted(("dot",), _at(row["x"], row["value"]), True, stretch)
        yield from self._intervals(is_joined=True)
        if "q1" in self.rows[0]:
            yield from self._intervals(is_joined=True, ends=("q1", "q3"))

    def scatter(self):
        is_claimed = self.needs_intervals
        for row in self.filled:
            yield Wanted(("dot",), _at(row["x"], row["value"]), True, [row])
            yield self._range(row, "low", "high", is_required=is_claimed)

            def is_span(mark, row=row):
                is_cut = row["x_low"] < 0 and row["is_x_never_negative"]
                starts = mark.x[0].holds(row["x_low"]) or (is_cut and mark.x[0].holds(0))
                return starts and mark.x[1].holds(row["x_high"]) and mark.y[0].holds(row["value"])

            yield Wanted(("span",), is_span, is_claimed and row["x_low"] < row["x_high"], [row])
        points = [row["point"] for row in self.rows]
        varying = [name for name in points[0] if len({point[name] for point in points}) > 1]
        factors = [name for name in varying if name != "part"]
        if len(factors) == 1 and not any(isinstance(point[factors[0]], str) for point in points):
            rows = sorted(self.rows, key=lambda row: row["point"][factors[0]])
            whole = [row for row in rows if not math.isnan(row["value"])]
            for stretch in [whole, *stretches(rows, "value")]:
                yield self._along("line", stretch, self._has_value)._replace(is_required=False)

    def heatmap(self):
        y = self.curve.colour[self.expected.description.color[0]]
        for row in self.filled:

            def fits(mark, row=row):
                return _at(row["x"], y)(mark) and mark.value.holds(row["value"])

            yield Wanted(("tile",), fits, True, [row])
            yield Wanted(("number",), fits, False, [row])

    def box(self):
        for row in self.filled:
            if math.isnan(row["q1"]):  # an infinite quartile
                yield Wanted(("dot",), _at(row["x"], row["value"]), True, [row])
                continue
            yield Wanted(("median",), _at(row["x"], row["value"]), True, [row])
            yield self._range(row, "q1", "q3", is_required=True)._replace(kinds=("box",))
            yield self._range(row, "low", "high", is_required=True)
            if row["q1"] == row["q3"]:
                yield Wanted(("box",), _at(row["x"], row["q1"]), False, [row])
            for outlier in row["dots"]:
                yield Wanted(("dot", "run"), _at(row["x"], outlier), True, [row])

    def ecdf(self):
        if self.rows:
            yield Wanted(("line",), lambda mark: is_staircase(mark, self.rows), True, self.rows)

    def shares(self):
        def has_height(mark, row, index):
            return mark.top[index].minus(mark.y[index]).holds(row["value"])

        if self.expected.description.is_over_time:
            for stretch in stretches(self.rows, "value"):
                yield self._along("band", stretch, has_height)._replace(
                    is_required=len(stretch) > 1
                )
            return
        for row in self.filled:
            yield self._along("bar", [row], has_height)._replace(is_required=row["value"] > 0)

    def _runs(self):
        """A panel that shows some runs must show all."""
        has_runs = any(mark.kind == "run" for mark in self.panel.marks)
        is_required = self.expected.needs_runs or has_runs
        for row in self.rows:
            dots = row.get("dots", ())
            has_mean = not math.isnan(row["value"])
            for value in dots if isinstance(dots, Iterable) else ():
                if not math.isnan(value):
                    place = _at(row["x"], value)
                    yield Wanted(("run",), place, is_required and has_mean, [row | {"run": value}])

    def _intervals(self, *, is_joined, ends=("low", "high")):
        is_claimed = self.needs_intervals

        def has_ends(mark, row, index):
            return self._has_ends(mark, index, row[ends[0]], row[ends[1]])

        pieces = stretches(self.rows, ends[0])
        if (
            self.expected.description.is_over_time
            and self.curve.n_times > MAX_WHOLE
            and len(pieces) > 1
        ):
            yield from self._broken_band(pieces, has_ends)
            return
        for stretch in pieces:
            is_band = is_joined and len(stretch) > 1
            if is_band:
                is_visible = any(row[ends[0]] < row[ends[1]] for row in stretch)
                band = self._along("band", stretch, has_ends)
                yield band._replace(is_required=is_claimed and is_visible)
            else:
                yield from (self._range(row, *ends, is_required=is_claimed) for row in stretch)

    def _broken_band(self, pieces, has_ends):
        """Thinning may drop a short piece of a band, and bridge a short gap between two pieces."""
        in_steps = self.expected.has_stairs
        reach = SPAN * len(self.rows)
        places = {row["x"]: place for place, row in enumerate(self.rows)}
        groups = [[pieces[0]]]
        for before, piece in pairwise(pieces):
            if places[piece[0]["x"]] - places[before[-1]["x"]] > reach:
                groups.append([])
            groups[-1].append(piece)
        for group in groups:
            rows = [row for piece in group for row in piece]

            def fits(mark, rows=rows):
                return is_among(mark, rows, partial(has_ends, mark), in_steps=in_steps)

            is_required = self.needs_intervals and max(map(len, group)) > reach
            yield Wanted(("band",), fits, is_required, rows)
            yield from [Wanted(("band", "range"), fits, False, rows)] * len(group)

    def _range(self, row, low, high, *, is_required):
        def fits(mark):
            return mark.x[0].holds(row["x"]) and self._has_ends(mark, 0, row[low], row[high])

        is_visible = row[high] - row[low] > 1e-6 * abs(row["value"])
        return Wanted(("range",), fits, is_required and is_visible, [row])

    def _has_ends(self, mark, index, low, high):
        """An interval may be cut at 0, at 1 if it is of a share, and at the foot of a logarithmic axis."""
        seen = mark.y[index]
        is_at_zero = low < 0 and self.curve.is_never_negative and seen.holds(0)
        is_at_foot = low < seen.low <= self.panel.foot
        is_cut = (is_at_zero or is_at_foot) and self.expected.description.form != "box"
        is_share = is_binary(self.curve.outcome) and not self.expected.description.relative_to
        is_at_one = high > 1 and is_share and mark.top[index].holds(1)
        return (seen.holds(low) or is_cut) and (mark.top[index].holds(high) or is_at_one)

    @staticmethod
    def _has_value(mark, row, index):
        return mark.y[index].holds(row["value"])

    def _along(self, kind, stretch, has_height, *, keeps_extremes=False):
        description = self.expected.description

        def fits(mark):
            return follows(
                mark,
                stretch,
                partial(has_height, mark),
                in_steps=self.expected.has_stairs,
                may_thin=description.is_over_time and self.curve.n_times > MAX_WHOLE,
                keeps_extremes=keeps_extremes,
            )

        return Wanted((kind,), fits, True, stretch)
