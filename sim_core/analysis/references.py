"""Which earlier results a repeated study is measured against, and when it knows that none is worse.

A *result* is one metric at one point, and each has its own reference. One rule moves it: **only a
night that is the same or clearly better becomes the reference of a result.** So a result that loses
1 % each night keeps its first night, and is worse as soon as the losses add up to more than the
smallest effect. A result that gains 20 % is measured against that gain from then on. And a night
with too few replicates to know moves nothing.

"Clearly" asks for more than significance, because a reference that follows every lucky night
becomes too good, and ordinary nights then look worse. `tests/support/statistics/nights.py`
measures the rates. A metric without a direction is never worse, so its reference always moves.

A *night* is one run of a scheduled study. After each, `tasks/history/nights.py` does this:

1. It has each result compared with its reference (`regression.py`). The night fails if one is worse.
2. `held_after` lists the results whose reference stays an earlier night, and that list is stored
   with the night. For all other results, a night that has passed is the new reference.
3. `undecided` lists the results for which a loss is neither shown nor ruled out, so that "not shown
   to be worse" is never reported as "no worse". `replicates_to_know` says what would decide them.

For example, a cost is precisely 100, 102, 104 and 106 on four nights, and the smallest effect is 5 %.
Compared with the night before, every night would pass. Here, the second and third night pass, but
the result stays `Held` at the first. So the fourth night is 6 % worse than its reference, and fails.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from pydantic import BaseModel

from quorumlab.sim_core.analysis.comparison.cautions import MEASURED_ONCE
from quorumlab.sim_core.analysis.comparison.comparison import Comparison
from quorumlab.sim_core.analysis.comparison.verdicts import Verdict, needed, round_up
from quorumlab.sim_core.analysis.regression import Regression, is_worse, loss_of
from quorumlab.sim_core.metrics.meanings import Direction

CLEARLY = 0.1
"""A gain must also be significant on its own at this share of the level."""


class Held(BaseModel, frozen=True):
    """A result of one night whose reference stays an earlier night."""

    point: str
    metric: str
    night: str
    point_there: str
    """The label that the point has in the earlier night."""


def held_after(
    found: Regression, last_night: str, held: Sequence[Held], alpha: float
) -> Iterator[Held]:
    """Yield the results that keep an earlier reference, although tonight has passed.

    `held` are the results that were held after `last_night`. A result that was not compared tonight
    keeps its reference, as long as its point and its unit stay.
    """
    labels = {was: now for now, was in found.partners.items()}
    references = {
        (labels[each.point], each.metric): each
        for each in held
        if each.point in labels and each.metric not in found.other_units
    }
    for c in found.comparisons:
        was = found.partners[c.point]
        # A few of the same runs would be a poorer reference than all of them.
        is_whole = _is_same(c, found) and (c.point, c.metric) not in found.fewer
        if c.meaning.better == Direction.NEITHER or is_whole or _is_gain(c, alpha):
            references.pop((c.point, c.metric), None)
        elif (c.point, c.metric) not in references:
            first = Held(point=was, metric=c.metric, night=last_night, point_there=was)
            references[c.point, c.metric] = first
    for (label, _), each in references.items():
        yield each.model_copy(update={"point": label})


def undecided(found: Regression) -> list[Comparison]:
    """Return the outcomes for which a loss beyond the smallest effect is neither shown nor ruled out."""
    return [
        c
        for c in found.of_outcomes.comparisons
        if c.meaning.better != Direction.NEITHER
        and not (is_worse(c) or _is_same(c, found) or _rules_out_a_loss(c))
    ]


def replicates_to_know(open_results: Iterable[Comparison], alpha: float) -> int | None:
    """Return about how many replicates would decide all of these results, if that can be told.

    Where a comparison has no number of its own, its interval must shrink until it no longer reaches
    from the loss that was seen to the smallest effect.
    """
    numbers = []
    for c in open_results:
        n = c.replicates_to_settle or c.replicates_needed
        if n is None or n <= c.found.n:
            distance = abs((c.smallest_effect or 0.0) - loss_of(c))
            n = needed(c.found, distance or None, alpha, 1)
        if n is None or n <= c.found.n:
            return None
        numbers.append(n)
    return round_up(max(numbers)) if numbers else None


def _is_same(c: Comparison, found: Regression) -> bool:
    return c.verdict == Verdict.EQUAL or (c.point, c.metric) in found.repeated


def _is_exact(c: Comparison) -> bool:
    """Return whether the difference is the same in every run, so that it has no interval."""
    if c.verdict == Verdict.UNTESTED:
        return MEASURED_ONCE not in c.cautions
    return c.is_finding and (c.is_fact or c.found.sd == 0)


def _is_gain(c: Comparison, alpha: float) -> bool:
    if _is_exact(c):
        return loss_of(c) < 0
    return c.verdict == Verdict.BETTER and c.found.p is not None and c.found.p < CLEARLY * alpha


def _rules_out_a_loss(c: Comparison) -> bool:
    """Return whether the worse end of the interval is within the smallest effect.

    This is a test of non-inferiority. It needs no correction for the number of results, because
    "none is worse" is only said if each of them passes it.
    """
    margin = c.smallest_effect or 0.0
    if c.verdict in (Verdict.BETTER, Verdict.NO_DIFFERENCE):
        return True
    if _is_exact(c):
        return loss_of(c) <= margin
    if c.n_undefined or c.verdict == Verdict.INCOMPLETE:  # the missing runs could be the bad ones
        return False
    low = c.found.ci_low
    high = c.found.ci_high
    if low is None or high is None:
        return False
    return (-low if c.meaning.better == Direction.HIGHER else high) <= margin
