"""Ten curves, and their posteriors by a Metropolis sampler that starts at the truth."""

import numpy as np
from scipy.optimize import least_squares

from tests.support.calibration.fitting import fitted

T = np.arange(20.0)
CURVES = {  # the curve, and for each parameter its true value and the ends of its prior
    "line": (lambda a, b: a + b * T, [(3, -50, 50), (2, -10, 10)]),
    "decay": (lambda a, k: a * np.exp(-k * T), [(60, 1, 300), (0.2, 0.01, 2)]),
    "saturation": (lambda v, k: v * T / (k + T), [(80, 1, 500), (4, 0.1, 50)]),
    "logistic": (
        lambda top, rate, middle: top / (1 + np.exp(rate * (middle - T))),
        [(100, 10, 500), (0.6, 0.05, 3), (9, 0, 20)],
    ),
    "Gompertz": (
        lambda top, lag, rate: top * np.exp(-lag * np.exp(-rate * T)),
        [(70, 10, 300), (5, 0.5, 20), (0.3, 0.02, 2)],
    ),
    "power": (lambda a, b, c: a * (T + 1) ** b + c, [(8, 0.5, 40), (0.7, 0.1, 2), (5, -50, 50)]),
    "peak": (
        lambda h, at, w, base: h * np.exp(-(((T - at) / w) ** 2) / 2) + base,
        [(40, 1, 200), (8, 0, 20), (2.5, 0.5, 10), (5, -20, 50)],
    ),
    "Hill": (
        lambda low, high, half, n: low + (high - low) * T**n / (half**n + T**n),
        [(10, -20, 40), (90, 40, 200), (7, 1, 20), (3, 0.5, 8)],
    ),
    "two decays": (
        lambda a, fast, b, slow, c: a * np.exp(-fast * T) + b * np.exp(-slow * T) + c,
        [(100, 10, 300), (1.0, 0.5, 3), (80, 10, 300), (0.15, 0.02, 0.4), (5, -20, 30)],
    ),
    "damped wave": (
        lambda a, k, w, phase, c: a * np.exp(-k * T) * np.cos(w * T + phase) + c,
        [(40, 5, 100), (0.1, 0.01, 0.5), (0.7, 0.3, 1.2), (0.4, -1.5, 1.5), (10, -30, 50)],
    ),
}


def reference(curve, parameters, observed, rng, n_chains=200, n_steps=600):
    """Return draws under flat priors, and an exponential prior on the sd with the data's sd as its mean."""
    truth, low, high = np.array(parameters, dtype=float).T

    def log_density(x):
        values, sd = np.clip(x[:, :-1], low, high), np.exp(x[:, -1])
        squares = ((curve(*values.T[:, :, None]) - observed) ** 2).sum(axis=1)
        logs = -(len(observed) - 1) * x[:, -1] - squares / (2 * sd**2) - sd / observed.std()
        return np.where((values == x[:, :-1]).all(axis=1), logs, -np.inf)

    best = least_squares(lambda x: curve(*x) - observed, truth, bounds=(low, high))
    start = np.append(best.x, np.log(best.fun.std()))
    chains, kept = start + 1e-6 * rng.standard_normal((n_chains, len(start))), []
    chains[:, :-1] = np.clip(chains[:, :-1], low, high)
    logs = log_density(chains)
    for step in range(n_steps):  # differential evolution (ter Braak 2006)
        jumps = chains[rng.permutation(n_chains)] - chains[rng.permutation(n_chains)]
        tried = chains + rng.uniform(0.2, 1, (n_chains, 1)) * jumps
        new = log_density(tried)
        moves = np.log(rng.random(n_chains)) < new - logs
        chains, logs = np.where(moves[:, None], tried, chains), np.where(moves, new, logs)
        kept += [chains[:, :-1]] * (step >= n_steps / 2)
    return np.concatenate(kept)


def widths(name, sd, seed=0, curves=CURVES, **settings):
    """Return a fit with a fitted sd, and the width of each 95 % interval over that of the reference."""
    (curve, parameters), rng = curves[name], np.random.default_rng([seed, 5])
    observed = curve(*(truth for truth, _, _ in parameters)) + rng.normal(0, sd, len(T))
    priors = {f"p{k}": {"low": low, "high": high} for k, (_, low, high) in enumerate(parameters)}
    settings = {"noise": "normal", "runs": 2000, "seed": seed} | settings
    found = fitted(lambda values, _: curve(*values.T[:, :, None]), observed, priors, **settings)
    low, high = np.quantile(reference(curve, parameters, observed, rng), [0.025, 0.975], axis=0)
    return found, np.array([each.high - each.low for each in found.estimates[: len(low)]]) / (
        high - low
    )


def coverage(n_trials, runs):
    """Return how often the 95 % intervals of a decay with a fitted sd cover a truth from the prior."""
    (curve, parameters), hits = CURVES["decay"], []
    priors = {f"p{k}": {"low": low, "high": high} for k, (_, low, high) in enumerate(parameters)}
    for seed in range(n_trials):
        rng = np.random.default_rng([seed, 6])
        truth = [rng.uniform(low, high) for _, low, high in parameters]
        observed = curve(*truth) + rng.normal(0, 0.2, len(T))
        settings = {"noise": "normal", "runs": runs, "seed": seed, "draws": 1000}
        found = fitted(lambda values, _: curve(*values.T[:, :, None]), observed, priors, **settings)
        hits.append([e.low <= t <= e.high for e, t in zip(found.estimates, truth, strict=False)])
    return np.mean(hits, axis=0)
