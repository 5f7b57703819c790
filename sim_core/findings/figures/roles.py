"""Select the points of a figure, and find the factor that has each role.

A figure may name more than the factors of the answer: any setting, such as one that a formula derives,
`part`, and `point` for the labels. Several colours become one factor. For example, `color: [rule, fanout]`
gives the values `gossip, fanout 2`, `gossip, fanout 4` and `flood`, since flooding has only one fanout.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from quorumlab.sim_core.analysis.comparison.factors import Factor, PointResult, varying_factors
from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.comparison.sweeps.layout import Layout, layout_of
from quorumlab.sim_core.analysis.comparison.sweeps.lines import Codes, group_codes
from quorumlab.sim_core.config.figures import STEP, Figure
from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.runs.point_values import plain_name
from quorumlab.sim_core.runs.slices import PART, conditions_of, factor_names, selected
from quorumlab.sim_core.text.messages import expect_known, similar_names

POINT = "point"
OUTCOME = "outcome"
"""As a facet, it gives each value of `y` its own panel and axis."""
MAX_PANELS = 12
ONE_NUMBER = re.compile(r"\[-?(0|[1-9]\d*)(\.\d+)?(e[-+]?\d+)?\]")
Settings = Mapping[str, Mapping[str, Any]]
"""The `settings_of_point` by label."""


@dataclass(frozen=True)
class Roles:
    """The cells of a figure. Factors are given by their places in the layout."""

    layout: Layout
    x: int | None
    """None if the horizontal axis has steps or an outcome."""
    color: int | None
    panels: tuple[int, ...]

    @property
    def shown(self) -> list[int]:
        """The factors that have a role."""
        return [axis for axis in (self.x, self.color, *self.panels) if axis is not None]

    @property
    def cells(self) -> Codes:
        """The cells to draw. Those that are only on the lines of other factors than `x` are left out."""
        layout = self.layout
        if self.x is None or not layout.is_grid or not layout.blocks[self.x]:
            return np.arange(len(layout.labels))
        alone = np.array(layout.cells_on_no_line, dtype=np.intp)
        return np.sort(np.concatenate([*layout.blocks[self.x], alone]))

    def _groups(self) -> Iterator[Codes]:
        """Yield the level codes of the cells that agree in all roles."""
        codes = self.layout.codes[self.cells]
        groups = group_codes(codes, [k for k in range(codes.shape[1]) if k not in self.shown])
        order = np.argsort(groups, kind="stable")
        yield from np.split(codes[order], np.flatnonzero(np.diff(groups[order])) + 1)

    @property
    def averaged(self) -> list[str]:
        """The factors in which cells with the same roles differ."""
        varies = np.any([np.ptp(codes, axis=0) > 0 for codes in self._groups()], axis=0)
        return [factor.name for factor, own in zip(self.layout.factors, varies, strict=True) if own]

    @property
    def unbalanced(self) -> list[str]:
        """The `averaged` factors of which some mean would have other values than another.

        A group may have one value that no other has, as an algorithm does that ignores the parameter.
        """
        if not self.layout.is_grid:  # a sample is balanced by chance
            return []
        axes = list(map(self.layout.axis, self.averaged))
        groups = [(len(codes), [frozenset(codes[:, k]) for k in axes]) for codes in self._groups()]
        if any(n != math.prod(map(len, levels)) for n, levels in groups):
            return self.averaged
        found = []
        for name, sets in zip(
            self.averaged, zip(*(own for _, own in groups), strict=True), strict=True
        ):
            most = max(sets, key=len)
            if any(own != most and (len(own) > 1 or own <= most) for own in sets):
                found.append(name)
        return found

    @property
    def fixed(self) -> dict[str, Any]:
        """The factors that have one value in all `cells`, though they vary in the lines of other factors."""
        codes = self.layout.codes[self.cells]
        return {
            factor.name: factor.levels[codes[0, axis]]
            for axis, factor in enumerate(self.layout.factors)
            if axis not in self.shown and len(factor.levels) > 1 and not np.ptp(codes[:, axis])
        }

    def expect_balanced(self, kind: str) -> None:
        """Check that a kind of chart may pool the runs of the cells that agree in all roles.

        Raises:
            UserError: It may not.
        """
        if self.unbalanced:
            raise UserError(
                f"kind: {kind} would mix points that have different values of "
                f"{some(self.unbalanced)}. Use that factor as color or facet, or select one of its "
                "values with `where`"
            )


def is_factor(name: str, settings: Settings) -> bool:
    """Return whether a name in a figure stands for a setting, and not for a result."""
    return name == POINT or any(name in own for own in settings.values())


def panels_of(figure: Figure, settings: Settings) -> list[Figure]:
    """Return a figure for each value of `y` if the facet is `outcome`, or else the figure itself."""
    if OUTCOME not in figure.facet or is_factor(OUTCOME, settings):
        return [figure]
    facet = tuple(name for name in figure.facet if name != OUTCOME)
    values = [figure.y[k : k + 1] for k in range(max(1, len(figure.y)))]
    return [figure.model_copy(update={"y": y, "facet": facet}) for y in values]


def roles_of(
    figure: Figure, points: Sequence[PointResult], settings: Settings, *, x_is_factor: bool
) -> Roles:
    """Return the roles of a figure, whose `x` has been chosen.

    Raises:
        UserError: A factor or a value is unknown, or a factor cannot have its role.
    """
    labels = set(selected(settings, figure.where))
    points = [point for point in points if point.label in labels]
    across = [figure.x] if x_is_factor and figure.x else []
    asked = [*across, *figure.color, *figure.facet]
    _expect_factors(asked, settings, figure)
    names = list(map(plain_name, asked))
    if len(set(names)) < len(names):
        raise UserError("x, color and facet need different factors")
    base = None if POINT in names else layout_of(points)  # a layout may repeat a point
    cells, columns = _columns(points, base, dict(zip(names, asked, strict=True)), settings)
    if across and len(set(columns[names[0]])) < 2 and len(labels) > 1:
        raise UserError(
            f"x: all these points have the same {names[0]}. Choose a factor that varies"
        )
    is_derived = base is None or not {*names[:1]} <= {factor.name for factor in base.factors}
    if POINT in names or (across and is_derived):
        columns = _without_followers(columns, names)
    colours = [name for name in map(plain_name, figure.color) if len(set(columns[name])) > 1]
    if len(colours) > 1:
        columns[", ".join(colours)] = _joined({name: columns.pop(name) for name in colours})
    factors = [
        Factor(name, tuple(values))
        for name, values in columns.items()
        if len(set(values)) > 1 or name in names[: len(across)]
    ]
    places = {factor.name: axis for axis, factor in enumerate(factors)}
    panels = tuple(places[name] for name in map(plain_name, figure.facet) if name in places)
    for factor in (factors[axis] for axis in panels if len(factors[axis].levels) > MAX_PANELS):
        raise UserError(
            f"facet: {factor.name} has more than {MAX_PANELS} values. Use it as x or color"
        )
    is_grid = base is None or base.is_grid
    # A layout needs a factor, which a single point lacks.
    layout = Layout(tuple(cells), tuple(factors or [Factor(POINT, tuple(cells))]), is_grid, False)
    roles = Roles(
        layout, places[names[0]] if across else None, places.get(", ".join(colours)), panels
    )
    if figure.kind in ("heatmap", "box", "ecdf", "shares"):
        roles.expect_balanced(figure.kind)
    if figure.kind == "heatmap" and across and (roles.color is None or not is_grid):
        raise UserError(
            "a heat map needs a grid of points. Set color to the factor that forms the rows"
        )
    return roles


def _expect_factors(names: Sequence[str], settings: Settings, figure: Figure) -> None:
    try:
        unknown = [name for name in names if not is_factor(name, settings)]
        expect_known("factor", unknown, [*factor_names(settings), POINT])
    except UserError as error:
        if figure.kind != "heatmap":
            raise
        advice = "In a heat map, x and color are the two factors, and y is the result"
        raise UserError(error, code=error.code, advice=advice) from error


def _columns(
    points: Sequence[PointResult],
    base: Layout | None,
    asked: Mapping[str, str],
    settings: Settings,
) -> tuple[list[str], dict[str, list[Any]]]:
    """Return the label of each cell, and the values of the answer's factors and of the `asked` settings."""
    cells = list(base.labels) if base else [point.label for point in points]
    factors = base.factors if base else varying_factors(points)
    columns = {factor.name: list(factor.values) for factor in factors}
    for name, key in asked.items():
        values = [settings[label].get(key, label if key == POINT else None) for label in cells]
        if key.endswith(PART) and isinstance(values[0], tuple):  # a shared point is in each part
            places = [place for place, parts in enumerate(values) for _ in parts]
            cells = [cells[place] for place in places]
            columns = {other: [own[place] for place in places] for other, own in columns.items()}
            values = [part for parts in values for part in parts]
        columns.setdefault(name, values)
    return cells, {name: _unwrapped(values) for name, values in columns.items()}


def _unwrapped(values: list[Any]) -> list[Any]:
    """Return the numbers of lists that have one number each. A script that loops over a list is swept so.

    >>> _unwrapped(["[0.5]", "[2]"]), _unwrapped(["[1]", "[1, 2]"])
    ([0.5, 2], ['[1]', '[1, 2]'])
    """
    if all(isinstance(value, str) and ONE_NUMBER.fullmatch(value) for value in values):
        return [json.loads(value)[0] for value in values]
    return values


def _without_followers(columns: dict[str, list[Any]], roles: Sequence[str]) -> dict[str, list[Any]]:
    """Drop the factors that the roles determine, such as the source of a derived `x`."""
    rows = list(zip(*(columns[name] for name in roles), strict=True))
    return {
        name: values
        for name, values in columns.items()
        if name in roles or len({*zip(rows, values, strict=True)}) > len({*rows})
    }


def _joined(columns: Mapping[str, Sequence[Any]]) -> list[str]:
    """Return a value for several factors. One that does not vary within the first is not named there."""
    first, *others = (Factor(name, tuple(values)) for name, values in columns.items())

    def words(factor: Factor, cell: int) -> str:
        value = factor.values[cell]
        return value if isinstance(value, str) else f"{factor.name} {factor.text(value)}"

    levels: dict[tuple[str, Any], set[Any]] = {}
    for factor in others:
        for group, value in zip(first.values, factor.values, strict=True):
            levels.setdefault((factor.name, group), set()).add(value)
    return [
        ", ".join(
            words(f, cell) for f in (first, *others) if f is first or len(levels[f.name, group]) > 1
        )
        for cell, group in enumerate(first.values)
    ]


def controls_of(
    figure: Figure, points: Sequence[PointResult], settings: Settings
) -> dict[str, str]:
    """Return the control of each point of a figure: the one that agrees with it in the other factors.

    If only one point has the control's values, it is the control of all.

    Raises:
        UserError: Some point has no control.
    """
    controls = set(selected(settings, figure.relative_to, "relative_to"))
    labels = selected(settings, figure.where)
    if len(controls) == 1:
        return dict.fromkeys(labels, *controls)
    base = layout_of(points)
    named = set(map(plain_name, conditions_of(figure.relative_to)))
    others = [f for f in (base.factors if base else varying_factors(points)) if f.name not in named]
    cells = base.labels if base else [point.label for point in points]
    # A factor that the controls do not sweep, such as the dose of no treatment, cannot be matched.
    places = [place for place, label in enumerate(cells) if label in controls]
    others = [f for f in others if len({f.values[place] for place in places}) > 1]
    keys = {label: tuple(f.values[place] for f in others) for place, label in enumerate(cells)}
    partners = {keys[label]: label for label in controls}
    if len(partners) < len(controls):
        raise UserError(
            "relative_to: give one value of each factor, so that each point has one control"
        )
    lacking = [label for label in labels if keys[label] not in partners]
    if lacking:
        raise UserError(
            f"relative_to: no control has the same {some([f.name for f in others])} as "
            f"{some(lacking)}. Add these factors to relative_to, or use `where` to leave those "
            "points out"
        )
    return {label: partners[keys[label]] for label in labels}


def expect_drawable(
    figures: Mapping[str, Figure], points: Sequence[PointResult], settings: Settings
) -> None:
    """Check the factors of a study's figures. Only runs can show whether its results exist.

    Raises:
        ConfigurationError: A figure cannot be drawn from these points.
    """
    for name, whole in figures.items():
        figure = panels_of(whole, settings)[0]
        x = figure.x or STEP
        is_misspelt = x != STEP and bool(similar_names(x, factor_names(settings), likeness=0.8))
        try:
            if figure.x is not None or figure.kind == "ecdf":
                roles_of(
                    figure, points, settings, x_is_factor=is_factor(x, settings) or is_misspelt
                )
            else:  # the results choose x, and so decide what is averaged
                roles_of(
                    figure.model_copy(update={"kind": None}), points, settings, x_is_factor=False
                )
            if figure.relative_to:
                controls_of(figure, points, settings)
        except UserError as error:
            raise ConfigurationError(error, key=f"figures.{name}", code=error.code) from error
