"""The oracle of `claims.py` for studies whose runs return a row for each value of some factors.

python -m tests.support.statistics.within 40 [FIRST_SEED]

A model returns the values of a drawn surface, and quorumlab runs it with `within`. In two studies of
three, runs lack rows: at random, or on the seeds with the highest values. The claims are checked against
the formula. Means must equal those of pandas, and paired tests those of SciPy, on the same rows.
"""

import math
import sys
import tempfile
from collections import Counter
from contextlib import chdir
from pathlib import Path

import numpy as np
import pandas as pd

import quorumlab
from tests.support.commands.inline import own_environment
from tests.support.figure_oracle.through_quorumlab import QUICK
from tests.support.statistics.claims import draw, faults_of_report
from tests.support.statistics.hall import both_tests

GAPS = ("none", "at random", "on the highest seeds")
OUTCOME = "seen"
"""The mean of the rows that exist. `y` itself has no mean at a point that lacks one."""
MODEL = """\
inf = float("inf")
ROWS = {rows!r}

def model({parameters}seed=0):
    given = dict(locals())
    rows = [row for row in ROWS if all(row[name] == value for name, value in given.items())]
    return [{{name: row[name] for name in row if name not in given}} for row in rows]
"""


def rows_of(surface, gaps, rng):
    """Return the rows that the runs return. Each point keeps at least three seeds."""
    runs = surface.runs
    rows = pd.DataFrame(point.config["parameters"] for point in runs.point)
    rows = rows.assign(seed=runs.replicate, y=runs.values("y"))
    n_seeds = rows["seed"].nunique()
    points = rows.groupby(list(surface.levels), sort=False).ngroup()
    if gaps == "at random":
        ranks = pd.Series(rng.random(len(rows))).groupby(points).rank()
        return rows[(ranks <= 3) | (rng.random(len(rows)) > 0.3)]
    if gaps == "on the highest seeds":
        highest = rows.groupby("seed")["y"].mean().nlargest(min(n_seeds - 3, 3)).index
        name = rng.choice(list(surface.levels))
        return rows[~(rows["seed"].isin(highest) & (rows[name] == surface.levels[name][-1]))]
    return rows


def run_study(surface, rows, within, folder):
    swept = {name: own for name, own in surface.levels.items() if name not in within}
    parameters = "".join(f"{name}={own[0]!r}, " for name, own in swept.items())
    source = MODEL.format(rows=rows.to_dict("records"), parameters=parameters)
    (folder / "model.py").write_text(source)
    grid = [f"parameters.{name}={','.join(map(str, own))}" for name, own in swept.items()]
    return quorumlab.run(
        *QUICK,
        "output.tables=true",
        "check_seed=false",
        f"experiment.seeds={sorted(set(rows['seed'].tolist()))}",
        model="model.py:model",
        within=within,
        outcomes={OUTCOME: "observed(y)"},
        points={"grid": grid} if grid else None,
        name="study",
        workspace=folder / "workspace",
        quiet=True,
    )


def wrong_numbers(results, rows, factors):
    """Yield each mean that differs from pandas', and each paired test that differs from SciPy's."""
    wide = rows.pivot_table(index="seed", columns=factors, values="y")
    wide.columns = pd.MultiIndex.from_frame(wide.columns.to_frame())
    keys = {label: tuple(row) for label, *row in results.means[factors].itertuples()}
    if {*keys.values()} != {*wide.columns}:
        yield "the points differ"
        return
    for label, key in keys.items():
        if not math.isclose(results.means.loc[label, OUTCOME], wide[key].mean()):
            yield f"mean of {label}"
        if not np.isclose(
            results.means.loc[label, "y"], wide[key].mean(skipna=False), equal_nan=True
        ):
            yield f"plain mean of {label}"
    baseline = next(iter(keys))
    tests = results.compare(baseline, metrics=[OUTCOME])
    if {*tests["point"]} != keys.keys() - {baseline}:
        yield "the compared points differ"
    for test in tests.itertuples():
        point, other = wide[[keys[test.point], keys[baseline]]].dropna().to_numpy().T
        if len(point) < 2:
            continue
        expected = (point - other).mean(), both_tests(point, other, is_paired=True)
        if not np.allclose([test.difference, test.p], expected, rtol=1e-6, atol=1e-12):
            yield f"test of {test.point}: {test.difference, test.p}, not {expected}"


def try_study(seed, folder):
    """Return the wrong numbers, the kinds of false claim, and the answer. `folder` must be empty."""
    surface = draw(seed)
    rng = np.random.default_rng([seed, 1])
    factors = list(surface.levels)
    within = rng.choice(factors, rng.integers(len(factors)) + 1, replace=False).tolist()
    rows = rows_of(surface, GAPS[seed % len(GAPS)], rng)
    with chdir(folder):
        results = run_study(surface, rows, within, folder)
        points = results.means[factors].iterrows()
        truths = {label: surface.true_mean(settings) for label, settings in points}
        report = results._conclude().comparison
        false, _, text = faults_of_report(surface, report, truths, OUTCOME)
        return list(wrong_numbers(results, rows, factors)), false, text


def main(n_studies, first_seed=0):
    counts = Counter()
    for seed in range(first_seed, first_seed + n_studies):
        with tempfile.TemporaryDirectory(prefix="oracle-") as folder, own_environment():
            wrong, false, text = try_study(seed, Path(folder).resolve())
        counts.update(wrong=bool(wrong), false=bool(set(false) - {"missed"}))
        if wrong or false:
            print(seed, GAPS[seed % len(GAPS)], wrong[:3], set(false), text, flush=True)
    print(f"of {n_studies} studies, {counts['wrong']} have a wrong number")
    print(f"and {counts['false']} a false claim")
    return int(counts["wrong"] > 0)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
