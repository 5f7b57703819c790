"""The setting `within`, which names the columns that identify a row of the table that a run returns.

    within: [rule, load]

It changes no run and no key. `results/tables/rows.py` makes a point of each row when runs are read.
"""

from __future__ import annotations

from typing import Annotated, Any

from pydantic import AfterValidator, BeforeValidator, Field

SECTION = "within"
UNUSABLE = "within-unusable"
"""The code of the warning that the setting does not fit the runs' tables."""
UNREAD = "within-unread"
"""The code of the warning that the table is empty or damaged."""


def _as_list(given: Any) -> Any:
    if given is None:
        return ()
    return (given,) if isinstance(given, str) else given


def _distinct(columns: tuple[str, ...]) -> tuple[str, ...]:
    for column in columns:
        if columns.count(column) > 1:
            raise ValueError(f"{column} is listed twice. Remove one")
    return columns


Within = Annotated[
    tuple[Annotated[str, Field(min_length=1)], ...],
    BeforeValidator(_as_list),
    AfterValidator(_distinct),
]
