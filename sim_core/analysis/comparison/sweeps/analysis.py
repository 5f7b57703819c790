"""Analyse all metrics of a sweep as one family of tests, and put the most telling first."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from importlib.util import find_spec

import numpy as np

from quorumlab.sim_core.analysis.comparison.claims import Caution
from quorumlab.sim_core.analysis.comparison.column import Column
from quorumlab.sim_core.analysis.comparison.differences import holm
from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.comparison.over_steps import LEVEL
from quorumlab.sim_core.analysis.comparison.pairing import mean_of
from quorumlab.sim_core.analysis.comparison.sweeps.effect import FactorEffect, Response, Sweep
from quorumlab.sim_core.analysis.comparison.sweeps.grid import Grid
from quorumlab.sim_core.analysis.comparison.sweeps.layout import Layout
from quorumlab.sim_core.analysis.comparison.sweeps.outcomes import two_outcomes
from quorumlab.sim_core.analysis.comparison.sweeps.scattered import scattered_effects
from quorumlab.sim_core.analysis.comparison.sweeps.shapes import Shape
from quorumlab.sim_core.analysis.comparison.verdicts import SmallestEffect
from quorumlab.sim_core.analysis.events import is_constant
from quorumlab.sim_core.metrics.expressions import LENGTH

MAX_REGRESSIONS = 10
STRIKING = 0.2
"""A metric comes before earlier ones if jumps, turns and interactions have this share of its variance."""


def sweep_of(
    layout: Layout,
    columns: Sequence[Column],
    smallest: SmallestEffect,
    chosen: Collection[str],
    horizon: int,
) -> Sweep | None:
    """Return how metrics depend on the factors. The `chosen` ones come first, in the order of `columns`."""
    columns = [column for column in columns if column.finite]
    if not columns or not (
        layout.is_grid or find_spec("sklearn")
    ):  # it is part of `quorumlab[all]`
        return None
    grid, responses, skipped = Grid(layout), list[Response](), []
    for column in sorted(columns, key=lambda c: (c.metric not in chosen, _derivation(c.metric))):
        runs = np.concatenate([*column.finite.values()])
        if is_constant(runs):
            responses.append(Response(column, tuple(_absent(layout, column)), float(runs[0])))
            continue
        if layout.is_grid:
            effects, fit = grid.effects(column, _smallest(column, smallest)), None
        elif sum(response.fit is not None for response in responses) < MAX_REGRESSIONS:
            effects, fit = scattered_effects(layout, column)
        else:
            skipped.append(column.metric)
            continue
        effects = [_with_companions(layout, effect) for effect in effects]
        outcomes = None if column.is_binary else two_outcomes(layout, column)
        limit = horizon if column.metric == LENGTH and runs.max() == horizon > 1 else None
        responses.append(Response(column, tuple(effects), outcomes=outcomes, fit=fit, limit=limit))
    every = iter(_adjusted([e for each in responses for e in each.effects], columns[0].alpha))
    responses = [replace(r, effects=tuple(next(every) for _ in r.effects)) for r in responses]
    if layout.is_grid:
        responses = [replace(r, over_steps=_over_steps(grid, r, smallest)) for r in responses]
    responses[1:] = map(_without_idle_outcomes, responses[1:])
    responses.sort(key=lambda response: _rank(response, chosen))
    return Sweep(layout, tuple(responses), tuple(skipped))


def _without_idle_outcomes(response: Response) -> Response:
    """Two outcomes that occur at every point are no finding on a further metric without effects."""
    if response.outcomes is None or response.has_sentence:
        return response
    cut, points = response.outcomes.cut, response.column.finite.values()
    is_idle = all(values.min() <= cut < values.max() for values in points)
    return replace(response, outcomes=None) if is_idle else response


def _with_companions(layout: Layout, effect: FactorEffect) -> FactorEffect:
    if not layout.companions or not effect.is_shown:
        return effect
    caution = Caution(
        f"the points also differ in {some(layout.companions)}", ", which may be the cause"
    )
    return replace(effect, cautions=(caution, *effect.cautions))


def _absent(layout: Layout, column: Column) -> Iterator[FactorEffect]:
    """Yield the effects on a constant. An event that never occurred may still differ in its chance."""
    is_known = [label in column.finite for label in layout.labels]
    for factor, codes in zip(layout.factors, layout.codes[is_known].T, strict=True):
        is_zero = bool(np.ptp(codes)) and not column.is_binary
        shape = Shape.NONE if is_zero else Shape.UNCLEAR
        yield FactorEffect(column.metric, (factor.name,), shape, 0.0, None, is_zero=is_zero)


def _smallest(column: Column, smallest: SmallestEffect) -> float | None:
    runs = np.concatenate([*column.finite.values()])
    return smallest.of(
        column.metric,
        mean_of(runs),
        is_share=column.meaning.is_share or column.is_binary,
        is_bounded=bool(runs.min() >= 0 and runs.max() <= 1),
    )


def _adjusted(effects: Sequence[FactorEffect], alpha: float) -> Iterator[FactorEffect]:
    """Yield effects with Holm's p-values, and without the shapes that these no longer support."""
    for effect, p in zip(effects, holm([effect.p for effect in effects]), strict=True):
        if p is None or p < alpha:
            yield replace(effect, p_holm=p)
        else:
            shape = Shape.NONE if effect.is_small else Shape.UNCLEAR
            seeming = (
                effect.shape
                if effect.is_plain and effect.is_shown and not effect.is_small
                else None
            )
            yield replace(effect, p_holm=p, shape=shape, unconfirmed=seeming, cautions=())


def _over_steps(grid: Grid, last: Response, smallest: SmallestEffect) -> FactorEffect | None:
    """Return an effect on the peak or the mean of a series that its last step hides or reverses."""
    column = last.column
    if column.finite.keys() - column.courses.keys() or not (
        column.when or last.constant is not None
    ):
        return None
    shapes = {effect.factors: effect.shape for effect in last.shown}
    for function, part in {"max": "peak", "mean": "mean"}.items():
        name = f"{function}({column.metric})"
        points = {
            label: {key: getattr(course, part) for key, course in own.items()}
            for label, own in column.courses.items()
        }
        whole = replace(column, metric=name, points=points, courses={}, last_collected={})
        effects = grid.effects(replace(whole, is_binary=False), _smallest(whole, smallest))
        hidden = [
            effect
            for effect in _adjusted([e for e in effects if len(e.factors) == 1], LEVEL)
            if effect.is_shown and not effect.is_small
            if not shapes
            or {effect.shape, shapes.get(effect.factors)} == {Shape.RISES, Shape.FALLS}
        ]
        if hidden:
            return None if name in column.beside else max(hidden, key=lambda effect: effect.share)
    return None


def _derivation(metric: str) -> int:
    """Return 0 for a model's own reporter or a mean of its agents, and more for what we add."""
    return 2 if metric.endswith((".min", ".max")) else int(metric == LENGTH)


def _rank(response: Response, chosen: Collection[str]) -> tuple[float, ...]:
    has_nothing = not response.has_finding, response.constant is not None
    if response.metric in chosen:
        return *has_nothing, -1
    bent = sum(effect.share * effect.bend for effect in response.shown)
    is_small = (
        all(effect.is_small for effect in (*response.shown, *response.unconfirmed))
        and not response.outcomes
    )
    return (
        *has_nothing,
        _derivation(response.metric),
        is_small,
        -round(bent, 2) * (bent >= STRIKING),
    )
