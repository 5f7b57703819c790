"""Draw a study: its parts, its seeds, the shape of its model, and what goes wrong in its runs."""

import itertools
import random
from dataclasses import dataclass

from tests.support.figure_oracle.titles import draw_titles, keys_of_values

LEVELS = {
    "dose": (0, 1, 2, 3, 4, 6),
    "size": (10, 20, 40, 100),
    "rule": ("fifo", "lifo", "fair"),
    "arrival_rate": (0.25, 0.5, 2.5),
    "layout": ("ring", "star", "tree", "mesh", "chain", "torus", "wheel", "ladder", "cube"),
}
"""No string occurs twice, nor names a part, so a string alone says which factor it belongs to."""
SIZE_FORMULA = "dose * 10"
"""The value of `size` in a part that derives it."""
SHAPES = ("numbers", "numbers", "stepper", "tables", "events")
MAX_POINTS = 18
RESULTS_WITH_TITLES = ("cost", "gain", "cases", "total")


@dataclass(frozen=True)
class Study:
    seed: int
    shape: str
    """What the model is and returns; see `models`."""
    parts: dict
    """For each part, the values of the parameters that it sets."""
    defaults: dict
    seeds: tuple
    failing: tuple
    """Pairs of a point's settings and the seeds with which it raises an error."""
    missing: tuple
    """Likewise, for the runs without the result `delay`, and without `well` at one step."""
    length: int
    """The steps of the longest series, or the events of a log."""
    n_winners: int
    has_bands: bool
    has_samples: bool
    """Whether a log has samples at equal intervals, and not events."""
    outcomes: dict
    titles: dict

    @property
    def within(self):
        """The factors whose values one run tries in turn, and returns as the rows of a table."""
        grid, *others = self.parts.values()
        if self.shape != "numbers" or self.failing or others or len(grid) < 2:
            return {}
        rng = random.Random(f"within {self.seed}")
        names = rng.sample(list(grid), rng.randrange(len(grid)))
        return {name: grid[name] for name in names}

    @property
    def lacking(self):
        """Pairs of a point's settings and the seed whose run returns no row for it."""
        rng = random.Random(f"lacking {self.seed}")
        if not self.within or len(self.seeds) == 1 or rng.random() < 0.3:
            return ()
        points = _distinct_points(self.parts, self.defaults)
        return tuple((point, rng.choice(self.seeds)) for point in rng.sample(points[1:], 2))

    @property
    def after_end(self):
        """What the series are after the end of a run."""
        return random.Random(f"after_end {self.seed}").choice(["last", "last", "zero", "unknown"])

    def overrides(self):
        """Return the parts as `quorumlab.run` takes them."""
        return {
            part: [
                f"parameters.{name}={_written(values)}"
                for name, values in grid.items()
                if name not in self.within
            ]
            for part, grid in self.parts.items()
        }

    def __str__(self):
        return (
            f"{self.shape} of length {self.length}, parts {self.parts}, defaults {self.defaults}, "
            f"seeds {self.seeds}, failing {self.failing}, missing {self.missing}, "
            f"bands {self.has_bands}, samples {self.has_samples}, "
            f"outcomes {self.outcomes}, titles {self.titles}, within {list(self.within)}, "
            f"lacking {self.lacking}, after_end {self.after_end}"
        )


def _written(values):
    if values == [SIZE_FORMULA]:
        return "${calc:${parameters.dose} * 10}"
    return ",".join(map(str, values))


def points_of(grid, defaults):
    """Return all parameters of each point of a part. A derived value is still its formula."""
    combinations = itertools.product(*grid.values())
    return [defaults | dict(zip(grid, values, strict=True)) for values in combinations]


def resolved(point):
    """Return a point's parameters as the model gets them."""
    return point | {"size": point["dose"] * 10} if point["size"] == SIZE_FORMULA else point


def draw_study(seed):
    rng = random.Random(f"study {seed}")
    shape = rng.choice(SHAPES)
    design = rng.choice(DESIGNS)
    if seed % 8 == 5:
        design = _scenarios
    while True:
        defaults = {name: rng.choice(levels[:3]) for name, levels in LEVELS.items()}
        parts = design(rng, defaults)
        points = _distinct_points(parts, defaults)
        if 3 <= len(points) <= MAX_POINTS and _each_part_adds_a_point(parts, defaults):
            break
    n_seeds = rng.choice([1, 3, 3, 4, 5] if len(points) > 8 else [1, 2, 4, 6, 9])
    seeds = tuple(rng.sample(range(100), n_seeds))
    lengths = {"stepper": [6, 12, 12, 25], "tables": [9, 30, 700, 1500], "events": [5, 9, 120]}
    outcomes = {"total": "cost + 1", "worst": "2 * cases"}
    return Study(
        seed=seed,
        shape=shape,
        parts=parts,
        defaults=defaults,
        seeds=seeds,
        failing=_draw_troubles(rng, points, seeds) if rng.random() < 0.35 else (),
        missing=_draw_troubles(rng, points, seeds),
        length=rng.choice(lengths.get(shape, [1])),
        n_winners=rng.choice([2, 3, 9, 11]),
        has_bands=shape != "numbers" and rng.random() < 0.3,
        has_samples=shape == "events" and random.Random(f"samples {seed}").random() < 0.35,
        outcomes=dict(list(outcomes.items())[: rng.choice([1, 1, 2])]),
        titles=_draw_titles(random.Random(f"titles {seed}"), parts, points),
    )


def _draw_titles(rng, parts, points):
    if rng.random() < 0.6:
        return {}
    levels = {name: list(dict.fromkeys(point[name] for point in points)) for name in LEVELS}
    if any([SIZE_FORMULA] in grid.values() for grid in parts.values()):
        del levels["size"]
    keys = list(RESULTS_WITH_TITLES)
    for name, own in (levels | {"part": list(parts)}).items():
        if len(own) > 1:
            keys += [name, *keys_of_values(rng, name, own)]
    titles = draw_titles(rng, keys)
    # The title of a value needs an override with a mapping, in which `${...}` is an interpolation.
    return {key: title for key, title in titles.items() if not ("=" in key and "${" in title)}


def _distinct_points(parts, defaults):
    points = [resolved(point) for grid in parts.values() for point in points_of(grid, defaults)]
    return list({tuple(point.values()): point for point in points}.values())


def _each_part_adds_a_point(parts, defaults):
    grids = list(parts.items())
    counts = [len(_distinct_points(dict(grids[: n + 1]), defaults)) for n in range(len(grids))]
    return len(set(counts)) == len(counts)


def _draw_troubles(rng, points, seeds):
    """Spare the first point, on which quorumlab tries the model before the runs."""
    return tuple(
        (point, seeds if rng.random() < 0.4 else tuple(rng.sample(seeds, 1)))
        for point in rng.sample(points[1:], rng.choice([1, 2]))
    )


def _some(rng, name, count):
    levels = LEVELS[name]
    return sorted(rng.sample(levels, min(count, len(levels))), key=levels.index)


def _others(rng, count):
    return rng.sample(["size", "rule", "arrival_rate", "layout"], count)


def _grid(rng, defaults):
    others = _others(rng, rng.choice([0, 1, 1, 2, 2, 3]))
    grid = {"dose": _some(rng, "dose", rng.randint(2, 5))}
    return {"grid": grid | {name: _some(rng, name, rng.choice([2, 2, 3])) for name in others}}


def _one_factor(rng, defaults):
    name = rng.choice(["dose", "dose", "size", "rule"])
    return {"grid": {name: _some(rng, name, rng.randint(3, 5))}}


def _many_values(rng, defaults):
    layouts = _some(rng, "layout", rng.choice([8, 9]))
    return {"grid": {"dose": _some(rng, "dose", 2), "layout": layouts}}


def _grid_and_control(rng, defaults):
    """The control has the defaults, which the grid may or may not include."""
    grid = _grid(rng, defaults)["grid"]
    grid["dose"] = sorted(rng.sample(LEVELS["dose"][1:], rng.choice([2, 3])))
    control = {"dose": [0]}
    if len(grid) > 1 and rng.random() < 0.3:
        name = rng.choice(list(grid)[1:])
        control[name] = grid[name]
    return {"grid": grid, "control": control}


def _grid_with_a_gap(rng, defaults):
    """Two factors lack a combination, as in two facets with an empty panel."""
    first, second, *third = _others(rng, rng.choice([2, 2, 3]))
    common = {"dose": _some(rng, "dose", rng.choice([2, 3]))}
    common |= {name: _some(rng, name, 2) for name in third}
    rows = rng.sample(LEVELS[first], 2)
    columns = _some(rng, second, rng.choice([2, 3]))
    fewer = rng.sample(columns, len(columns) - 1)
    return {
        "wide": common | {first: rows[:1], second: columns},
        "narrow": common | {first: rows[1:], second: fewer},
    }


def _overlapping_grids(rng, defaults):
    names = ["dose", *_others(rng, rng.choice([1, 1, 2]))]
    return {
        part: {name: _some(rng, name, rng.randint(1 + (name == "dose"), 3)) for name in names}
        for part in ["early", "late", "spare"][: rng.choice([2, 2, 3])]
    }


def _sweeps_around_a_base(rng, defaults):
    names = ["dose", *_others(rng, rng.choice([1, 2]))]
    return {
        part: {name: list(dict.fromkeys([defaults[name], *_some(rng, name, 3)]))}
        for part, name in zip(["first", "second", "third"], names, strict=False)
    }


def _grid_and_formula(rng, defaults):
    """The derived size meets the grid's sizes at the doses 1, 2 and 4."""
    doses = sorted(rng.sample([1, 2, 3, 4], rng.choice([2, 3])))
    sizes = sorted(rng.sample([10, 20, 40], 2))
    scaled = rng.choice([doses, [*doses, 6]])
    if all(dose * 10 in sizes for dose in scaled):  # numbers would then describe every point
        scaled = [*doses, 6]
    parts = [
        ("fixed", {"dose": doses, "size": sizes}),
        ("scaled", {"dose": scaled, "size": [SIZE_FORMULA]}),
    ]
    return dict(rng.sample(parts, 2))


def _scenarios(rng, defaults):
    """All parts cover one grid, and differ in one or two settings."""
    swept, *settings = _others(rng, rng.choice([2, 3]))
    grid = {"dose": _some(rng, "dose", rng.choice([2, 3]))}
    if rng.random() < 0.5:
        grid[swept] = _some(rng, swept, 2)
    return {
        part: grid | {name: [rng.choice(LEVELS[name][:3])] for name in settings}
        for part in ["usual", "steady", "rushed", "calm"][: rng.choice([2, 3, 3, 4])]
    }


DESIGNS = (
    _grid,
    _grid,
    _one_factor,
    _many_values,
    _grid_and_control,
    _grid_and_control,
    _grid_with_a_gap,
    _grid_with_a_gap,
    _overlapping_grids,
    _sweeps_around_a_base,
    _grid_and_formula,
)
