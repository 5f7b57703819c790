"""The dots and lines that `kind: runs` must draw: one for each run that has a value."""

from typing import NamedTuple

import numpy as np

from tests.support.figure_oracle.cells import grouped
from tests.support.figure_oracle.models import CLOCK
from tests.support.figure_oracle.values import results_in


class Run(NamedTuple):
    points: list
    """The values of the factors. A point may stand for several, such as a number and a formula."""
    replicate: int
    rows: list
    """`x` and `value`: once for a dot, and at each of the run's own steps or events for a line."""


def runs_of(cells, entry, description, values_at, times):
    """Return the runs of a curve's cells, and those without rows too.

    `values_at(cell, entry)` gives `[n_seeds, n_times]`, without a cut to the times that all runs have.
    """
    is_over_factor = description.form == "line"
    found = []
    for mark in grouped(cells, [description.x] if is_over_factor else []).values():
        points = {}
        for cell in mark:
            points.setdefault(str(cell.parameters), []).append(cell)
        for cell, *others in points.values():
            values = values_at(cell, entry)
            for replicate, run in enumerate(cell.runs):
                if description.is_over_time:
                    own = _own_times(run, entry, description.x)
                    pairs = [
                        pair
                        for pair in zip(times, values[replicate], strict=True)
                        if pair[0] in own
                    ]
                elif is_over_factor:
                    pairs = [(cell.values[description.x], values[replicate, 0])]
                else:
                    pairs = [(values_at(cell, description.x)[replicate, 0], values[replicate, 0])]
                rows = [{"x": x, "value": y} for x, y in pairs if x == x and not np.isnan(y)]
                found.append(Run([each.values for each in (cell, *others)], replicate, rows))
    return found


def _own_times(run, entry, x):
    if run is None:
        return ()
    if x == CLOCK:
        return set(run[CLOCK])
    return range(max(len(run[name]) for name in results_in(entry)))
