"""Site percolation on a square lattice: does a path of open sites lead from the top to the bottom?"""

import numpy as np
from scipy import ndimage


def percolate(density=0.5, size=64, seed=0):
    """Open each site with the chance `density`, and look for a cluster that touches both edges."""
    is_open = np.random.default_rng(seed).random((size, size)) < density
    clusters, _ = ndimage.label(is_open)
    spanning = np.intersect1d(clusters[0], clusters[-1])
    return {"crossed": bool(spanning.any())}
