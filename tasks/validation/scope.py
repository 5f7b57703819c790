"""Which rows an expectation must see together.

Great Expectations judges whatever batch it is given. To be quick, we give it the rows of many runs
at once, but only where that cannot change a verdict. For example, on the table `steps`:

- "each value is between 0 and 1" judges each row by itself, so any rows can share a batch;
- "the mean is below 5" or "the values increase" must see all steps of one run, and no others.

The table `runs` has one row for each run. There, a mean is that of a point, and `mostly` or a
z-score refers to the whole experiment.
"""

from __future__ import annotations

import re
from enum import Enum, auto

from quorumlab.sim_core.config.validation import RUNS, OwnExpectation

NAMES_ROWS = re.compile(r"expect_(column_(pair_)?values?|multicolumn|compound|select_column)_")
"""Expectations whose failure lies in certain rows, unlike that of a mean."""
COMPARES_ROWS = (
    "expect_column_values_to_be_unique",
    "expect_compound_columns_to_be_unique",
    "expect_column_values_to_be_increasing",
    "expect_column_values_to_be_decreasing",
)
FINDS_OUTLIERS = (
    "expect_column_value_z_scores_to_be_less_than",
    "expect_column_values_to_not_be_outliers",
)


class Scope(Enum):
    """What one verdict is about."""

    ROW = auto()
    """Each row by itself, so that any rows can share a batch."""
    GROUP = auto()
    """The table of a run; in the table `runs`, a point."""
    EXPERIMENT = auto()
    """Shares and outliers in the table `runs`."""


def scope_of(expectation: OwnExpectation) -> Scope:
    """Return the scope of an expectation."""
    if not NAMES_ROWS.match(expectation.type) or expectation.type in COMPARES_ROWS:
        return Scope.GROUP
    if _is_relative(expectation):
        return Scope.EXPERIMENT if expectation.table == RUNS else Scope.GROUP
    return Scope.ROW


def is_final(expectation: OwnExpectation) -> bool:
    """Return whether a run that fails it will also fail when there are more runs."""
    if expectation.table != RUNS:
        return True
    return bool(NAMES_ROWS.match(expectation.type)) and not _is_relative(expectation)


def _is_relative(expectation: OwnExpectation) -> bool:
    return expectation.kwargs.get("mostly", 1) != 1 or expectation.type in FINDS_OUTLIERS
