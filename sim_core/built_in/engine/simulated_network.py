"""The array-based network simulation and its step loop."""

from __future__ import annotations

import numpy as np

from quorumlab.sim_core.built_in.engine import phases
from quorumlab.sim_core.built_in.engine.adversaries import joined_nodes
from quorumlab.sim_core.built_in.engine.entries import digest_step
from quorumlab.sim_core.built_in.engine.metrics import record_metrics
from quorumlab.sim_core.built_in.engine.network import Network
from quorumlab.sim_core.built_in.engine.proposing import propose


class SimulatedNetwork(Network):
    """A batch of network replicates whose nodes detect, propose, vote and learn.

    Replicates advance together but are independent. See `state` for the array layout.
    `mesa_view.NetworkModel` exposes a network to Mesa's tools.
    """

    def step(self) -> None:
        """Run the ten phases.

        Afterwards, replicate r's entries are `entries[kind][edges[kind][r] : edges[kind][r + 1]]`,
        and their digests are `digests[r]`.
        """
        received_radius = self.config.signature.match_radius
        if self.state.step == self._full_config.intervention.step:
            self._change_policy()
        config, state = self.config, self.state
        self.entries, self.edges = {}, {}
        up, joined = state.up, joined_nodes(config, self.malicious, state.step)
        detections = self.partitions.detect(phases.step_inputs(config, state, received_radius))
        propose(self, detections.drafts, joined)
        arrived = self.dissemination.travel(state, joined)
        phases.vote(self)
        phases.decide_proposals(self)
        decided = state.proposals
        phases.respond(self, arrived, joined)
        if arrived.node.size:  # blacklists have changed
            self._update_immunity(np.unique(arrived.node))
        infections = phases.move(self, joined)
        metrics = record_metrics(self, detections, arrived, decided, up, infections)
        self.entries |= {"alert": detections.alerts, "metrics": metrics}
        self.edges["metrics"] = np.arange(self.n_replicates + 1)
        n_alerts = [sum(n for _, n in parts) for parts in detections.alert_parts]
        self.edges["alert"] = np.cumsum([0, *n_alerts]) * (len(detections.alerts) > 0)
        self.digests = digest_step(self.entries, self.edges, detections.alert_parts)
        self.detections, self.arrived, self.travelled = detections, arrived, decided
        state.step += 1
