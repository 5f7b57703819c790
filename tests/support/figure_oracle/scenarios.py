"""Whether the parts of a study are scenarios, so that `part` is a factor in place of some settings."""

import math

from tests.support.figure_oracle.by_hand import factors_of


def replaced_settings(cells):
    """Return the settings that `part` replaces, which are none unless all parts cover one grid."""
    parts = {}
    for cell in cells:
        parts.setdefault(cell.values["part"], []).append(cell)
    factors = factors_of(cells)
    swept = [name for name in factors if any(_count(own, [name]) > 1 for own in parts.values())]
    settings = [name for name in factors if name not in swept]
    if len({frozenset(cell.key(swept) for cell in own) for own in parts.values()}) > 1:
        return []
    is_numeric = not any(isinstance(cell.values[name], str) for cell in cells for name in settings)
    is_curve = len(settings) == 1 and is_numeric and len(parts) > 2
    n_combinations = math.prod(_count(cells, [name]) for name in settings)
    is_grid = len(settings) > 1 and n_combinations == len(parts)
    return [] if is_curve or is_grid else settings


def _count(cells, names):
    return len({cell.key(names) for cell in cells})
