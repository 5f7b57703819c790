"""The one list of the names that a clock can have. The analysis of results uses it too.

A *clock* is a list that says when the items of other lists were recorded, such as the column `time` of a
log. A run only notes which of its lists could be one. `results/lists.py` chooses for the whole experiment.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

WORDS = (
    "t|now|clock|(sim_?|date)?time|timestamp|date|(time_?)?step|tick|round|period|generation|iteration"
    "|epoch|episode|second|minute|hour|day|week|month|year"
)
UNIT = r"( *[(\[].*|_(m?s|sec|min|h|d|second|minute|hour|day|week|month|year)s?)?"
PLAIN_NAME = re.compile(rf"(.*\.)?({WORDS})s?{UNIT}", re.IGNORECASE)
QUALIFIED_NAME = re.compile(rf".*[ _]time(stamp)?{UNIT}", re.IGNORECASE)


def is_clock_name(name: str) -> bool:
    """Return whether a series or a column is named like a time.

    >>> [is_clock_name(name) for name in ("log.Day", "time (s)", "arrival_time", "hours_worked")]
    [True, True, True, False]
    """
    return bool(PLAIN_NAME.fullmatch(name) or QUALIFIED_NAME.fullmatch(name))


def possible_clocks(lists: Mapping[str, Sequence[float]]) -> list[str]:
    """Return those of some equally long lists that are named like a time, and advance.

    A name such as `busy_time` may also be that of a running total, so it counts only for the first list.

    >>> possible_clocks({"ill": [1, 2], "busy_time": [1, 2], "day": [0, 7], "hour": [23, 0]})
    ['day']
    """
    return [
        name
        for place, (name, times) in enumerate(lists.items())
        if (PLAIN_NAME.fullmatch(name) or (not place and is_clock_name(name))) and _advances(times)
    ]


def _advances(times: Sequence[float]) -> bool:
    """Return whether times never fall, and mostly differ. With several rows a day, the day is a condition."""
    is_sorted = all(earlier <= later for earlier, later in zip(times, times[1:]))
    return is_sorted and (len(times) < 3 or 2 * len(set(times)) > len(times))
