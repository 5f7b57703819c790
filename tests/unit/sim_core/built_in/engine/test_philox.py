"""Philox4x32 against its published vectors, normals against the normal distribution."""

from __future__ import annotations

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.built_in.engine.philox import fill_normals, fill_words, philox4x32

KEY = np.uint32(7), np.uint32(9)


# Known answers of Random123 1.09, kat_vectors, philox4x32 with 10 rounds.
@pytest.mark.parametrize(
    ("counter", "key", "expected"),
    [
        ((0,) * 4, (0,) * 2, (0x6627E8D5, 0xE169C58D, 0xBC57AC4C, 0x9B00DBD8)),
        (
            (0xFFFFFFFF,) * 4,
            (0xFFFFFFFF,) * 2,
            (0x408F276D, 0x41C83B0E, 0xA20BC7C6, 0x6D5451FD),
        ),
        (
            (0x243F6A88, 0x85A308D3, 0x13198A2E, 0x03707344),
            (0xA4093822, 0x299F31D0),
            (0xD16CFE09, 0x94FDCCEB, 0x5001E420, 0x24126EA1),
        ),
    ],
)
def test_philox_gives_the_published_answers(counter, key, expected):
    words = [np.uint32(word) for word in (*counter, *key)]
    assert tuple(int(word) for word in philox4x32(*words)) == expected


@pytest.fixture(scope="module")
def normals() -> np.ndarray:
    """Return normal numbers by node, feature and flow."""
    words = np.empty((400, 3, 4, 1_000), dtype=np.uint32)
    out = np.empty((400, 8, 1_000), dtype=np.float32)
    fill_words(words, 0, 3, *KEY)
    fill_normals(out, words, 2, 0, 3, *KEY)
    return out.astype(np.float64)


def test_normals_are_normal_up_to_the_tail(normals: np.ndarray):
    z = normals.ravel()
    n = z.size
    assert stats.kstest(z, "norm").pvalue > 0.001
    assert abs(z.mean()) < 3.3 / np.sqrt(n)
    assert abs(z.var() - 1) < 3.3 * np.sqrt(2 / n)
    assert abs(stats.kurtosis(z)) < 3.3 * np.sqrt(24 / n)
    start_of_ziggurats_tail = 3.6541528853610088
    for edge in (2.0, 3.0, start_of_ziggurats_tail, 4.2):
        share = stats.norm.sf(edge)
        for tail in (z > edge, z < -edge):
            assert abs(tail.sum() - n * share) < 3.3 * np.sqrt(n * share)


def test_normals_of_nodes_features_and_flows_are_uncorrelated(normals: np.ndarray):
    bound = 3.9 / np.sqrt(normals.size / 2)
    for axis in range(3):
        even, odd = (np.take(normals, range(k, normals.shape[axis], 2), axis) for k in (0, 1))
        assert abs(np.corrcoef(even.ravel(), odd.ravel())[0, 1]) < bound
