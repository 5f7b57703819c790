"""Make `part` a factor if the parts of a study are scenarios that cover the same grid.

    points:
      untouched: ["parameters.rain=1,2,3"]
      grazed: [parameters.deer=20, "parameters.rain=1,2,3"]
      burnt: [parameters.fires=3, "parameters.rain=1,2,3"]

The settings `deer` and `fires` have one value in each part, so the part *determines* them. As factors they
would answer a question that was not asked, with values such as "deer is (none)". The other settings take
the same combinations in every part. So the factors of this study are `part` and `rain`.

The determined settings stay if they say more than the names of the parts:

- They are one number with three values or more, which has a curve.
- They are a full grid of several factors, which have an effect each, and every part sets them all.
- The parts have no names of their own, as the `part1` and `part2` of a list in Python.
"""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from dataclasses import replace

from quorumlab.sim_core.analysis.comparison.factors import PointResult, factors_of
from quorumlab.sim_core.runs.point_values import plain_name
from quorumlab.sim_core.runs.slices import PART

UNNAMED = re.compile(r"part\d+(\+part\d+)*")
FEWEST_ON_A_CURVE = 3


def as_scenarios(points: Sequence[PointResult]) -> list[PointResult] | None:
    """Return the points with their part in place of the settings that it determines, or None if it is no factor."""
    names = list(map(_scenario_of, points))
    scenarios: dict[str, list[PointResult]] = {}
    for name, point in zip(names, points, strict=True):
        scenarios.setdefault(name, []).append(point)
    if len(scenarios) < 2 or "" in scenarios or all(map(UNNAMED.fullmatch, scenarios)):
        return None
    keys = list(dict.fromkeys(key for point in points for key in point.values))
    swept = [key for key in keys if any(_varies(key, own) for own in scenarios.values())]
    determined = [key for key in keys if key not in swept and _varies(key, points)]
    first, *others = (
        {tuple(map(point.values.get, swept)) for point in own} for own in scenarios.values()
    )
    if not determined or any(grid != first for grid in others):
        return None
    if _say_more(determined, points, len(scenarios)):
        return None
    key = f"study.{PART}" if PART in map(plain_name, keys) else points[0].names.of_parts
    return [
        replace(point, values={key: name, **_values_of(point, swept)})
        for name, point in zip(names, points, strict=True)
    ]


def _scenario_of(point: PointResult) -> str:
    """Return the name of a point's part. In joined studies, the part `a_low` stands for the study `a` too."""
    parts = point.parts
    return "+".join(p for p in parts if not any(other.startswith(f"{p}_") for other in parts))


def _values_of(point: PointResult, keys: Sequence[str]) -> dict[str, object]:
    return {key: point.values[key] for key in keys if key in point.values}


def _varies(key: str, points: Sequence[PointResult]) -> bool:
    return len({point.values.get(key) for point in points}) > 1


def _say_more(determined: Sequence[str], points: Sequence[PointResult], n_parts: int) -> bool:
    """Return whether the settings that the parts determine are a curve or a grid of their own."""
    alone = [replace(point, values=_values_of(point, determined)) for point in points]
    factors = factors_of(alone, keeps_groups=True)
    if math.prod(len(factor.levels) for factor in factors) != n_parts:
        return False
    if len(determined) == 1:
        return factors[0].is_number and n_parts >= FEWEST_ON_A_CURVE
    return len(factors) > 1 and not any(None in factor.levels for factor in factors)
