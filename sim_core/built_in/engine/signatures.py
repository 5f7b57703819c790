"""Match signatures against the attacks' reference flows to measure immunity."""

from __future__ import annotations

from typing import Any

import numpy as np
from numba import float32, njit

from quorumlab.sim_core.built_in.engine.arrays import Floats, Ints, Mask, Words
from quorumlab.sim_core.built_in.engine.state import Signatures
from quorumlab.sim_core.built_in.engine.traffic.base import REFERENCE_FLOWS

ENOUGH_REFERENCES = int(np.ceil(0.9 * REFERENCE_FLOWS))
"""Reference flows of a target that a node's blacklist must match for it to be immune."""


def cover_references(references: Floats, centroid: Floats, scale: Floats, radius: float) -> Words:
    """Return which reference flows each signature matches, as bits `[n_signatures, n_targets]`.

    `references` are `[n_targets, 64, n_features]`, or those of each signature `[n_signatures, ...]`; `radius` is
    the largest root mean square distance, in scales, that is a match.

    >>> x = np.zeros((1, 64, 2), dtype=np.float32); x[0, 3:] = 9
    >>> one = np.ones((1, 2), dtype=np.float32)
    >>> cover_references(x, 0 * one, one, 2.0)
    array([[7]], dtype=uint64)
    """
    z = references - centroid[:, None, None]
    z /= scale[:, None, None]
    distance = np.sqrt(np.einsum("...d,...d->...", z, z) / np.float32(z.shape[-1]))
    bits = np.uint64(1) << np.arange(references.shape[-2], dtype=np.uint64)
    covered: Words = np.where(distance <= radius, bits, np.uint64(0)).sum(axis=2, dtype=np.uint64)
    return covered


def immune_nodes(blacklist: Ints, known: Signatures) -> Mask:
    """Return whether each node is immune to each target `[n_nodes, n_targets]`."""
    immune = np.zeros((len(blacklist), known.covers.shape[1]), dtype=np.bool_)
    _immune(blacklist, known.number, known.covers, ENOUGH_REFERENCES, immune)
    return immune


@njit(cache=True, nogil=True)
def _immune(blacklist: Any, number: Any, covers: Any, enough: int, immune: Any) -> None:
    covered = np.empty(covers.shape[1], np.uint64)
    index = 0
    for i in range(blacklist.shape[0]):
        covered[:] = np.uint64(0)
        for slot in range(blacklist.shape[1]):
            if blacklist[i, slot] >= 0:
                index = find_number(number, blacklist[i, slot], index)
                covered |= covers[index]
        for t in range(covers.shape[1]):
            count = 0
            while covered[t]:
                covered[t] &= covered[t] - np.uint64(1)
                count += 1
            immune[i, t] = count >= enough


@njit(cache=True, nogil=True)
def find_number(number: Any, wanted: Any, last: Any) -> Any:
    """Return the index of `wanted` in a sorted array, trying `last` and `last + 1` first."""
    for guess in (last, last + 1):
        if guess < number.shape[0] and number[guess] == wanted:
            return guess
    return np.searchsorted(number, wanted)


@njit(cache=True, nogil=True)
def is_within(point: Any, centroid: Any, scale: Any, limit: Any) -> Any:
    """Return whether the sum of squared distances `[n_features]`, in scales, is at most `limit`."""
    distance = float32(0)
    for d in range(point.shape[0]):
        z = (point[d] - centroid[d]) * (float32(1) / scale[d])
        distance += z * z
        if distance > limit:
            return False
    return True
