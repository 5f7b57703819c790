"""Name the best point of a sweep, or the best curve of the study's figure.

Suppose that a figure has the cost over the number of clients, with a curve for each strategy. The
cheapest point is then one with a single client, where all strategies are alike. A best point at one end
of the horizontal axis thus says little about the curves, so they are also ranked at the other end.
"""

from __future__ import annotations

from dataclasses import replace

from quorumlab.sim_core.answers.comparisons.rankings import of_ranking
from quorumlab.sim_core.answers.names import Names
from quorumlab.sim_core.answers.statements import Statement
from quorumlab.sim_core.inference.ranking import Ranking, rank_points
from quorumlab.sim_core.inference.sweeps.effect import Response, Sweep
from quorumlab.sim_core.runs.points.point_values import plain_name


def on_best_curve(sweep: Sweep, response: Response, best: Ranking, names: Names) -> list[Statement]:
    """Return the statements on the best point and on the other end. Usually there are none."""
    layout = sweep.layout
    column = response.column
    drawing = column.drawing
    if drawing is None or len(drawing.factors) < 2 or not layout.is_grid:
        return []
    x = plain_name(drawing.x or "")
    factor = next((each for each in layout.factors if x in (each.name, each.short_name)), None)
    if factor is None or not factor.is_number:
        return []
    ends = {
        level: {
            label for label, own in zip(layout.labels, factor.values, strict=True) if own == level
        }
        for level in (factor.levels[0], factor.levels[-1])
    }
    near, far = sorted(ends, key=lambda level: best.standings[0].label not in ends[level])
    if best.standings[0].label not in ends[near] or len(ends[far]) < 2:
        return []
    points = {label: runs for label, runs in column.points.items() if label in ends[far]}
    ranking = rank_points(replace(column, points=points), None, {})
    if ranking is None or len(ranking.best) == len(ranking.standings):
        return []
    statement = of_ranking(ranking, names)
    where = f"among the points where {factor.short_name} is {factor.text(far)}, "
    at_far_end = statement._replace(claim=where + statement.claim, lead=where + statement.lead)
    return [of_ranking(best, names), at_far_end]
