"""The node-local phases of a step: observe, detect, learn, draft and evaluate signatures.

A partition owns a range of nodes from one or more replicates and processes them in cache-sized
chunks. It returns only integer counts and per-node values, so the combined result is bit-identical
for any number of partitions.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Annotated, Any

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine import kernels
from quorumlab.sim_core.built_in.engine.adversaries import Ballot, make_adversary
from quorumlab.sim_core.built_in.engine.arrays import BLOCK_NODES, Array, Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.detectors import make_detector
from quorumlab.sim_core.built_in.engine.detectors.base import (
    Detector,
    DetectorState,
    all_flows,
    flows_innermost,
    initial_thresholds,
    upper_quantile,
)
from quorumlab.sim_core.built_in.engine.entries import ALERT, alert_parts, make_entries
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.state import (
    RECENT_FLOWS,
    SCORE_BINS,
    Nodes,
    Received,
    Signatures,
    Table,
)
from quorumlab.sim_core.built_in.engine.traffic import make_traffic
from quorumlab.sim_core.built_in.engine.traffic.base import Flows, Traffic
from quorumlab.sim_core.built_in.engine.traffic.side_by_side import SideBySide
from quorumlab.sim_core.model_interface.entries import Entries

CHUNK_FLOATS = 1 << 18
"""Feature values per chunk: one MiB, so that a chunk stays in the CPU cache."""
CENTRAL_WARMUP_NODES = 1_024
"""Maximum number of nodes whose warm-up flows fit the central detector."""
PAIRS_AT_ONCE = 4_096
SHARED_WARMUP_NODES = 64
"""Maximum number of nodes whose warm-up flows prepare a shared detector."""


@dataclass
class Drafts(Table):
    """Signatures that nodes would propose, one row each, in node order."""

    node: Annotated[Ints, "drafts"]
    n_support: Annotated[Ints, "drafts"]
    centroid: Annotated[Floats, "drafts", "features"]
    scale: Annotated[Floats, "drafts", "features"]
    confidence: Annotated[NDArray[np.float64], "drafts"]
    is_true: Annotated[Mask, "drafts"]
    family: Annotated[NDArray[np.int16], "drafts"]
    protocol: Annotated[NDArray[np.uint8], "drafts"]


@dataclass(frozen=True)
class StepInputs:
    """The network state that nodes need for one step."""

    step: int
    up: Mask
    """`[n_nodes]`."""
    able: Mask
    """May propose: no proposal pending, cool-down over `[n_nodes]`."""
    awake: Mask
    """Whether a node's malicious behaviour is active `[n_nodes]`."""
    infected: Mask
    """Infectious nodes of each worm `[n_campaigns, n_nodes]`."""
    blacklist: Ints
    """`[n_nodes, capacity]`."""
    signatures: Signatures
    received: Received
    received_radius: float
    """Match radius in the step when the `received` signatures arrived."""
    wants_histogram: bool
    """Whether to compute a score histogram for this step alone."""
    counts_histogram: bool
    """Whether this step counts in the run's histogram."""

    def of(self, first: int, last: int) -> StepInputs:
        """Return the inputs for nodes `first` to `last - 1`."""
        if last - first == len(self.up):
            return self
        node = self.received.node
        received = self.received.take((node >= first) & (node < last))
        received.node -= first
        return replace(
            self,
            up=self.up[first:last],
            able=self.able[first:last],
            awake=self.awake[first:last],
            infected=self.infected[:, first:last],
            blacklist=self.blacklist[first:last],
            received=received,
        )


@dataclass
class StepDetections:
    """The nodes' detection results for one step. Counts have one row per replicate."""

    counts: Ints
    """TP, FP, TN, FN of nodes that are up, and of the honest ones `[n_replicates, 2, 4]`."""
    benign_blocked: Ints
    """Benign flows of honest nodes that a signature matched `[n_replicates]`."""
    caught: Mask
    """Families of which an honest node flagged a flow `[n_replicates, n_families + 1]`."""
    alarms: NDArray[np.int32]
    """Flagged flows of each node `[n_nodes]`."""
    histogram: Ints
    """This step's scores at honest nodes `[n_replicates, 2, SCORE_BINS]`. Empty unless requested."""
    drafts: Drafts
    alert_parts: list[list[tuple[bytes, int]]]
    """Per replicate, the SHA-256 and alert count of each non-empty node block."""
    alerts: Entries
    """Alerts by node and flow. Empty unless the ledger stores them."""

    @classmethod
    def join(cls, parts: Sequence[StepDetections]) -> StepDetections:
        """Combine the results of a network's partitions, given in node order."""
        first, *others = parts
        if not others:
            return first
        return cls(
            counts=np.sum([p.counts for p in parts], axis=0),
            benign_blocked=np.sum([p.benign_blocked for p in parts], axis=0),
            caught=np.any([p.caught for p in parts], axis=0),
            alarms=np.concatenate([p.alarms for p in parts]),
            histogram=np.sum([p.histogram for p in parts], axis=0),
            drafts=first.drafts.append(*(p.drafts for p in others)),
            alert_parts=[[block for p in parts for block in p.alert_parts[0]]],
            alerts=np.concatenate([p.alerts for p in parts]),
        )


class NodePartition:
    """A range of nodes starting at `first`: all nodes of a batch, or part of one replicate."""

    def __init__(
        self,
        config: NetworkConfig,
        streams: Sequence[Streams],
        malicious: Mask,
        *,
        first: int,
        nodes: Nodes | None,
        histogram: Ints | None,
        keeps_alerts: bool,
        traffic: Traffic | None = None,
    ) -> None:
        """Warm up the nodes, or resume from `nodes` and `histogram`.

        Raises:
            DataError: a data file of the traffic is missing or damaged.
        """
        self.config = config
        self.n_nodes = config.simulation.nodes
        self.first = first
        self.traffic = make_traffic(config, *streams) if traffic is None else traffic
        self.n_replicates = len(streams)
        self.adversary = make_adversary(config)
        self.is_central = config.dissemination.kind == "centralised"
        self._malicious = malicious
        self._keeps_alerts = keeps_alerts
        if histogram is None:
            histogram = np.zeros((len(streams), 2, SCORE_BINS), dtype=np.int64)
        self._histogram, self._step_histogram = histogram, np.zeros_like(histogram)
        n_flows, n_features = config.simulation.flows_per_node, len(self.traffic.feature_names)
        self.detectors = [make_detector(config.detector, s) for s in streams]
        if getattr(config.detector, "shared", False):
            self._prepare_detectors()
        elif not getattr(self.detectors[0], "is_random", True):
            self.detectors = self.detectors[:1]
        self._chunks = self._plan_chunks(CHUNK_FLOATS // (n_flows * n_features))
        size = max(stop - start for start, stop in self._chunks)
        self._flows = Flows.empty(size, n_flows, n_features)
        self._masks = np.zeros((2, size, n_flows), dtype=np.bool_)
        self.nodes = self._initial_nodes() if nodes is None else nodes

    def detect(self, inputs: StepInputs) -> StepDetections:
        """Run phases 1 to 4 of a step, up to drafting signatures."""
        self._forget(inputs)
        if inputs.wants_histogram:
            self._step_histogram[:] = 0
        n, n_features = self.n_replicates, len(self.traffic.feature_names)
        detections = StepDetections(
            counts=np.zeros((n, 2, 4), dtype=np.int64),
            benign_blocked=np.zeros(n, dtype=np.int64),
            caught=np.zeros((n, len(self.traffic.families) + 1), dtype=np.bool_),
            alarms=np.zeros(len(self._malicious), dtype=np.int32),
            histogram=self._step_histogram
            if inputs.wants_histogram
            else self._step_histogram[..., :0],
            drafts=Drafts.empty(features=n_features),
            alert_parts=[[] for _ in range(n)],
            alerts=np.zeros(0, dtype=ALERT),
        )
        parts = [
            self._detect_chunk(inputs.of(start, stop), start, stop, detections)
            for start, stop in self._chunks
        ]
        detections.drafts = detections.drafts.append(*(drafts for drafts, _ in parts))
        detections.alerts = np.concatenate([alerts for _, alerts in parts])
        return detections

    def evaluate_signatures(
        self, centroid: Floats, scale: Floats, row: Ints, node: Ints
    ) -> NDArray[np.uint8]:
        """Return the honest ballot of each (signature, node) pair, in slices to bound memory.

        A node accepts a signature that its detector scores as anomalous and that covers little of
        its recent traffic.
        """
        ballots = np.zeros(len(row), dtype=np.uint8)
        for start in range(0, len(row), PAIRS_AT_ONCE):
            part = slice(start, start + PAIRS_AT_ONCE)
            ballots[part] = self._evaluate_signatures(
                centroid, scale, row[part], node[part] - self.first
            )
        return ballots

    def collect(self) -> tuple[Nodes, Ints]:
        """Return the state of these nodes, and the histograms of scores."""
        return self.nodes, self._histogram

    def _plan_chunks(self, max_rows: int) -> list[tuple[int, int]]:
        """Return the row range of each chunk, given that `max_rows` rows fit in the cache.

        A chunk consists of whole replicates, or of whole node blocks of one replicate.
        """
        size = len(self._malicious)
        is_single = len(self.detectors) > 1 or isinstance(self.traffic, SideBySide)
        unit = BLOCK_NODES if self.n_replicates == 1 and not self.is_central else self.n_nodes
        width = max(unit, max_rows // unit * unit)
        if self.is_central or is_single:
            width = unit
        return [(start, min(start + width, size)) for start in range(0, size, width)]

    def _detector(self, row: int) -> Detector:
        return self.detectors[row // self.n_nodes if len(self.detectors) > 1 else 0]

    def _evaluate_signatures(self, centroid: Floats, scale: Floats, row: Ints, node: Ints) -> Array:
        settings, nodes = self.config.voting, self.nodes
        score = np.empty(len(row), dtype=np.float32)
        for detector, state, selected, state_rows in self._by_detector(node):
            flows = centroid[row[selected]][:, None]
            score[selected] = detector.score(state, flows, state_rows)[:, 0]
        covered, near = np.zeros((2, len(row)), dtype=np.int64)
        kernels.count_neighbours(
            nodes.recent, nodes.recent_count, node, row, centroid, scale,
            self.config.signature.match_radius, settings.unseen_radius, covered, near,
        )  # fmt: skip
        filled = np.minimum(nodes.recent_count[node], RECENT_FLOWS)
        accept = score > nodes.threshold[node]
        accept &= covered <= settings.max_benign_coverage * filled
        ballot = np.where(accept, Ballot.ACCEPT, Ballot.REJECT)
        ballot = np.where(filled < settings.min_history, Ballot.ABSTAIN, ballot)
        if settings.unseen == "abstain":
            ballot = np.where(near < settings.unseen_neighbours, Ballot.ABSTAIN, ballot)
        return ballot

    def _by_detector(self, node: Ints) -> Iterator[tuple[Detector, DetectorState, Mask, Ints]]:
        """Group nodes by detector. Yield the detector, its state, the nodes' mask and state rows."""
        size = len(self.nodes.threshold) // len(self.detectors)
        for k in np.unique(node // size).tolist():
            state = self.nodes.slice(k * size, (k + 1) * size).detector
            selected = node // size == k
            row = node[selected] - k * size
            yield (
                self.detectors[k],
                state,
                selected,
                row // self.n_nodes if self.is_central else row,
            )

    def _detect_chunk(
        self, inputs: StepInputs, start: int, stop: int, detections: StepDetections
    ) -> tuple[Drafts, Entries]:
        """Return drafts and alerts for rows `start` to `stop - 1`, and update `detections`."""
        nodes, size, up = self.nodes.slice(start, stop), stop - start, inputs.up
        malicious, detector = self._malicious[start:stop], self._detector(start)
        first = self.first + start
        flows = self.traffic.draw(
            inputs.step, first, first + size, infected=inputs.infected, into=self._flows
        )
        replicate = np.arange(first, first + size) // self.n_nodes
        x, seen = flows_innermost(flows.x), self._detector_input(flows.x, up)
        score = self._score(detector, nodes, seen, up)
        threshold = self._thresholds(nodes.threshold, score, up)
        matched, flagged = self._masks[:, :size]
        known = inputs.signatures
        kernels.flag_flows(
            x, score, threshold, up, inputs.blacklist, known.number, known.centroid, known.scale,
            self.config.signature.match_radius, matched, flagged,
        )  # fmt: skip
        total = self._histogram if inputs.counts_histogram else self._histogram[..., :0]
        alarms = detections.alarms[start:stop]
        kernels.tally(
            replicate, flows.y, score, matched, flagged, up, up & ~malicious, inputs.step, detections.counts,
            detections.benign_blocked, detections.caught, alarms, nodes.first_alarm,
            (detections.histogram, total),
        )  # fmt: skip
        alarmed = up & (score > threshold[:, None]).any(axis=1)
        self._learn(detector, nodes, seen, up, alarmed, up[:, None] & ~flagged)
        kernels.remember(nodes.recent, nodes.recent_count, x, flagged, up)
        able = up & inputs.able
        support = flagged & ~matched & able[:, None]  # not already blacklisted
        attacking = np.flatnonzero(able & malicious & inputs.awake)
        if attacking.size and not self.is_central:
            support[attacking] = self.adversary.supporting_flows(
                support[attacking], score[attacking], flagged[attacking], self.config.signature
            )
        rows = np.flatnonzero(support.sum(axis=1) >= self.config.signature.min_support)
        drafts = self._draft(rows, support, flows, x, score, threshold)
        entries, owner = self._alerts(inputs.step, flows, score, flagged, matched)
        offset = 0
        for part in alert_parts(entries, owner):
            detections.alert_parts[owner[offset]].append(part)
            offset += part[1]
        return drafts, entries if self._keeps_alerts else entries[:0]

    def _detector_input(self, x: Floats, up: Mask) -> Floats:
        """Return flows `[n_detectors, n_flows, n_features]`: the centre sees those of all nodes."""
        return x[up].reshape(1, -1, x.shape[2]) if self.is_central else x

    def _score(self, detector: Detector, nodes: Nodes, seen: Floats, up: Mask) -> Floats:
        """Return a chunk's scores `[n_nodes, n_flows]`, undefined for nodes that are down."""
        score = detector.score(nodes.detector, seen)
        if not self.is_central:
            return score
        spread = np.zeros((len(up), self.config.simulation.flows_per_node), dtype=np.float32)
        spread[up] = score.reshape(-1, spread.shape[1])
        return spread

    def _thresholds(self, kept: Floats, score: Floats, up: Mask) -> Floats:
        """Return this step's thresholds `[n_nodes]`. The centre uses one for all nodes."""
        settings = self.config.detector.threshold
        if settings.mode != "quantile" or not up.any():
            return kept
        if self.is_central:
            return upper_quantile(score[up].reshape(1, -1), settings.share).repeat(len(kept))
        return upper_quantile(score, settings.share)

    def _learn(
        self,
        detector: Detector,
        nodes: Nodes,
        seen: Floats,
        up: Mask,
        alarmed: Mask,
        unflagged: Mask,
    ) -> None:
        """Update control charts with all flows, and train detectors on the unflagged ones."""
        if self.is_central:
            unflagged = unflagged[up].reshape(1, -1)
            up, alarmed = np.array([True]), np.array([alarmed.any()])
        detector.advance(nodes.detector, seen, up, alarmed)
        if self.config.detector.learn:
            detector.learn(nodes.detector, seen, unflagged)

    def _draft(
        self, rows: Ints, support: Mask, flows: Flows, x: Floats, score: Floats, threshold: Floats
    ) -> Drafts:
        """Return the signatures over the supporting flows of the chunk's nodes in `rows`."""
        drafts = Drafts.empty(len(rows), features=x.shape[1])
        if not rows.size:
            return drafts
        drafts.node[:] = rows + flows.first
        kernels.draft_signatures(
            rows, support, x, flows.y, score, threshold, self.traffic.protocols[flows.origin],
            self.config.signature.min_scale, drafts.n_support, drafts.centroid, drafts.scale,
            drafts.confidence, drafts.is_true, drafts.family, drafts.protocol,
        )  # fmt: skip
        return drafts

    def _alerts(
        self, step: int, flows: Flows, score: Floats, flagged: Mask, matched: Mask
    ) -> tuple[Entries, Ints]:
        """Return an alert for each flagged flow of the chunk, by node and flow, and its replicate."""
        row, flow = np.divmod(np.flatnonzero(flagged), score.shape[1])
        replicate, node = np.divmod(flows.first + row, self.n_nodes)
        entries = make_entries(
            ALERT,
            len(row),
            step=step,
            node=node,
            flow=flow,
            score=score[row, flow],
            matched=matched[row, flow],
            **vars(self.traffic.describe(step, flows, row, flow)),
        )
        return entries, replicate

    def _forget(self, inputs: StepInputs) -> None:
        """Remove flows that match newly received signatures from the detectors' windows."""
        received = inputs.received
        if len(received) and not self.is_central:
            known = inputs.signatures
            received = received.take(np.isin(received.number, known.number))
            row = np.searchsorted(known.number, received.number)
            for detector, state, selected, rows in self._by_detector(received.node):
                matches = known.centroid[row[selected]], known.scale[row[selected]]
                detector.forget(state, rows, *matches, inputs.received_radius)

    def _prepare_detectors(self) -> None:
        """Give each replicate's detector the warm-up of the first nodes, in every partition."""
        n_common = min(SHARED_WARMUP_NODES, self.n_nodes)
        for replicate, detector in enumerate(self.detectors):
            first = replicate * self.n_nodes
            detector.prepare(self.traffic.warmup(first, first + n_common))

    def _initial_nodes(self) -> Nodes:
        """Return the state after warm-up, built chunk by chunk."""
        parts = [(self.first + start, stop - start) for start, stop in self._chunks]
        return Nodes.join(
            [self._warm_up(self._detector(first), first, size) for first, size in parts]
        )

    def _warm_up(self, detector: Detector, first: int, size: int) -> Nodes:
        """Return the state of nodes from `first` on after warm-up."""
        settings = self.config.detector.threshold
        n_seen = min(size, CENTRAL_WARMUP_NODES) if self.is_central else size
        warmup = self.traffic.warmup(first, first + n_seen)
        is_pool = len(warmup) == 1 != size  # all nodes share one warm-up
        seen = warmup if is_pool else self._detector_input(warmup, all_flows(warmup)[:, 0])
        state = detector.init(1 if self.is_central else size, seen, first=first % self.n_nodes)
        rows: Any = np.zeros(1, dtype=np.int64) if is_pool else None
        score = detector.score(state, seen, rows)
        return Nodes(
            detector=state,
            threshold=initial_thresholds(settings, score, size),
            recent=np.zeros((size, RECENT_FLOWS, warmup.shape[2]), np.float32),
            recent_count=np.zeros(size, dtype=np.int64),
            first_alarm=np.full(size, -1, dtype=np.int64),
        )
