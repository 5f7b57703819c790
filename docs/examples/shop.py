"""A small model for the examples: customers queue at the tills of a shop for two hours."""

import numpy as np

MINUTES = 120


def shop(tills=2, arrivals=1.8, speed=1.0, seed=0):
    """Return the queue in each minute, the mean wait and the cost. Rates are per minute."""
    rng = np.random.default_rng(seed)
    arriving, served = rng.poisson(arrivals, MINUTES), rng.poisson(tills * speed, MINUTES)
    queue, lengths = 0, []
    for change in arriving - served:
        queue = max(0, queue + int(change))
        lengths.append(queue)
    customers = int(arriving.sum())
    print("closing time")
    return {
        "wait": sum(lengths) / max(1, customers),
        "cost": 40 * tills + 0.3 * sum(lengths),
        "customers": customers,
        "queue": lengths,
        "hours": [
            {"hour": "first", "arrivals": arriving[:60].sum()},
            {"hour": "second", "arrivals": arriving[60:].sum()},
        ],
    }
