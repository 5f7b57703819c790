"""Rank the runs in which the event of a time such as `first(ill>100)` never came.

Such a run has no value, so a mean covers the other runs. But it is later than all of them. Medians,
percentiles, boxes and cumulative curves therefore count it as infinite. Otherwise a point in which the
event is rare could look the fastest.

The same holds for a formula that grows with such a time, such as `(first(ill>100) + 1) / 7`.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from functools import cache, partial

from quorumlab.sim_core.results.outcomes.formulas import plain_setting
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of, with_metrics
from quorumlab.sim_core.settings.metrics.arithmetic import (
    FormulaError,
    Number,
    Undefined,
    parse_formula,
)
from quorumlab.sim_core.settings.metrics.expressions import parse_expression


def with_unreached_as_infinite(runs: Sequence[RunRecord], names: Iterable[str]) -> list[RunRecord]:
    """Return the runs, with infinity for each named result that only lacks its event."""
    defined = meanings_of(runs).defined
    parsed = cache(parse_formula)

    def value_of(run: RunRecord, time: float, events: set[str], name: str) -> Number | None:
        """Return a result as if the missing event had come at `time`."""
        if (value := run.metrics.get(name)) is not None:
            return value
        formula = parsed(defined[name].formula if name in defined else name)
        if formula.only_operand != name:
            return formula.evaluate(partial(value_of, run, time, events))
        search = parse_expression(name)
        if search and search.is_step and search.function == "first":
            events.add(name)
            return None if run.metrics.get(search.series) is None else time
        setting = None if name in run.metrics else plain_setting(run, name)
        return setting if isinstance(setting, int | float) else None

    def is_unreached(run: RunRecord, name: str) -> bool:
        # A named outcome keeps no operands. It lacks its event only if there is one event, and if
        # the formula would have had a value even at the earliest step.
        events: set[str] = set()
        try:
            _, latest = (value_of(run, time, events, name) for time in (0, math.inf))
        except Undefined, FormulaError:
            return False
        return latest == math.inf and len(events) == 1

    names = list(names)

    def infinite(run: RunRecord) -> dict[str, float | None]:
        lacking = (name for name in names if run.metrics and run.metrics.get(name) is None)
        return {name: math.inf for name in lacking if is_unreached(run, name)}

    return with_metrics(runs, infinite)
