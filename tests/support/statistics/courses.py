"""Made-up series with known patterns. As a program, it prints how often the analysis finds and invents trends.

python -m tests.support.statistics.courses 400
"""

import sys

import numpy as np
from scipy import signal

from tests.support.statistics.run_records import with_changes
from tests.support.statistics.sweeps import chosen, grid, report_of, runs_of

STEPS, LEVELS = 200, [1, 2, 3, 4]
T = np.arange(STEPS)


def noise(rng, memory):
    return signal.lfilter([np.sqrt(1 - memory**2)], [1, -memory], rng.normal(size=STEPS))


def outbreak(rng, x):
    well, ill, series = 2000, 10, []
    for _ in range(STEPS):
        new = rng.binomial(well, 1 - np.exp(-(0.3 + 0.03 * x) * ill / 2000))
        well, ill = well - new, ill + new - rng.binomial(ill, 0.15)
        series.append(ill)
    return np.array(series, float)


LATE, PEAK, LAST = ["mean(y[100:])", "std(y[100:])"], ["max(y)", "argmax(y)"], ["y"]
SERIES = {
    "noisy level": (LATE, lambda rng, x: 0.3 * x + noise(rng, 0.7)),
    "growing spread": (LATE, lambda rng, x: (1 + 0.2 * x) * noise(rng, 0.3)),
    "cycle": (LATE, lambda rng, x: 0.2 * x + np.sin(T * 0.2 + rng.uniform(0, 7)) + 0.1 * noise(rng, 0)),
    "outbreak": (PEAK, outbreak),
    "total": (LAST, lambda rng, x: rng.poisson(1 + 0.05 * x, STEPS).cumsum()),
    "saturation": (LAST, lambda rng, x: (9 + x + rng.normal()) * (1 - np.exp(-T / 20))),
    "noisy growth": (LAST, lambda rng, x: np.exp((0.01 + 0.001 * x + 0.01 * rng.normal(size=STEPS)).cumsum())),
}  # fmt: skip
"""The right outcomes, and a run at the level x."""


def runs_with_series(model, points, *, horizon=STEPS, **options):
    """Return runs with their outcomes. `model(replicate, **point)` gives an array for each metric."""
    series = []

    def last_values(k, **point):
        series.append({name: np.array(v, float) for name, v in model(k, **point).items()})
        return {name: values[-1] for name, values in series[-1].items()}

    runs = runs_of(last_values, points, **options)
    return chosen(with_changes(runs, horizon=horizon, steps=horizon), series)


def rate(name, n_trials, *, has_effect, shares_seeds=True):
    """Return the share of sweeps in which the factor is reported."""
    rng, run, n_found = np.random.default_rng(1), SERIES[name][1], 0
    for _ in range(n_trials):
        runs = runs_with_series(
            lambda _, x: {"y": run(rng, x if has_effect else 2)},
            grid(x=LEVELS),
            shares_seeds=shares_seeds,
        )
        n_found += any(r.shown or r.unconfirmed for r in report_of(runs).sweep.responses)
    return n_found / n_trials


if __name__ == "__main__":
    for each in SERIES:
        found, invented = (rate(each, int(sys.argv[1]), has_effect=x) for x in (True, False))
        print(f"{each:16} found {found:6.1%}   invented {invented:5.1%}")
