"""Whether a line or a band follows a stretch of a curve."""

import math
from bisect import bisect_left, bisect_right
from itertools import groupby, pairwise

MAX_WHOLE = 300
"""A longer curve may be thinned."""
SPAN = 0.02
"""As a share of a thinned curve's rows: no extreme is further from a vertex that is as extreme."""


def stretches(rows, column):
    """Return the unbroken stretches of rows that have a value in a column."""
    by_gap = groupby(rows, key=lambda row: row[column] == row[column])
    return [list(stretch) for has_value, stretch in by_gap if has_value]


def follows(mark, rows, fits, *, in_steps=False, may_thin=False, keeps_extremes=False):
    """Return whether the vertices of a mark are the rows, in order.

    `fits(row, index)` compares the height of a vertex. With `in_steps`, every second vertex is the
    corner at which the earlier value ends.
    """
    indices = range(len(mark.x))
    if in_steps:
        if not _is_in_steps(mark):
            return False
        indices = indices[::2]
    if len(indices) == len(rows):
        pairs = zip(rows, indices, strict=True)
        return all(mark.x[index].holds(row["x"]) and fits(row, index) for row, index in pairs)
    if not may_thin or len(indices) > len(rows):
        return False
    if not is_among(mark, rows, fits, in_steps=in_steps):
        return False
    reach = math.ceil(SPAN * len(rows))
    starts = [mark.x[index].low for index in indices]
    ends = [mark.x[index].high for index in indices]
    for place, row in enumerate(rows):
        first = bisect_left(ends, rows[max(place - reach, 0)]["x"])
        last = bisect_right(starts, rows[min(place + reach, len(rows) - 1)]["x"])
        near = [mark.y[index] for index in indices[first:last]]
        if not near or (keeps_extremes and not _is_between(row["value"], near)):
            return False
    return True


def is_among(mark, rows, fits, *, in_steps):
    """Return whether each vertex is one of the rows, from left to right."""
    xs = [row["x"] for row in rows]
    for index in range(0, len(mark.x), 2 if in_steps else 1):
        near = rows[bisect_left(xs, mark.x[index].low) : bisect_right(xs, mark.x[index].high)]
        if not any(fits(row, index) for row in near):
            return False
    return list(mark.x) == sorted(mark.x) and (not in_steps or _is_in_steps(mark))


def _is_between(value, readings):
    return min(each.low for each in readings) <= value <= max(each.high for each in readings)


def _is_in_steps(mark):
    corners = range(1, len(mark.x) - 1, 2)
    return len(mark.x) % 2 == 1 and all(
        mark.x[index] == mark.x[index + 1]
        and all(edge[index] == edge[index - 1] for edge in (mark.y, mark.top) if edge)
        for index in corners
    )


def is_staircase(mark, rows):
    """Return whether a line is the cumulative distribution of the rows' `value` and `share`."""
    vertices = list(zip(mark.x, mark.y, strict=True))
    if any(x != next_x and y != next_y for (x, y), (next_x, next_y) in pairwise(vertices)):
        return False
    values = [row["value"] for row in rows]
    shares = [0, *(row["share"] for row in rows)]
    corners = [*zip(values, shares, strict=False), *zip(values, shares[1:], strict=True)]
    has_corners = all(
        any(x.holds(value) and y.holds(share) for x, y in vertices) for value, share in corners
    )
    return has_corners and all(
        shares[bisect_left(values, x.low)] <= y.high
        and y.low <= shares[bisect_right(values, x.high)]
        for x, y in vertices
    )
