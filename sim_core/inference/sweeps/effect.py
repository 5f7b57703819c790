"""The results of analysing a sweep, and which of them the first table and figure show.

A `Sweep` has a `Response` for each outcome, and a response has a `FactorEffect` for each factor and
for pairs of factors. The effects of single factors come first, in the order of `Layout.factors`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np

from quorumlab.sim_core.inference.caution_kinds import Cautions
from quorumlab.sim_core.inference.column import Column
from quorumlab.sim_core.inference.sweeps.layout import Layout
from quorumlab.sim_core.inference.sweeps.shapes import Shape
from quorumlab.sim_core.inference.sweeps.surface import Surface
from quorumlab.sim_core.results.events import Values, is_constant, scale_of
from quorumlab.sim_core.runs.points.point_values import plain_name

# For `is_plain`: the maximum number of replicates, and the p-value that independent runs would
# have.
FEW_SEEDS = 3
PLAIN = 1e-4

MAX_CURVES = 6
"""If the second factor has more values, a heat map is clearer."""
# Limits of the first figure: the panels, and the line styles and lines in each panel.
MAX_PANELS = 6
MAX_DASHES = 4
MAX_LINES = 9

SAME_AXIS = 30.0
"""Outcomes share a panel only if their sizes are within this ratio."""
ALIKE = 0.9999
"""Above this correlation, two outcomes count as the same quantity in different units."""
PRECEDENCE = 1.5
"""A factor is listed before a factor that was swept earlier if it is this many times as strong."""
SUMMARIES = (".mean", ".min", ".max", ".std", ".count")
"""Entries that describe one thing in different ways, and are not meant to be compared."""


class Mean(NamedTuple):
    """A metric at one value of a factor, averaged over the other factors."""

    level: Any
    value: float


@dataclass(frozen=True)
class FactorEffect:
    """The effect of one factor on a metric, or the interaction of two factors."""

    metric: str
    factors: tuple[str, ...]
    shape: Shape
    share: float
    """The share of the runs' variance that the effect explains."""
    p: float | None
    """None if nothing was tested, for lack of replicates or of randomness."""
    p_holm: float | None = None
    is_small: bool = False
    """Whether the effect is shown to be too small to matter."""
    is_zero: bool = False
    """Whether the effect is absent in every run."""
    is_estimable: bool = True
    """Whether any points with values differ only in the effect's factors."""
    is_plain: bool = False
    """Whether the effect is far above the scatter of the runs, but has too few seeds for proof."""
    unconfirmed: Shape | None = None
    """The shape that the effect seems to have, if its test has failed but it is still reported."""
    means: tuple[Mean, ...] = ()
    """For the effect of one factor: the mean at each of its values."""
    cautions: Cautions = ()

    @property
    def is_shown(self) -> bool:
        """Whether the effect is a finding."""
        return self.shape not in (Shape.NONE, Shape.UNCLEAR)


class TwoGroups(NamedTuple):
    """Runs with the same settings fall into two groups, so their mean describes no run."""

    cut: float
    """A value between the groups."""
    cell: int
    """The cell that is the clearest example."""


@dataclass(frozen=True)
class Block:
    """The effects on one metric within some lines that can be compared. See `lines.py`."""

    axes: tuple[int, ...]
    """The factors that the lines run along. All factors of a full grid share its only block."""
    surface: Surface = field(repr=False)
    effects: tuple[FactorEffect, ...]
    """The effects of those factors, and then of their pairs with all factors that vary here."""
    claims: dict[int, list[Any]] = field(
        default_factory=dict, init=False, repr=False, compare=False
    )
    """The claims from `slices.py` by factor, cached because several outputs need them."""


@dataclass(frozen=True)
class Response:
    """How one metric depends on the factors."""

    column: Column = field(repr=False)
    effects: tuple[FactorEffect, ...] = ()
    constant: float | None = None
    """The metric's value, if it is the same in all runs."""
    groups: TwoGroups | None = None
    fit: float | None = None
    """For scattered points: the cross-validated R² of the regression on their means."""
    surface: Surface | None = field(default=None, repr=False)
    """For a grid: the means of all its cells."""
    limit: int | None = None
    """For the length of runs: the limit of steps, if any run has reached it."""
    blocks: tuple[Block, ...] = field(default=(), repr=False)
    """For a grid: the blocks that claims are made from on demand. `effects` summarizes them."""

    @property
    def metric(self) -> str:
        """The name of the metric."""
        return self.column.metric

    @property
    def repeats(self) -> str:
        """The setting or outcome that the metric equals in every run, if any."""
        return self.column.outcome.repeats

    @property
    def family(self) -> tuple[str, str, str] | None:
        """The name, kind of outcome and unit that all entries of the metric's dictionary share."""
        outcome = self.column.outcome
        if not outcome.dictionary or outcome.metric.endswith(SUMMARIES):
            return None
        return outcome.dictionary, outcome.detail, self.column.meaning.unit

    @cached_property
    def runs(self) -> Values:
        """The values of all runs that have ended, with NaN for a missing one."""
        return np.concatenate([*self.column.values.values()])

    @property
    def size(self) -> float:
        """The largest absolute value of its runs."""
        return max(float(abs(values).max()) for values in self.column.finite.values())

    @property
    def shown(self) -> list[FactorEffect]:
        """The findings, the largest first."""
        return sorted(
            (effect for effect in self.effects if effect.is_shown),
            key=lambda effect: -round(effect.share, 9),
        )

    @property
    def unconfirmed(self) -> list[FactorEffect]:
        """The effects that need more replicates to be confirmed, with their apparent shapes."""
        return [
            replace(effect, shape=effect.unconfirmed)
            for effect in self.effects
            if effect.unconfirmed
        ]

    @property
    def n_undefined(self) -> dict[str, int]:
        """The number of finished runs without a finite value, by point."""
        column = self.column
        return {
            label: column.missing_at(label).n_missing - runs.n_lost
            for label, runs in column.points.items()
        }

    @property
    def has_sentence(self) -> bool:
        """Whether the metric has effects, or has missing values that "no effect" would hide."""
        if self.shown or self.unconfirmed:
            return True
        lacking = {label for label, count in self.n_undefined.items() if count}
        return bool(lacking if self.constant is not None else lacking - self.column.finite.keys())

    @property
    def has_finding(self) -> bool:
        """Whether there is anything to report about the metric."""
        return self.has_sentence or self.groups is not None

    def weight(self, factor: str) -> float:
        """Return the share of the variance that the findings on a factor explain."""
        return round(
            sum(
                effect.share
                for effect in (*self.shown, *self.unconfirmed)
                if factor in effect.factors
            ),
            9,
        )


@dataclass(frozen=True)
class Sweep:
    """How all outcomes depend on the factors."""

    layout: Layout
    responses: tuple[Response, ...]
    """A response for each outcome, in the model's order. Minor outcomes and constants come last."""
    not_analysed: tuple[str, ...] = ()
    """Further metrics of scattered points, each of which would need its own regression."""

    @property
    def effects(self) -> list[FactorEffect]:
        """The effects on all outcomes."""
        return [effect for response in self.responses for effect in response.effects]

    @property
    def lead(self) -> Response:
        """The first outcome with a finding, for outputs that can show only one outcome."""
        return next((response for response in self.shown if response.has_finding), self.shown[0])

    @property
    def shown(self) -> list[Response]:
        """The outcomes of the table and the first figure, in their order."""
        return [response for panel in self.panels for response in panel]

    @cached_property
    def panels(self) -> list[list[Response]]:
        """The outcomes in each panel of the first figure.

        Findings affect the choice only if there is no room for all panels. An edit therefore rarely
        changes the panels, and never changes their order.
        """
        told = [response for response in self.responses if response.column.is_told]
        varying = [
            response for response in told if response.constant is None or response.has_finding
        ]
        main = [response for response in varying if response.column.is_main]
        if not any(response.has_finding for response in main):
            main += [
                response for response in varying if response.has_finding and not response.repeats
            ]
        panels: list[list[Response]] = []
        for response in main or varying or (told or self.responses)[:1]:
            shared_panel = next(
                (panel for panel in panels if self._can_join(response, panel)), None
            )
            if shared_panel is None:
                panels.append([response])
            else:
                shared_panel.append(response)
        by_priority = panels
        if len(panels) > MAX_PANELS:
            ranks = {
                id(panel): (
                    not any(response.has_finding for response in panel),
                    _is_rescaled(panel, panels[:index]),
                )
                for index, panel in enumerate(panels)
            }
            by_priority = sorted(panels, key=lambda panel: ranks[id(panel)])
        kept = {id(panel) for panel in by_priority[:MAX_PANELS]}
        return [panel for panel in panels if id(panel) in kept]

    def _can_join(self, response: Response, panel: Sequence[Response]) -> bool:
        """Return whether outcomes are entries of one dictionary, and one axis can show them all."""
        max_outcomes = MAX_CURVES
        factors = self.layout.factors
        if len(factors) > 1:  # the colours show a factor, so only the line style is left
            x_factor, colour_factor = (factors[axis] for axis in self.axes(*self.responses)[:2])
            max_outcomes = (
                min(MAX_DASHES, MAX_LINES // len(colour_factor.levels)) if x_factor.is_number else 1
            )
        if not response.family or response.family != panel[0].family or len(panel) >= max_outcomes:
            return False
        sizes = [member.size for member in (*panel, response)]
        return max(sizes) <= SAME_AXIS * min(sizes)

    def axes(self, *responses: Response) -> list[int]:
        """Return the factors in the order in which tables and charts use them: the strongest first.

        If two factors are about equally strong, the factor that was swept first comes first.
        """
        factors = self.layout.factors
        swept = self.layout.order_of_sweep
        weights = [
            sum(response.weight(factor.name) for response in responses)
            * PRECEDENCE ** -swept.index(axis)
            for axis, factor in enumerate(factors)
        ]
        order = sorted(swept, key=lambda axis: (-weights[axis], -len(factors[axis].levels)))
        curve_axes = (
            axis for axis in order[:3] if factors[axis].is_number and len(factors[axis].levels) > 2
        )
        first = next(curve_axes, order[0])
        return [first, *(axis for axis in order if axis != first)]

    def axes_as_drawn(self, response: Response) -> list[int]:
        """Return the `axes`, with those of the study's figure of an outcome first, in its order."""
        drawing = response.column.drawing
        drawn = [
            axis
            for name in (drawing.factors if drawing else ())
            for axis, factor in enumerate(self.layout.factors)
            if plain_name(name) in (factor.name, factor.short_name)
        ]
        return list(dict.fromkeys([*drawn, *self.axes(response)]))


class View(NamedTuple):
    """One outcome as a figure shows it: at some of the points, or as another estimate than the mean."""

    sweep: Sweep
    """The figure's points, with the outcome as the only response."""
    where: str = ""
    """The slice in words, unless the figure has all points."""

    @property
    def response(self) -> Response:
        """The effects on the outcome."""
        return self.sweep.responses[0]


def _is_rescaled(panel: Sequence[Response], earlier: Sequence[Sequence[Response]]) -> bool:
    """Return whether a panel is a rescaled copy of an earlier one, such as a count in percent."""
    runs = panel[0].runs
    for other_runs in (earlier_panel[0].runs for earlier_panel in earlier[: 2 * MAX_PANELS]):
        is_known = np.isfinite(runs) & np.isfinite(other_runs)
        pair = [values[is_known] / scale_of(values[is_known]) for values in (runs, other_runs)]
        can_tell = is_known.sum() > 2 and not any(map(is_constant, pair))
        if len(panel) == 1 and can_tell and np.corrcoef(pair[0], pair[1])[0, 1] > ALIKE:
            return True
    return False
