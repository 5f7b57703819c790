import numpy as np
from numba import njit


@njit
def escapes(n_walks, seed):
    np.random.seed(seed)  # noqa: NPY002, TID251 - of Numba
    count = 0
    for _ in range(n_walks):
        place = 0.0
        for _ in range(100):
            place += np.random.normal()  # noqa: NPY002
        count += abs(place) > 10
    return count


def run(work=10, seed=0):
    return {"share": escapes(400 * work, seed) / (400 * work)}
