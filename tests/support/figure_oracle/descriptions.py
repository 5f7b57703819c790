"""Draw descriptions of figures that a user could ask of a study."""

import random
from dataclasses import replace

import numpy as np

from tests.support.figure_oracle.by_hand import factors_of
from tests.support.figure_oracle.cells import on_lines_of, selected
from tests.support.figure_oracle.expected import expect
from tests.support.figure_oracle.fields import Description
from tests.support.figure_oracle.models import (
    CATEGORIES,
    CLOCK,
    FORMULAS_OF_SERIES,
    FORMULAS_OF_THE_CLOCK,
    NUMBERS,
    SERIES,
)
from tests.support.figure_oracle.scenarios import replaced_settings
from tests.support.figure_oracle.studies import SIZE_FORMULA
from tests.support.figure_oracle.variations import varied

PLAIN_FIGURES = 9
VARIED_FIGURES = 6
HARD_FIGURES = 3
MAX_ITEMS = 5_000
MAX_CORNERS = 400
MAX_OUTLIERS = 50
THEORIES = ("5 + 3 * dose", "size / 4 + dose")
THEORIES_OVER_STEPS = ("10 + 2 * step", "dose * step + 5")


def draw_descriptions(study, cells):
    rng = random.Random(f"figures {study.seed}")
    forms = [_line, _line, _line, _heatmap, _box, _ecdf, _shares, _scatter]
    if study.shape == "numbers":
        forms += [_line, _shares, _shares]
    else:
        forms += [_course] * 9 + [_shares_over_time]
    drawn = [Description()]
    while len(drawn) < PLAIN_FIGURES + VARIED_FIGURES:
        is_plain = len(drawn) < PLAIN_FIGURES
        where = _draw_where(rng, cells) if rng.random() < 0.25 else {}
        chosen = selected(cells, where)
        more = [] if is_plain else [_line, _line, _line, _heatmap, _heatmap, _scatter]
        description = rng.choice(forms + more)(_Choices(rng, study, chosen))
        if description is not None and not is_plain:
            description = varied(description, rng, study, chosen)
        if description is not None:
            drawn.append(replace(description, where=where))
    while len(drawn) < PLAIN_FIGURES + VARIED_FIGURES + HARD_FIGURES:
        drawn += filter(None, [_hard(_Choices(rng, study, cells))])
    return [*drawn, _observed(rng, study, cells)]


def _observed(rng, study, cells):
    """Return a distribution of all items of a list, which is small enough to be drawn whole.

    A model without lists gets one of its runs.
    """
    runs = [run for cell in cells for run in cell.runs if run]
    lists = [
        name
        for name in SERIES.get(study.shape, ())
        if sum(len(run[name]) for run in runs) <= MAX_ITEMS
    ]
    for _ in range(10 if lists else 0):
        description = rng.choice([_box, _ecdf])(_Choices(rng, study, cells))
        if description is None:
            continue
        y = rng.choice(["each({})"] * 4 + ["each({}) / size", "{}"]).format(rng.choice(lists))
        description = replace(description, y=(y,))
        if all(map(_is_whole, expect(study, cells, description).curves)):
            return description
    return _ecdf(_Choices(rng, study, cells))


def _is_whole(curve):
    n_outliers = max(map(np.size, curve.rows.get("dots", [])), default=0)
    return len(curve.rows) <= MAX_CORNERS and n_outliers <= MAX_OUTLIERS


def _hard(choices):
    """Return a figure of a result that is infinite in some runs, or of a formula of the clock."""
    rng = choices.rng
    shape = choices.study.shape
    if shape == "events" and choices.chance(0.6):
        description = choices.curves(CLOCK, (rng.choice(FORMULAS_OF_THE_CLOCK),), ())
    elif shape == "stepper" and choices.chance(0.4):
        description = choices.curves("step", ("forecast",), ())
    else:
        description = rng.choice([_line, _line, _box, _box, _ecdf, _ecdf, _heatmap])(choices)
        y = (rng.choice(["repair", "repair", "repair / size"]),)
        description = description and replace(description, y=y)
    if description is None or description.kind in ("box", "ecdf") or choices.chance(0.3):
        return description
    if choices.chance(0.5):
        return replace(description, estimator="median")
    return varied(description, rng, choices.study, choices.cells)


def _plain_factors(cells):
    """Return the factors without a formula, whose values select points beyond doubt."""
    return [
        name
        for name in factors_of(cells)
        if all(cell.values[name] != SIZE_FORMULA for cell in cells)
    ]


def _levels(cells, name):
    return list(dict.fromkeys(cell.values[name] for cell in cells))


def _draw_where(rng, cells):
    name = rng.choice([*_plain_factors(cells), "part"])
    levels = _levels(cells, name)
    if len(levels) == 1:
        return {}
    chosen = rng.sample(levels, rng.randint(1, len(levels) - 1))
    return {name: chosen if len(chosen) > 1 else chosen[0]}


class _Choices:
    """Hands out each factor that varies among the cells at most once."""

    def __init__(self, rng, study, cells):
        self.rng = rng
        self.study = study
        self.cells = cells
        self.free = [name for name in cells[0].values if len(_levels(cells, name)) > 1]
        rng.shuffle(self.free)
        self.has_scenarios = "usual" in study.parts and bool(replaced_settings(cells))

    def chance(self, probability):
        return self.rng.random() < probability

    def take(self, *counts):
        count = self.rng.choice(counts)
        taken = tuple(self.free[:count])
        del self.free[:count]
        return taken

    def take_axis(self):
        """Return a factor with a line, or None."""
        able = [name for name in self.free if name != "part" and on_lines_of(self.cells, name)]
        if "part" in self.free and self.has_scenarios and self.chance(0.4):
            able = ["part"]
        if not able:
            return None
        name = "dose" if "dose" in able and self.chance(0.5) else able[0]
        self.free.remove(name)
        return name

    def number(self):
        more = ["cost", "cases", "cost / size", "cost - gain", "cost / cases", "total"]
        if self.study.shape == "numbers":
            more.append("winner=red")
        else:
            more.append(f"max({SERIES[self.study.shape][0]})")
        return self.rng.choice([*NUMBERS, *more])

    def control(self, probability):
        has_formula = any([SIZE_FORMULA] in grid.values() for grid in self.study.parts.values())
        if has_formula or not self.chance(probability):
            return {}
        if "control" in self.study.parts and self.chance(0.8):
            return {"dose": 0}
        if self.has_scenarios and self.chance(0.6):
            return {"part": self.cells[0].values["part"]}
        name = self.rng.choice(factors_of(self.cells))
        return {name: self.rng.choice(_levels(self.cells, name))}

    def log(self, y, axes=("y",)):
        is_wide = "cases" in y or "burnt" in y
        return self.rng.choice(axes) if self.chance(0.6 if is_wide else 0.1) else None

    def curves(self, x, y, theories):
        """Return lines of one or more measured entries, perhaps beside a theory."""
        has_theory = bool(theories) and self.chance(0.25)
        if has_theory:
            y = (*y, self.rng.choice(theories))
        facet = self.take(0, 0, 1, 2, 2)
        if len(y) > 1 and len(facet) < 2 and self.chance(0.25):
            facet = ("outcome", *facet)
        is_numeric = x in ("dose", "size", "arrival_rate") and x in _plain_factors(self.cells)
        return Description(
            x=x,
            y=y,
            color=self.take(0, 1, 1, 1, 2),
            facet=facet,
            relative_to={} if has_theory else self.control(0.3),
            log=self.log(y, ("y", "y", "x", "both") if is_numeric else ("y",)),
        )


def _line(choices):
    x = choices.take_axis()
    if choices.chance(0.3):
        y = tuple(choices.rng.sample(["cost", "gain", "delay", "cost / size"], 2))
    else:
        y = (choices.number(),)
    has_theory = y[0] in ("cost", "gain", "delay")
    return x and choices.curves(x, y, THEORIES if has_theory else ())


def _course(choices):
    shape = choices.study.shape
    names = SERIES[shape] * 2 + FORMULAS_OF_SERIES[shape]
    y = tuple(dict.fromkeys(choices.rng.sample(names, choices.rng.choice([1, 1, 2]))))
    if shape == "events" and choices.chance(0.85):
        return choices.curves(CLOCK, y, ())
    return choices.curves("step", y, THEORIES_OVER_STEPS)


def _heatmap(choices):
    x = choices.take_axis()
    rows = choices.take_axis()
    y = (choices.number(),)
    return rows and Description(
        x=x,
        y=y,
        color=(rows,),
        facet=choices.take(0, 0, 1, 2),
        relative_to=choices.control(0.2),
        kind="heatmap",
        log=choices.log(y),
    )


def _box(choices):
    x = choices.take_axis()
    y = (choices.number(),)
    return x and Description(
        x=x,
        y=y,
        color=choices.take(0, 1),
        facet=choices.take(0, 0, 1, 2),
        relative_to=choices.control(0.25),
        kind="box",
        log=choices.log(y),
    )


def _ecdf(choices):
    y = (choices.number(),)
    return Description(
        y=y,
        color=choices.take(0, 1, 1, 2),
        facet=choices.take(0, 0, 1, 2),
        relative_to=choices.control(0.25),
        kind="ecdf",
        log=choices.log(y, ("x",)),
    )


def _shares(choices):
    x = choices.take_axis()
    facet = choices.take(0, 0, 1, 2)
    if choices.study.shape == "numbers" and choices.chance(0.8):
        category = choices.rng.choice(["winner", *CATEGORIES])
        results = [run[category] for cell in choices.cells for run in cell.runs if run]
        has_string = any(isinstance(result, str) for result in results)
        return Description(x=x, y=(category,), facet=facet) if x and has_string else None
    return x and Description(x=x, y=("cost", "delay"), facet=facet, kind="shares")


def _shares_over_time(choices):
    shape = choices.study.shape
    if shape == "tables":  # its series have different lengths, and so no common sum
        return None
    x = CLOCK if shape == "events" else "step"
    return Description(x=x, y=SERIES[shape], facet=choices.take(0, 1, 2), kind="shares")


def _scatter(choices):
    x, y = choices.rng.sample(["cost", "gain", "cases", "delay"], 2)
    return Description(
        x=x, y=(y,), color=choices.take(0, 1), facet=choices.take(0, 0, 1), log=choices.log([y])
    )
