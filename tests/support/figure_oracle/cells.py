"""Which points a figure draws, which factors it may average, and which point is whose control."""

from collections import defaultdict
from dataclasses import dataclass
from itertools import combinations

from tests.support.figure_oracle.by_hand import factors_of
from tests.support.figure_oracle.scenarios import replaced_settings

MAX_FACETS = 2
MAX_PANELS = 12


@dataclass(frozen=True)
class Layout:
    cells: list
    colour: tuple
    """The factors of the colour, with those that have got this role."""
    facet: tuple
    n_left_out: int
    may_refuse: str
    """Why the figure is ambiguous, if it is."""
    must_refuse: bool
    may_average_parts: bool


def grouped(cells, names):
    groups = defaultdict(list)
    for cell in cells:
        groups[cell.key(names)].append(cell)
    return groups


def selected(cells, where):
    allowed = {name: value if isinstance(value, list) else [value] for name, value in where.items()}
    return [cell for cell in cells if all(cell.values[name] in allowed[name] for name in allowed)]


def on_lines_of(cells, factor, names=None):
    """Return the cells that have a neighbour which differs in this factor alone.

    `names` includes `part` if a figure shows the parts, because no line then joins two of them.
    """
    others = [name for name in names or factors_of(cells) if name != factor]
    lines = grouped(cells, others).values()
    return [cell for line in lines if _varies(line, factor) for cell in line]


def lay_out(all_cells, description, *, averages_parts=False):
    """Scenarios that differ in several settings may be averaged, or may each get a colour or a panel."""
    factors = factors_of(all_cells)
    colour = description.color
    facet = tuple(name for name in description.facet if name != "outcome")
    shown = {description.x, *colour, *facet}
    names = [*factors, "part"] if "part" in shown else factors
    in_slice = selected(all_cells, description.where)
    chosen = [same[0] for same in grouped(in_slice, names).values()]
    free = [name for name in factors if name not in shown]
    cells = _without_other_sweeps(chosen, description.x, free, names)
    n_left_out = len(chosen) - len(cells)
    curves = grouped(cells, colour + facet).values()
    unbalanced = tuple(
        name
        for name in free
        if not _is_balanced(cells, name, names) and any(_varies(curve, name) for curve in curves)
    )
    replaced = replaced_settings(all_cells)
    has_parts = "part" in shown or shown.isdisjoint(replaced)
    is_by_parts = has_parts and not {*unbalanced}.isdisjoint(replaced)
    has_choice = is_by_parts and "part" not in shown
    if is_by_parts:
        unbalanced = tuple(name for name in unbalanced if name not in replaced)
        unbalanced += ("part",) if has_choice and not averages_parts else ()
    if description.form == "scatter" and _is_along_a_line(cells, colour + facet, unbalanced, free):
        unbalanced = ()
    if description.form not in ("heatmap", "phases", "shares"):
        return Layout(cells, colour + unbalanced, facet, n_left_out, "", False, has_choice)
    # One factor may settle another, so that fewer facets would be enough.
    n_panels = len(grouped(cells, facet + unbalanced))
    can_fit = any(
        len(grouped(cells, facet + some)) == n_panels and _fits(cells, facet + some)
        for count in range(len(unbalanced) + 1)
        for some in combinations(unbalanced, count)
    )
    reason = "" if _fits(cells, facet + unbalanced) else f"{unbalanced} need too many panels"
    return Layout(cells, colour, facet + unbalanced, n_left_out, reason, not can_fit, has_choice)


def _is_along_a_line(cells, shown, unbalanced, free):
    """Return whether the dots of a colour differ only in one number, which then needs no colour."""
    if len(unbalanced) != 1 or any(isinstance(cell.values[unbalanced[0]], str) for cell in cells):
        return False
    dots = grouped(cells, shown + unbalanced).values()
    return not any(_varies(same, name) for same in dots for name in free)


def _varies(cells, name):
    return len({cell.values[name] for cell in cells}) > 1


def _fits(cells, facet):
    sizes = [len(grouped(cells, [name])) for name in facet]
    return len(facet) <= MAX_FACETS and all(size <= MAX_PANELS for size in sizes)


def _is_balanced(cells, factor, names):
    n_levels = len(grouped(cells, [factor]))
    groups = grouped(cells, [name for name in names if name != factor]).values()
    return all(len(group) == n_levels for group in groups)


def _without_other_sweeps(cells, x, free, names):
    factors = factors_of(cells)
    if x not in factors:
        return cells
    along_x = on_lines_of(cells, x, names)
    on_any_line = [cell for name in factors for cell in on_lines_of(cells, name, names)]
    usual = {name: {cell.values[name] for cell in along_x} for name in free}
    return [
        cell
        for cell in cells
        if not along_x
        or cell not in on_any_line
        or all(cell.values[name] in usual[name] for name in free)
    ]


def control_of(cell, all_cells, relative_to):
    """Return a cell's control, or None. `where` does not limit the controls."""
    controls = selected(all_cells, relative_to)
    others = [each for each in all_cells if each not in controls]

    def is_only_of_controls(name):
        levels = {each.values[name] for each in controls}
        return len(levels) == 1 and all(each.values[name] not in levels for each in others)

    named = [*relative_to, *(replaced_settings(all_cells) if "part" in relative_to else ())]
    names = [
        name
        for name in factors_of(all_cells)
        if name not in named and not is_only_of_controls(name)
    ]
    return next((each for each in controls if each.key(names) == cell.key(names)), None)
