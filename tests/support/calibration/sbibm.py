"""Four tasks of Lueckmann et al. 2021, and their score."""

import numpy as np
import pandas as pd

from tests.support.calibration.fitting import fitted, ill_by_day, normal

PUBLISHED = {
    "two_moons": (0.707, 0.554),
    "gaussian_mixture": (0.746, 0.583),
    "sir": (0.626, 0.561),
    "gaussian_linear": (0.829, 0.544),
}
"""The scores of SMC-ABC and of the sequential neural posterior at 10,000 runs."""


def two_moons(values, rng):
    angle, radius = (
        rng.uniform(-np.pi / 2, np.pi / 2, len(values)),
        rng.normal(0.1, 0.01, len(values)),
    )
    a, b = values.T
    across = radius * np.cos(angle) + 0.25 - abs(a + b) / np.sqrt(2)
    return np.column_stack([across, radius * np.sin(angle) + (b - a) / np.sqrt(2)])


def gaussian_mixture(values, rng):
    return values + rng.normal(size=values.shape) * rng.choice([1, 0.1], (len(values), 1))


def gaussian_linear(values, rng):
    return values + rng.normal(0, np.sqrt(0.1), values.shape)


def sir(values, rng):
    return rng.binomial(1000, np.clip(ill_by_day(values, 1e6, 153)[:, ::17] / 1e6, 0, 1))


def _lognormal(median, sdlog):
    return {"distribution": "lognormal", "meanlog": np.log(median), "sdlog": sdlog}


TASKS = {
    "two_moons": (two_moons, [{"low": -1, "high": 1}] * 2),
    "gaussian_mixture": (gaussian_mixture, [{"low": -10, "high": 10}] * 2),
    "sir": (sir, [_lognormal(0.4, 0.5), _lognormal(0.125, 0.2)]),
    "gaussian_linear": (gaussian_linear, [normal(0, np.sqrt(0.1))] * 10),
}


def observation(folder, task, number):
    """Return the data, and draws from the true posterior."""
    place = folder / "sbibm" / task / str(number)
    reference = pd.read_csv(place / "reference_posterior_samples.csv.bz2").to_numpy()
    return pd.read_csv(place / "observation.csv").to_numpy()[0], reference


def posterior(task, observed, seed):
    """Return 10,000 draws from 10,000 runs, with all other settings at their defaults."""
    simulate, priors = TASKS[task]
    factors = {f"p{k}": prior for k, prior in enumerate(priors)}
    found = fitted(simulate, observed, factors, seed=seed, runs=10_000, draws=10_000)
    return pd.DataFrame(found.posterior).to_numpy()


def score(draws, reference):
    """Return the accuracy of a classifier at telling draws from the reference. 0.5 is perfect."""
    from sklearn.model_selection import KFold, cross_val_score
    from sklearn.neural_network import MLPClassifier
    from threadpoolctl import threadpool_limits

    values = (np.vstack([reference, draws]) - reference.mean(axis=0)) / reference.std(axis=0)
    labels = np.arange(len(values)) >= len(reference)
    classifier = MLPClassifier((10 * values.shape[1],) * 2, max_iter=10_000, random_state=1)
    folds = KFold(5, shuffle=True, random_state=1)
    with threadpool_limits(1):  # on a busy machine, threads mostly wait for each other
        return cross_val_score(classifier, values, labels, cv=folds).mean()
