"""Per-step metrics and run summaries."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import numpy as np

from quorumlab.sim_core.built_in.engine.adversaries import Ballot
from quorumlab.sim_core.built_in.engine.arrays import Array, Doubles, Ints, Mask
from quorumlab.sim_core.built_in.engine.consensus import Outcome
from quorumlab.sim_core.built_in.engine.dissemination.base import (
    DECISION_COPIES,
    DELIVERED,
    LOST,
    PROPOSAL_COPIES,
    SENT,
    Deliveries,
)
from quorumlab.sim_core.built_in.engine.entries import METRIC_COUNTS, METRICS, make_entries
from quorumlab.sim_core.built_in.engine.state import RUN_BITS, Proposals, State
from quorumlab.sim_core.built_in.engine.traffic.base import Target
from quorumlab.sim_core.model_interface.entries import Entries
from quorumlab.sim_core.model_interface.simulation import Metrics

if TYPE_CHECKING:
    from quorumlab.sim_core.built_in.engine.network import Network
    from quorumlab.sim_core.built_in.engine.node_partition import StepDetections

IMMUNE_NODES = 0.95
"""Share of honest nodes that must be immune for a target to count as immunised."""
FLOW_COUNTS = ("tp", "fp", "tn", "fn")
BYTES_PER_FEATURE = 4
PENDING, CONFIRMED = int(Outcome.PENDING), int(Outcome.CONFIRMED)


def ratio(numerator: Array, denominator: Array) -> Doubles:
    """Return the quotients, NaN where they are undefined.

    >>> ratio(np.array([1, 0]), np.array([4, 0]))
    array([0.25,  nan])
    """
    quotients = np.full(len(denominator), np.nan)
    np.divide(numerator, denominator, out=quotients, where=denominator != 0)
    return quotients


def derived_ratios(counts: Any) -> dict[str, Doubles]:
    """Return the ratios that follow from honest nodes' counts, NaN where undefined.

    `counts` has an array `[n]` per metric, or is a data frame. MCC is that of Matthews (1975).
    """
    names = (*(f"honest_{name}" for name in FLOW_COUNTS), "benign_blocked")
    tp, fp, tn, fn, blocked = (np.asarray(counts[name], dtype=np.float64) for name in names)
    scale = (tp + fp) * (tp + fn) * (tn + fp) * (tn + fn)
    return {
        "precision": ratio(tp, tp + fp),
        "recall": ratio(tp, tp + fn),
        "f1": ratio(2 * tp, 2 * tp + fp + fn),
        "mcc": ratio(tp * tn - fp * fn, np.sqrt(scale)),
        "benign_blocked_share": ratio(blocked, fp + tn),
    }


def aurocs(histograms: Ints) -> Doubles:
    """Return the area under each ROC curve, ties counted half (Hanley and McNeil 1982).

    NaN where a histogram `[2, n_bins]` of benign and of attack scores lacks one of them.

    >>> h = np.zeros((1, 2, 16), dtype=np.int64)
    >>> h[0, 0, 3] = 2; h[0, 1, 3] = 1; h[0, 1, 9] = 1
    >>> aurocs(h)
    array([0.75])
    """
    benign, attack = histograms[:, :, histograms.any(axis=(0, 1))].swapaxes(0, 1)
    upto = np.cumsum(benign, axis=1)
    wins = (attack * (2 * upto - benign)).sum(axis=1)  # doubled to stay integer
    return ratio(wins / 2, benign.sum(axis=1) * attack.sum(axis=1))


def summarise(state: State, targets: tuple[Target, ...], horizon: int) -> list[Metrics]:
    """Return each replicate's metrics at the horizon, computed from its state alone.

    Ratios use sums over honest nodes since `metrics.from_step`. Delays count from a target's start
    and are censored at its length, so an undetected target contributes its full length.
    `detected_share` is the share of targets with a confirmed signature in time. A node's run length
    ends at its first alarm or at the horizon.
    """
    n_replicates = len(state.totals)
    lengths = np.array([_length(t, horizon) for t in targets], dtype=np.float64)
    started = lengths > 0
    start = np.array([t.start for t in targets], dtype=np.float64)

    def mean(values: Array) -> Doubles:
        """Return the mean of each replicate over the targets that have begun."""
        known = values[:, started]
        return known.mean(axis=1) if started.any() else np.full(n_replicates, np.nan)

    def delay(first: Ints) -> Doubles:
        return mean(np.where(first >= 0, np.minimum(first - start, lengths), lengths))

    alarm = state.nodes.first_alarm.reshape(n_replicates, -1)
    return split_metrics(
        metrics_of_counts(state.totals)
        | {
            "auroc": aurocs(state.histogram),
            "first_flag_delay_steps": delay(state.first_flag),
            "detection_delay_steps": delay(state.first_confirmation),
            "immunity_delay_steps": delay(state.first_immunity),
            "detected_share": mean(
                (state.first_confirmation >= 0) & (state.first_confirmation - start < lengths)
            ),
            "immunity_share": mean(state.immune),
            "infected_share": _infected_shares(state),
            "run_length_steps": np.where(alarm >= 0, alarm + 1, horizon).mean(axis=1),
        }
    )


def metrics_of_counts(totals: Array) -> dict[str, Doubles]:
    """Return the metrics that follow from sums of METRIC_COUNTS `[n, len(METRIC_COUNTS)]`."""
    counts = dict(zip(METRIC_COUNTS, totals.T.astype(np.float64), strict=True))
    decided = counts["confirmed"] + counts["rejected"] + counts["expired"]
    return derived_ratios(counts) | {
        "true_confirmations": counts["true_confirmations"],
        "false_confirmations": counts["false_confirmations"],
        "rejections": counts["rejected"],
        "expirations": counts["expired"],
        "decision_steps": ratio(counts["decision_steps"], decided),
        "messages_sent": counts["messages_sent"],
        "messages_lost": counts["messages_lost"],
        "bytes_sent": counts["bytes_sent"],
        "missed": counts["honest_fn"],
        "benign_blocked": counts["benign_blocked"],
    }


def split_metrics(columns: Mapping[str, Doubles]) -> list[Metrics]:
    """Return the metrics of each replicate from one array per metric; NaN becomes None."""
    rows = zip(*(values.tolist() for values in columns.values()), strict=True)
    return [
        {name: None if np.isnan(v) else v for name, v in zip(columns, row, strict=True)}
        for row in rows
    ]


def _infected_shares(state: State) -> Doubles:
    """Return the share of nodes ever infected, averaged over the worms that have started."""
    infected, now = state.infected, state.step
    begun = ((infected >= 0) & (infected < now)).any(axis=2)
    n_infected = (((infected >= 0) & (infected <= now)).sum(axis=2) * begun).sum(axis=1)
    return ratio(n_infected, begun.sum(axis=1) * infected.shape[2])


def _length(target: Target, horizon: int) -> int:
    left = horizon - target.start
    return max(0, left if target.duration is None else min(target.duration, left))


def record_metrics(
    net: Network,
    detections: StepDetections,
    arrived: Deliveries,
    decided: Proposals,
    up: Mask,
    infections: Ints,
) -> Entries:
    """Return this step's metrics row for each replicate, and add it to the totals.

    `decided` is the proposal table right after this step's decisions. `up` `[n_nodes]` is the mask
    of running nodes before churn. `infections` `[n_replicates]` counts new worm infections.
    """
    state, malicious = net.state, net.malicious
    closed = np.flatnonzero(decided.decided == state.step)
    counts = _count(net, detections, decided, closed) | _messages(net, arrived, up)
    counts["infected"] = infections
    counts["nodes_up"] = np.count_nonzero(up.reshape(net.n_replicates, -1), axis=1)
    if state.step >= net.config.metrics.from_step:
        state.totals += np.column_stack([counts[name] for name in METRIC_COUNTS])
    _record_first_times(net, detections.caught, decided.take(closed))
    started = np.array([t.start <= state.step for t in net.traffic.targets], dtype=np.bool_)
    mean_reputation = state.reputation[:, 0] / (state.reputation[:, 0] + state.reputation[:, 1])
    return make_entries(
        METRICS,
        net.n_replicates,
        step=state.step,
        auroc=aurocs(detections.histogram) if detections.histogram.size else np.nan,
        blacklist_coverage=_coverage(net, up),
        immunity_share=net.means(state.immune[:, started]),
        reputation_honest=net.means(mean_reputation, ~malicious),
        reputation_dishonest=net.means(mean_reputation, malicious),
        **counts,
    )


def _record_first_times(net: Network, caught: Mask, closed: Proposals) -> None:
    """Record the first flag, confirmation and immunity of each target.

    `caught` marks the families flagged in this step, and `closed` has the proposals decided in it.
    """
    state = net.state
    is_confirmed = closed.outcome == CONFIRMED
    confirmed = np.zeros_like(caught)
    confirmed[closed.number[is_confirmed] >> RUN_BITS, closed.family[is_confirmed]] = True
    for index, target in enumerate(net.traffic.targets):
        if target.start > state.step:
            continue
        for times, happened in (
            (state.first_flag, caught[:, target.family]),
            (state.first_confirmation, confirmed[:, target.family]),
            (state.first_immunity, state.immune[:, index] >= IMMUNE_NODES),
        ):
            times[happened & (times[:, index] < 0), index] = state.step


def _count(
    net: Network, detections: StepDetections, decided: Proposals, closed: Ints
) -> dict[str, Ints]:
    """Count flows, proposals, votes and decisions. `closed` are the rows decided in this step."""
    state, n, edges = net.state, net.n_replicates, net.edges

    def by_replicate(run: Array, kind: Array) -> Ints:
        return np.bincount(run * 4 + kind, minlength=4 * n).reshape(n, 4)

    run, outcome = decided.number[closed] >> RUN_BITS, decided.outcome[closed]
    outcomes, confirmed = by_replicate(run, outcome), outcome == CONFIRMED
    truths = by_replicate(run[confirmed], decided.is_true[closed[confirmed]])
    waited = np.bincount(run, state.step - decided.step[closed], minlength=n).astype(np.int64)
    pending = state.proposals.number[state.proposals.outcome == PENDING] >> RUN_BITS
    voters = np.repeat(np.arange(n), np.diff(edges["vote"]))
    ballots = by_replicate(voters, net.entries["vote"]["ballot"])
    return {
        **{name: detections.counts[:, 0, k] for k, name in enumerate(FLOW_COUNTS)},
        **{f"honest_{name}": detections.counts[:, 1, k] for k, name in enumerate(FLOW_COUNTS)},
        "benign_blocked": detections.benign_blocked,
        "alerts": detections.alarms.reshape(n, -1).sum(axis=1),
        "proposals": np.diff(edges["proposal"]),
        "supports": np.diff(edges["support"]),
        "votes_accept": ballots[:, Ballot.ACCEPT],
        "votes_reject": ballots[:, Ballot.REJECT],
        "votes_abstain": ballots[:, Ballot.ABSTAIN],
        "confirmed": outcomes[:, CONFIRMED],
        "rejected": outcomes[:, Outcome.REJECTED],
        "expired": outcomes[:, Outcome.EXPIRED],
        "true_confirmations": truths[:, 1],
        "false_confirmations": truths[:, 0],
        "decision_steps": waited,
        "pending": np.bincount(pending, minlength=n),
    }


def _messages(net: Network, arrived: Deliveries, up: Mask) -> dict[str, Ints]:
    """Count this step's messages: dissemination, plus proposals and votes sent to the ledger."""
    kind, counts, entries = net.config.dissemination.kind, arrived.counts, net.entries
    direct = written = np.zeros(net.n_replicates, dtype=np.int64)
    if kind not in ("none", "centralised"):
        for name in ("proposal", "support", "vote"):
            published = np.diff(net.edges[name])
            direct = direct + published
            written = written + published * entries[name].dtype.itemsize
    carried = (
        counts[:, PROPOSAL_COPIES] * entries["proposal"].dtype.itemsize
        + counts[:, DECISION_COPIES] * entries["decision"].dtype.itemsize
    )
    if kind == "centralised":
        flows = up.reshape(net.n_replicates, -1).sum(axis=1) * net.config.simulation.flows_per_node
        carried = carried + flows * net.references.shape[-1] * BYTES_PER_FEATURE
    return {
        "messages_sent": counts[:, SENT] + direct,
        "messages_delivered": counts[:, DELIVERED] + direct,
        "messages_lost": counts[:, LOST],
        "messages_in_flight": net.state.due_messages.sum(axis=(1, 2)),
        "bytes_sent": written + carried,
    }


def _coverage(net: Network, up: Mask) -> Doubles:
    """Return the share of (node, known signature) pairs that are in effect."""
    state, n = net.state, net.n_replicates
    n_known = np.bincount(state.signatures.number >> RUN_BITS, minlength=n).astype(np.float64)
    n_known[n_known == 0] = np.nan
    held = np.minimum(state.blacklist_count, state.blacklist.shape[1])
    return net.means((held.reshape(n, -1) / n_known[:, None]), up)
