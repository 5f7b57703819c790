"""Numba kernels for the per-flow work of a step.

The innermost loops run over flows so that they vectorise. The order of summation is fixed. A node's
result depends only on its own rows.

Shapes, unless stated otherwise: x `[n_nodes, n_features, n_flows]`; y, score, matched,
flagged and support `[n_nodes, n_flows]`; threshold, up, honest and count `[n_nodes]`; centroid and
scale `[n_signatures, n_features]`; recent `[n_nodes, 32, n_features]`.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numba import float32, float64, int64, njit, uint32

from quorumlab.sim_core.built_in.engine.signatures import find_number
from quorumlab.sim_core.built_in.engine.state import FIRST_BIN, RECENT_FLOWS, SCORE_BINS

TP, FP, TN, FN = 0, 1, 2, 3


@njit(cache=True, nogil=True)
def flag_flows(
    x: Any, score: Any, threshold: Any, up: Any, blacklist: Any, number: Any, centroid: Any, scale: Any,
    radius: Any, matched: Any, flagged: Any,
) -> None:  # fmt: skip
    """Flag anomalous and blacklisted flows.

    `matched` marks flows within `radius` (root mean square) of a blacklisted signature. `flagged`
    adds those above the threshold. `blacklist` `[n_nodes, capacity]` has signature numbers, or -1
    for empty slots. `number` `[n_signatures]` has the known signatures' numbers, ascending.
    """
    n_nodes, n_features, n_flows = x.shape
    limit = float32(radius * radius * n_features)
    distance = np.empty(n_flows, np.float32)
    s = 0
    for i in range(n_nodes):
        matched[i, :] = False
        flagged[i, :] = False
        if not up[i]:
            continue
        for slot in range(blacklist.shape[1]):
            if blacklist[i, slot] < 0:
                continue
            s = find_number(number, blacklist[i, slot], s)
            distance[:] = float32(0)
            for d in range(n_features):
                center, inverse = centroid[s, d], float32(1) / scale[s, d]
                row = x[i, d]
                for b in range(n_flows):
                    z = (row[b] - center) * inverse
                    distance[b] += z * z
            for b in range(n_flows):
                matched[i, b] |= distance[b] <= limit
        for b in range(n_flows):
            flagged[i, b] = matched[i, b] | (score[i, b] > threshold[i])


@njit(cache=True, nogil=True)
def tally(
    replicate: Any, y: Any, score: Any, matched: Any, flagged: Any, up: Any, honest: Any, step: int,
    counts: Any, blocked: Any, caught: Any, alarms: Any, first_alarm: Any, histograms: Any,
) -> None:  # fmt: skip
    """Accumulate these nodes' metric counts.

    `replicate` `[n_nodes]` is each node's replicate. Outputs, updated in place:

    - `counts` `[n_replicates, 2, 4]`: TP, FP, TN, FN of all running nodes and of the honest ones.
    - `blocked` `[n_replicates]`: blacklisted benign flows at honest nodes.
    - `histograms` `[n_replicates, 2, SCORE_BINS or 0]`: honest nodes' scores, per step and per run.
    - `caught` `[n_replicates, n_families + 1]`: families flagged by an honest node.
    - `alarms` and `first_alarm` `[n_nodes]`: flagged flows, and the first step with any.
    """
    n_nodes, n_flows = y.shape
    bits = score.view(np.uint32)
    for i in range(n_nodes):
        alarms[i] = 0
        if not up[i]:
            continue
        tp, attacks, flags, benign_matched = 0, 0, 0, 0
        for b in range(n_flows):
            attack = y[i, b] > 0
            tp += attack & flagged[i, b]
            attacks += attack
            flags += flagged[i, b]
            benign_matched += matched[i, b] & (not attack)
        alarms[i] = flags
        if flags > 0 and first_alarm[i] < 0:
            first_alarm[i] = step
        r = replicate[i]
        for group in range(1 + honest[i]):
            counts[r, group, TP] += tp
            counts[r, group, FP] += flags - tp
            counts[r, group, FN] += attacks - tp
            counts[r, group, TN] += n_flows - flags - attacks + tp
        if not honest[i]:
            continue
        blocked[r] += benign_matched
        if tp > 0:
            for b in range(n_flows):
                if flagged[i, b]:
                    caught[r, y[i, b]] = True
        for histogram in histograms:
            if histogram.shape[2] == 0:
                continue
            for b in range(n_flows):
                score_bin = int64(bits[i, b] >> uint32(16)) - FIRST_BIN
                score_bin = min(max(score_bin, 0), SCORE_BINS - 1)
                histogram[r, int64(y[i, b] > 0), score_bin] += 1


@njit(cache=True, nogil=True)
def remember(recent: Any, count: Any, x: Any, flagged: Any, up: Any) -> None:
    """Append unflagged flows to each node's ring buffer `[n_nodes, 32, n_features]`."""
    n_nodes, _, n_flows = x.shape
    for i in range(n_nodes):
        if not up[i]:
            continue
        total, seen = n_flows - np.count_nonzero(flagged[i]), 0
        for b in range(n_flows):
            if flagged[i, b]:
                continue
            if seen >= total - RECENT_FLOWS:
                slot = (count[i] + seen) % RECENT_FLOWS
                recent[i, slot] = x[i, :, b]
            seen += 1
        count[i] += total


@njit(cache=True, nogil=True)
def draft_signatures(
    rows: Any, support: Any, x: Any, y: Any, score: Any, threshold: Any, protocol: Any,
    min_scale: Any, n_support: Any, centroid: Any, scale: Any, confidence: Any, is_true: Any,
    family: Any, dominant: Any,
) -> None:  # fmt: skip
    """Build a signature for each node in `rows` `[n]`. Each must have a supporting flow.

    Centroid and scale are the mean and standard deviation (at least `min_scale`) of the supporting
    flows. Confidence is the mean relative margin of their scores over the threshold. A signature is
    true if over half of the flows are attacks. Its family is then the most common one, otherwise 0.
    `dominant` is the most common IANA number in `protocol` `[n_nodes, n_flows]`. Outputs are `[n]`
    or `[n, n_features]`.
    """
    n_features, n_flows = x.shape[1], x.shape[2]
    families = np.zeros(1 + np.iinfo(np.int16).max, np.int64)
    protocols = np.zeros(256, np.int64)
    for k in range(rows.shape[0]):
        i = rows[k]
        n, attacks, excess, largest = 0, 0, 0.0, 0
        for b in range(n_flows):
            if support[i, b]:
                n += 1
                families[y[i, b]] += 1
                largest = max(largest, y[i, b])
                protocols[protocol[i, b]] += 1
                attacks += y[i, b] > 0
                share = float32(1) - threshold[i] / max(score[i, b], float32(1e-30))
                excess += float64(min(max(share, float32(0)), float32(1)))
        for d in range(n_features):
            total = 0.0
            for b in range(n_flows):
                if support[i, b]:
                    total += float64(x[i, d, b])
            mean = total / n
            square = 0.0
            for b in range(n_flows):
                if support[i, b]:
                    square += (float64(x[i, d, b]) - mean) ** 2
            centroid[k, d] = mean
            scale[k, d] = max(np.sqrt(square / n), min_scale)
        n_support[k] = n
        confidence[k] = excess / n
        is_true[k] = 2 * attacks > n
        family[k] = 0
        if is_true[k]:
            family[k] = 1 + np.argmax(families[1 : largest + 1])
        dominant[k] = np.argmax(protocols)
        families[: largest + 1] = 0
        protocols[:] = 0


@njit(cache=True, nogil=True)
def count_neighbours(
    recent: Any, count: Any, nodes: Any, rows: Any, centroid: Any, scale: Any, radius: Any,
    unseen_radius: Any, covered: Any, near: Any,
) -> None:  # fmt: skip
    """Count the recent flows of `nodes[k]` that are covered by, or near, signature `rows[k]`.

    The root mean square distance limits are `radius` and `unseen_radius` respectively.
    """
    n_features = recent.shape[2]
    limit = float32(radius * radius * n_features)
    wide = float32(unseen_radius * unseen_radius * n_features)
    for k in range(nodes.shape[0]):
        i, s = nodes[k], rows[k]
        covered[k], near[k] = 0, 0
        for slot in range(min(count[i], RECENT_FLOWS)):
            distance = float32(0)
            for d in range(n_features):
                z = (recent[i, slot, d] - centroid[s, d]) * (float32(1) / scale[s, d])
                distance += z * z
            covered[k] += distance <= limit
            near[k] += distance <= wide


@njit(cache=True, nogil=True)
def put_on_blacklists(blacklist: Any, count: Any, node: Any, number: Any) -> None:
    """Append signatures to their nodes' blacklists in order, evicting the oldest."""
    for k in range(node.shape[0]):
        i = node[k]
        blacklist[i, count[i] % blacklist.shape[1]] = number[k]
        count[i] += 1
