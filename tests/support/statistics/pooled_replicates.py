"""Measure how many replicates the studies need that pool their runs. It uses no code of quorumlab.

    python -m tests.support.statistics.pooled_replicates

Each line is a mean over `TRIALS` simulated studies. docs/explanation/statistics.md has the figures.
"""

import numpy as np
from scipy import stats

TRIALS = 2_000


def sampled(rng, n, *, shares_seeds):
    """Return the share of 64-point designs whose trend is over 50 % off, with a loss in one run of ten."""
    x = rng.random((TRIALS, 64))
    is_loss = rng.random((TRIALS, 1 if shares_seeds else 64, n)) < 0.1
    means = x * (10 * is_loss).mean(axis=2)  # the true slope is 1
    centred = x - x.mean(axis=1, keepdims=True)
    slopes = (centred * means).sum(axis=1) / (centred**2).sum(axis=1)
    return np.mean(abs(slopes - 1) > 0.5), np.mean(slopes == 0)


def sobol_error(rng, n):
    """Return the root mean square error of a total index of 16/21, with noise as large as the signal."""
    weights = np.array([4.0, 2.0, 1.0])
    a, b = rng.random((2, TRIALS, 64, 3))
    mixed = np.concatenate([b[..., :1], a[..., 1:]], axis=2)
    sd = np.sqrt((weights**2).sum() / 12)
    runs = [(x @ weights)[..., None] + rng.normal(0, sd, (TRIALS, 64, n)) for x in (a, b, mixed)]
    bias = np.mean([each.var(axis=2, ddof=1).mean(axis=1) for each in runs], axis=0) / n
    of_a, of_b, of_mixed = (each.mean(axis=2) for each in runs)
    variance = np.concatenate([of_a, of_b], axis=1).var(axis=1, ddof=1) - bias
    index = (((of_a - of_mixed) ** 2).mean(axis=1) / 2 - bias) / variance
    return np.sqrt(np.mean((index - 16 / 21) ** 2))


def regret(rng, n, n_trials):
    """Return how much worse than the optimum a random search ends, with noise as large as the signal."""
    cost = ((rng.random((TRIALS, n_trials, 3)) - 0.5) ** 2).sum(axis=2)
    seen = cost + rng.normal(0, cost.std() / np.sqrt(n), cost.shape)
    return cost[np.arange(TRIALS), seen.argmin(axis=1)].mean() / cost.std()


def coverage(rng, n):
    """Return the share of all outcomes that the central 95 % of `n` draws contains."""
    low, high = np.quantile(rng.normal(size=(TRIALS, n)), [0.025, 0.975], axis=1)
    return np.mean(stats.norm.cdf(high) - stats.norm.cdf(low))


def main():
    rng = np.random.default_rng(0)
    for n in (5, 30):
        for shares_seeds in (True, False):
            off, missed = sampled(rng, n, shares_seeds=shares_seeds)
            print(f"sampled design, {n}, {shares_seeds=}: {off:.0%} off, {missed:.0%} see no loss")
        print(f"Sobol' index, {n}: error {sobol_error(rng, n):.3f}")
    for n, n_trials in ((1, 250), (5, 50), (30, 8), (30, 50), (5, 300)):
        print(f"search, {n_trials} trials of {n}: regret {regret(rng, n, n_trials):.2f} sd")
    for n in (5, 30, 100, 200):
        print(f"uncertain inputs, {n} draws: the 95 % range covers {coverage(rng, n):.1%}")


if __name__ == "__main__":
    main()
