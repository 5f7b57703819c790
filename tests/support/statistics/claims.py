"""An oracle for what a sweep claims. It draws a surface with a known formula, adds noise, and checks
every claim of the answer against the formula. As a program, it prints the share of false answers.

python -m tests.support.statistics.claims 2000 [FIRST_SEED] [--show] [--parts] [--fine]

With `--fine`, two factors have 10 to 30 values each, and three or five replicates. A claim that names a
range of a partner in place of one value is about the mean of its lines.

With `--parts`, only some points of the surface are run: a union of grids, a grid with control points, sweeps
around a base, or a grid with gaps. Only those points count. A claim must hold on each line that has all the
values of its region, and no shorter line may contradict it. An answer has *missed* a factor if it is silent on a line that changes by ten times
the noise.

`within.py` checks studies whose runs return some of the factors as rows.

The checks share no code with the analysis. They look at *lines*: the true values along one factor,
with all others fixed. A claim that does not say "on average" must hold on every line of its region.
A deviation counts from a tenth of the line's change on (`SLACK`), whatever the noise is.
"""

import sys
from collections import Counter
from dataclasses import dataclass, replace
from itertools import compress

import numpy as np

from quorumlab.sim_core.answers.answer import answer_of
from quorumlab.sim_core.inference.sweeps.ranges import Range
from quorumlab.sim_core.inference.sweeps.slices import description_of
from quorumlab.sim_core.results.runs import Runs
from tests.support.statistics.sweeps import grid, report_of, runs_of

SLACK = 0.1
OVERALL = 0.5
"""Even a line that rises "overall" may not fall back by more than this share of its range."""
FLAT_LINE = 0.2
"""A line is flat beside others if it has at most this share of their largest change."""
CURVES = {
    "line": lambda u, _: u,
    "convex": lambda u, _: u**3,
    "saturation": lambda u, c: 1 - np.exp(-u / (0.5 * c)),
    "threshold": lambda u, c: 1 / (1 + np.exp(-(u - c) * 25)),
    "plateau": lambda u, c: np.minimum(u / c, 1),
    "late start": lambda u, c: np.maximum(u - c, 0) / (1 - c),
    "peak": lambda u, c: 1 - ((u - c) / max(c, 1 - c)) ** 2,
    "none": lambda u, _: 0 * u,
}
ONE_FACTOR = ("sum", "powers of ten")
FAMILIES = (*ONE_FACTOR, "product", "switch", "ridge", "moving threshold", "groups", "crossing")


@dataclass
class Surface:
    family: str
    levels: dict
    truth: np.ndarray
    """An axis for each factor, in the order of `levels`."""
    runs: Runs
    is_run: np.ndarray
    noise: np.ndarray
    """The standard deviation of a run at each point."""

    def lines(self, factor, where=(), of=None):
        """Return `[lines, levels]` of the truth. `where` pairs factors with their allowed values."""
        is_run = self._lines(self.is_run, factor, where)
        values = self._lines(self.truth if of is None else of, factor, where)
        return values[is_run.sum(axis=1) > 1]

    def _lines(self, values, factor, where):
        for name, allowed in where:
            places = [self.levels[name].index(level) for level in allowed]
            values = np.take(values, places, axis=[*self.levels].index(name))
        values = np.moveaxis(values, [*self.levels].index(factor), -1)
        return values.reshape(-1, values.shape[-1])

    def along(self, factor, where):
        """Return the surface with only those values of a factor that some of its lines have."""
        places = np.flatnonzero(self.lines(factor, where, of=self.is_run).any(axis=0))
        axis = [*self.levels].index(factor)
        arrays = {n: getattr(self, n).take(places, axis) for n in ("truth", "is_run", "noise")}
        levels = self.levels | {factor: [self.levels[factor][place] for place in places]}
        return replace(self, levels=levels, **arrays)

    def judged(self, values):
        """Values that span powers of ten count by their ratios."""
        run = self.truth[self.is_run]
        is_wide = run.min() > 0 and run.max() > 100 * run.min()
        return np.log(values) if is_wide else values


def draw(seed, *, has_parts=False, is_fine=False):
    rng = np.random.default_rng(seed)
    n_factors = 2 if is_fine else int(rng.integers(2 if has_parts else 1, 4))
    family = str(rng.choice(ONE_FACTOR if n_factors == 1 else FAMILIES))
    sizes = [rng.integers(4, 10), rng.integers(2, 7), rng.integers(2, 4)][:n_factors]
    if family == "ridge":
        sizes[1] = max(sizes[1], 4)
    if is_fine:
        sizes = rng.integers(10, 31, size=2).tolist()
    names = rng.permutation(list("abc"))[:n_factors].tolist()
    levels = {
        name: list(range(n)) if is_fine else _levels(rng, int(n), can_be_text=k > 0)
        for k, (name, n) in enumerate(zip(names, sizes, strict=True))
    }
    units = np.meshgrid(*(np.linspace(0, 1, n) for n in sizes), indexing="ij")
    truth, is_relative = _formula(rng, family, units), family == "powers of ten"
    replicates, shares_seeds = int(rng.choice([5, 5, 5, 10])), bool(rng.integers(2))
    if is_fine:
        replicates = 3 if replicates == 5 else 5
    sd = float(np.exp(rng.uniform(np.log(0.01), np.log(0.3))))
    noise = sd * rng.normal(size=(replicates, *truth.shape))
    if shares_seeds:  # common random numbers move all points of a seed together
        noise += sd * rng.normal(size=(replicates, *[1] * n_factors))
    is_run = _some_points(rng, truth.shape) if has_parts else np.ones(truth.shape, dtype=bool)
    unit = truth / 2 if is_relative else np.full(truth.shape, np.ptp(truth[is_run]) or 1.0)
    values = truth + unit * noise

    def model(k, **point):
        return float(values[(k, *(levels[name].index(point[name]) for name in names))])

    points = list(compress(grid(**levels), is_run.ravel()))
    runs = runs_of(model, points, replicates, shares_seeds=shares_seeds)
    return Surface(family, levels, truth, runs, is_run, sd * unit)


def _some_points(rng, shape):
    def some_levels(n):
        size = rng.integers(1, n + 1)
        start = rng.integers(n - size + 1)
        return range(start, start + size) if rng.random() < 0.7 else rng.choice(n, size, False)

    is_run = np.zeros(shape, dtype=bool)
    design = rng.choice(["union", "union", "control", "around a base", "gaps"])
    if design == "union":
        while is_run.sum() < 8:
            for _ in range(rng.integers(2, 4)):
                is_run[np.ix_(*map(some_levels, shape))] = True
    elif design == "control":
        is_run[tuple(slice(n - 1) for n in shape)] = True
        is_run[tuple(n - 1 for n in shape)] = True
    elif design == "around a base":
        base = [rng.integers(n) for n in shape]
        for axis in range(len(shape)):
            is_run[(*base[:axis], slice(None), *base[axis + 1 :])] = True
    else:
        is_run = rng.random(shape) < 0.85
    return is_run


def _levels(rng, n, *, can_be_text):
    kind = rng.choice(["even", "even", "logarithmic", "text" if can_be_text else "unlimited"])
    if kind == "text":
        return [f"t{k}" for k in range(n)]
    if kind == "logarithmic":
        return [10.0 ** (k - 2) for k in range(n)]
    return [*range(1, n), float("inf") if kind == "unlimited" else n]


def _formula(rng, family, units):
    def curve(u, among=tuple(CURVES)):
        return CURVES[rng.choice(among)](u, rng.uniform(0.25, 0.75))

    def signed(u, among=tuple(CURVES)):
        return rng.choice([-1, 1]) * rng.uniform(0.3, 1) * curve(u, among)

    (u, *rest), some = units, tuple(CURVES)[:-1]
    if family == "sum":
        return 10 * (5 + sum(map(signed, units)))
    if family == "powers of ten":
        return 10 ** (
            rng.uniform(3, 6) * rng.choice([-1, 1]) * curve(u, some) + sum(map(signed, rest))
        )
    v, *third = rest
    if family == "product":
        pair = signed(u, some) * (rng.uniform(0.1, 1) + curve(v, some))
    elif family == "switch":
        pair = signed(u, some) * (v > rng.uniform(0.1, 0.9))
    elif family == "ridge":
        pair = rng.choice([-1, 1]) * (rng.uniform(0, 0.5) * (u + v) - 2 * (u - v) ** 2)
    elif family == "moving threshold":
        pair = rng.choice([-1, 1]) / (1 + np.exp(-(u - 0.2 - 0.6 * v) * 20))
    elif family == "groups":
        pair = np.where(v > rng.uniform(0.1, 0.9), signed(u, some), signed(u, some))
    else:
        pair = signed(u, some) * (2 * v - 1)
    for w in third:
        how = rng.choice(["adds", "scales", "switches"])
        pair = {"adds": pair + signed(w), "scales": pair * (0.4 + w), "switches": pair * (w > 0)}[
            how
        ]
    return 10 * (5 + pair)


def faults(surface):
    """Return the kinds of false claim in the answer, the number of its claims, and its text."""
    return faults_of_report(surface, report_of(surface.runs))


def faults_of_report(surface, report, metric="y"):
    if report.sweep is None:
        return ["missed"] if _strong_factors(surface) else [], [], "no layout"
    (response,) = (each for each in report.sweep.responses if each.metric == metric)
    found = description_of(report.sweep, response)
    claims = [claim for own in found.claims.values() for claim in own]
    false = [fault for claim in claims for fault in _faults_of(surface, claim)]
    if found.extreme is not None:
        sign = 1 if found.extreme.shape == "peaks" else -1
        point = surface.runs.point[0].config["parameters"] | found.extreme.settings
        scores = sign * surface.judged(surface.truth)
        place = tuple(own.index(point[name]) for name, own in surface.levels.items())
        if scores[surface.is_run].max() - scores[place] > SLACK * np.ptp(scores[surface.is_run]):
            false.append("best point")
    for effect in response.effects:
        if (
            len(effect.factors) == 1
            and effect.is_zero
            and np.ptp(surface.along(*effect.factors, ()).lines(*effect.factors), axis=1).any()
        ):
            false.append("no effect")
        is_told = effect.is_shown and len(effect.factors) == 2 and not found.explains(effect)
        if is_told and not _interact(surface, *effect.factors):
            false.append("interaction")
    text = " ".join(answer_of(report).texts)
    told = {name for effect in (*response.shown, *response.unconfirmed) for name in effect.factors}
    if _strong_factors(surface) - told:
        false.append("missed")
    return false, claims, text


def _strong_factors(surface):
    """Return the factors with a line on which the points that were run differ by ten times the noise."""
    found = set()
    for name in surface.levels:
        arrays = (
            surface.lines(name, of=own) for own in (surface.truth, surface.noise, surface.is_run)
        )
        for line, noise, is_run in zip(*arrays, strict=True):
            if np.ptp(line[is_run]) >= 10 * noise[is_run].max():
                found.add(name)
    return found


def _interact(surface, first, second):
    """Return whether two factors fail to add up, in their values or in their ratios."""
    down, across = ([*surface.levels].index(name) for name in (first, second))
    scales = surface.truth, surface.judged(surface.truth)
    return any(abs(np.diff(np.diff(own, axis=down), axis=across)).max() > 1e-9 for own in scales)


def _faults_of(surface, claim):
    everywhere, surface = surface, surface.along(claim.factor, claim.where)
    levels = surface.levels[claim.factor]
    lines = _whole_lines(surface, claim.factor, claim.where)
    if claim.is_average:  # every line counts in a mean, and not only those that happen to be whole
        lines = surface.lines(claim.factor, claim.where)
    judged = surface.judged(lines)
    if claim.is_average:
        judged = judged.mean(axis=0, keepdims=True)
    is_shaped = all(_has_shape(line, claim, levels) for line in judged)
    if not is_shaped or (not claim.is_average and _is_contradicted(surface, claim, levels)):
        yield "shape"
    if claim.is_only_there:
        every, own = (_changes(everywhere, claim.factor, where) for where in ((), claim.where))
        if (every > FLAT_LINE * every.max()).sum() > (own > FLAT_LINE * every.max()).sum():
            yield "only"
    if (most := claim.strongest) is not None:
        allowed = dict(claim.where).get(most.factor, surface.levels[most.factor])
        slices = {x: _at(surface, claim, most.factor, x) for x in (*allowed, most.level)}
        sizes = {x: np.ptp(own.mean(axis=0)) for x, own in slices.items() if len(own)}
        if isinstance(most.level, Range):  # the largest change must lie within it
            inner = [x for x in allowed if most.level.low <= x <= most.level.high and x in sizes]
            sizes[most.level] = max(map(sizes.get, inner), default=0.0)
        if (
            sizes[most.level] < (1 - 2 * SLACK) * max(sizes.values())
            or np.ptp([*sizes.values()]) < 1e-9
        ):
            yield "strongest"


def _at(surface, claim, factor, level):
    levels = [level]
    if isinstance(level, Range):
        levels = [each for each in surface.levels[factor] if level.low <= each <= level.high]
    return _whole_lines(surface, claim.factor, (dict(claim.where) | {factor: levels}).items())


def _whole_lines(surface, factor, where):
    """Return the lines that were run at all values. Without any, a claim must hold where nothing was run."""
    lines = surface.lines(factor, where)
    is_whole = surface.lines(factor, where, of=surface.is_run).all(axis=1)
    return lines[is_whole] if is_whole.any() else lines


def _as_run(surface, factor, where):
    """Return the lines with NaN at the points that were not run."""
    is_run = surface.lines(factor, where, of=surface.is_run)
    return np.where(is_run, surface.judged(surface.lines(factor, where)), np.nan)


def _changes(surface, factor, where):
    lines = _as_run(surface, factor, where)
    return np.nanmax(lines, axis=1) - np.nanmin(lines, axis=1)


def _is_contradicted(surface, claim, levels):
    """Return whether a line with only some of the values goes the other way, or is best elsewhere."""
    lines = _as_run(surface, claim.factor, claim.where)
    lines = lines[np.isnan(lines).any(axis=1)] * (-1 if claim.shape in ("falls", "dips") else 1)
    change = _changes(surface, claim.factor, claim.where).max()
    if claim.shape in ("rises", "falls"):
        setbacks = np.fmax.accumulate(lines, axis=1) - lines
        return bool((setbacks > (OVERALL if claim.is_overall else SLACK) * change).any())
    if claim.turn is None:
        return False
    return bool((lines - lines[:, [levels.index(claim.turn)]] > SLACK * change).any())


def _is_best(line, place):
    return line.max() - line[place] <= SLACK * np.ptp(line)


def _has_shape(line, claim, levels):
    if np.ptp(line) < 1e-9:
        return False
    line = -line if claim.shape in ("falls", "dips") else line
    if claim.shape in ("rises", "falls"):
        setback = (np.maximum.accumulate(line) - line).max() / np.ptp(line)
        return line[-1] > line[0] and setback <= (OVERALL if claim.is_overall else SLACK)
    if claim.shape in ("peaks", "dips") and line.max() <= max(line[0], line[-1]):
        return False
    return claim.turn is None or _is_best(line, levels.index(claim.turn))


def rates(n_surfaces, first_seed=0, *, show=False, has_parts=False, is_fine=False):
    """Return how many answers have a false claim, and counts of what was claimed."""
    counts = Counter()
    for seed in range(first_seed, first_seed + n_surfaces):
        surface = draw(seed, has_parts=has_parts, is_fine=is_fine)
        false, claims, text = faults(surface)
        counts["false answers"] += bool(set(false) - {"missed"})
        counts.update(f"false: {kind}" for kind in set(false))
        counts["with an effect"] += bool(np.ptp(surface.truth))
        counts["with a claim"] += bool(claims) or "together" in text
        for claim in claims:
            fields = "where", "is_only_there", "is_average", "is_overall", "strongest"
            counts.update(
                ["claims", *(f"claims: {name}" for name in fields if getattr(claim, name))]
            )
        if false and show:
            print(seed, surface.family, surface.truth.shape, set(false), text)
    return counts


if __name__ == "__main__":
    n, *first = (int(word) for word in sys.argv[1:] if word.isdigit())
    kind = {"has_parts": "--parts" in sys.argv, "is_fine": "--fine" in sys.argv}
    found = rates(n, *first, show="--show" in sys.argv, **kind)
    print(*(f"{name}: {count}" for name, count in sorted(found.items())), sep="\n")
    print(f"{found['false answers'] / n:.1%} of {n} answers have a false claim")
