"""Synthetic flows: benign service profiles, attack families, a schedule of campaigns."""

from __future__ import annotations

from ipaddress import IPv4Address
from typing import Any, NamedTuple

import numpy as np
from numba import float32, float64, njit, uint32

from quorumlab.sim_core.built_in.engine.arrays import Array, Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.philox import WORDS, fill_normals, fill_words
from quorumlab.sim_core.built_in.engine.random_streams import Purpose, Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import (
    ATTACK_FAMILIES,
    GaussianTraffic,
    SyntheticTraffic,
)
from quorumlab.sim_core.built_in.engine.traffic.base import (
    REFERENCE_FLOWS,
    STEP_MILLISECONDS,
    FlowRecords,
    Flows,
    Target,
    mix,
)
from quorumlab.sim_core.built_in.engine.traffic.profiles import gaussian_profiles, service_profiles

ATTACKERS_PER_CAMPAIGN = 16
ATTACKERS, CLIENTS, NODES = (int(IPv4Address(a)) for a in ("203.0.113.0", "198.18.0.0", "10.0.0.0"))
PURPOSES: tuple[Purpose, ...] = "warmup", "traffic"
_PICK, _ATTACK, _NORMALS = 0, 1, 2
"""Use of a flow's random words: its service, whether it is an attack, then its features."""


class Synthetic:
    """Flows from service profiles; each node has its own mixture of services.

    The random draws do not depend on campaigns or adversaries. Configurations that differ only in
    those see the same benign traffic (common random numbers).
    """

    families = ATTACK_FAMILIES

    def __init__(self, config: NetworkConfig, *streams: Streams) -> None:
        """Build the profiles that flows are sampled from.

        With streams for several replicates, their nodes are numbered consecutively.
        """
        settings = config.traffic
        assert isinstance(settings, SyntheticTraffic | GaussianTraffic)
        self._settings = settings
        self._n_nodes = config.simulation.nodes
        self._n_flows = config.simulation.flows_per_node
        self._streams = streams
        self._keys = {
            purpose: np.array([own.key(purpose) for own in streams])  # [n_replicates, 2]
            for purpose in PURPOSES
        }
        self._profiles = (
            service_profiles(settings.campaigns)
            if isinstance(settings, SyntheticTraffic)
            else gaussian_profiles(settings.campaigns, settings.features)
        )
        self._traits: dict[tuple[int, int], _Traits] = {}
        self.feature_names = self._profiles.features
        self.protocols = self._profiles.protocol
        self.targets = tuple(
            Target(f"{c.family}_{i}", ATTACK_FAMILIES.index(c.family) + 1, c.start, c.duration)
            for i, c in enumerate(settings.campaigns)
        )
        self._family = np.array([t.family for t in self.targets], dtype=np.int16)

    def warmup(self, first: int = 0, last: int | None = None) -> Floats:
        """Return each node's own benign flows `[n_nodes, warmup_flows, n_features]`."""
        last = self._n_nodes * len(self._streams) if last is None else last
        flows = Flows.empty(last - first, self._settings.warmup_flows, len(self.feature_names))
        no_attacks = np.zeros((last - first, 0), dtype=np.float32)
        self._draw("warmup", 0, first, flows, no_attacks, np.zeros(0, dtype=np.int64), None)
        return flows.x

    def draw(
        self,
        step: int,
        first: int = 0,
        last: int | None = None,
        *,
        infected: Mask | None = None,
        into: Flows | None = None,
    ) -> Flows:
        """Return one step's flows. Overlapping campaigns take their shares in schedule order."""
        last = self._n_nodes * len(self._streams) if last is None else last
        n_nodes = last - first
        buffer = into or Flows.empty(n_nodes, self._n_flows, len(self.feature_names))
        flows, hit = buffer.of(first, last), self._traits_of(first, last).hit
        active, bounds = [], []
        upper = np.zeros(n_nodes, dtype=np.float32)
        for index, campaign in enumerate(self._settings.campaigns):
            if not campaign.start <= step < campaign.start + campaign.duration:
                continue
            if campaign.spread == "worm":
                assert infected is not None, "worm campaigns require `infected`"
                targeted = infected[index]
            else:
                targeted = hit[:, index]
            upper = upper + targeted * np.float32(campaign.flow_share)
            active.append(index)
            bounds.append(upper)
        bound = np.stack(bounds, axis=1) if bounds else np.zeros((n_nodes, 0), dtype=np.float32)
        shift = self._shift(step, first, last)
        self._draw("traffic", step, first, flows, bound, np.array(active, dtype=np.int64), shift)
        return flows

    def references(self) -> Floats:
        """Return flows of each campaign `[n_campaigns, 64, n_features]`, replicate by replicate."""
        profiles, n_campaigns = self._profiles, len(self.targets)
        shape = n_campaigns, REFERENCE_FLOWS, len(self.feature_names)
        z = np.stack(
            [
                streams.generator("reference").standard_normal(shape, dtype=np.float32)
                for streams in self._streams
            ]
        )
        rows = np.arange(n_campaigns) + profiles.n_services
        x = profiles.mean[rows][:, None] + profiles.sd[rows][:, None] * z
        clipped: Floats = np.clip(x, profiles.low, profiles.high)
        return clipped.reshape(-1, *shape[1:])

    def describe(self, step: int, flows: Flows, rows: Array, columns: Array) -> FlowRecords:
        """Return flow records. Each campaign has a few attacker addresses, starting at 203.0.113.0."""
        profiles, types = self._profiles, (np.int64, np.uint32, np.uint32, np.int64, np.uint8)
        arrays: Any = [np.empty(len(rows), dtype) for dtype in types]
        _describe(
            step, flows.first, self._n_nodes, np.asarray(rows), np.asarray(columns), flows.origin, flows.x,
            profiles.protocol, profiles.n_services, profiles.bytes_scale, profiles.bytes_location,
            *arrays,
        )  # fmt: skip
        return FlowRecords(*arrays)

    def _draw(
        self,
        purpose: Purpose,
        step: int,
        first: int,
        flows: Flows,
        bound: Floats,
        active: Ints,
        shift: Floats | None,
    ) -> None:
        n_nodes, _, n_features = flows.x.shape
        traits, profiles = self._traits_of(first, first + n_nodes), self._profiles
        _draw_flows(
            flows.x.transpose(0, 2, 1), flows.y, flows.origin, first, step, self._n_nodes,
            self._keys[purpose], traits.cumulative, bound, active, self._family,
            profiles.mean, profiles.sd, profiles.low, profiles.high,
            np.zeros((0, n_features), dtype=np.float32) if shift is None else shift,
        )  # fmt: skip

    def _shift(self, step: int, first: int, last: int) -> Floats | None:
        """Return each node's feature offset from drift and the daily cycle, or None if both are off."""
        settings = self._settings
        if settings.drift == 0 and settings.day_amplitude == 0:
            return None
        drifted = self._traits_of(first, last).direction * (settings.drift * step / 1_000)
        day = settings.day_amplitude * np.sin(
            2 * np.pi * (step % settings.day_steps) / settings.day_steps
        )
        shift: Floats = (drifted + self._profiles.is_volume * day).astype(np.float32)
        return shift

    def _traits_of(self, first: int, last: int) -> _Traits:
        """Return the nodes' fixed traits, sampled on first use."""
        traits = self._traits.get((first, last))
        if traits is None:
            drawn, n = [], self._n_nodes
            for r in range(first // n, -(-last // n)):  # the replicates that these nodes belong to
                streams, a, b = self._streams[r], max(first - r * n, 0), min(last - r * n, n)
                direction = streams.normals("drift", b - a, len(self.feature_names), first=a)
                mixture, hit = self._mixture(streams, a, b), self._hit(streams, a, b)
                drawn.append((mixture, hit, np.sign(direction)))
            traits = _Traits(*map(np.concatenate, zip(*drawn, strict=True)))
            self._traits[first, last] = traits
        return traits

    def _mixture(self, streams: Streams, first: int, last: int) -> Floats:
        """Return the cumulative shares of all services but the last `[n_nodes, n_services - 1]`."""
        if not isinstance(self._settings, SyntheticTraffic):
            return np.zeros((last - first, 0), dtype=np.float32)
        alpha = np.full(self._profiles.n_services, self._settings.mixture_alpha)
        mixture = streams.mixtures(alpha, first, last)
        return np.cumsum(mixture, axis=1)[:, :-1].astype(np.float32)

    def _hit(self, streams: Streams, first: int, last: int) -> Mask:
        """Return which nodes the static campaigns hit `[n_nodes, n_campaigns]`."""
        share = np.array([c.node_share for c in self._settings.campaigns])
        hit: Mask = streams.uniforms("campaign", last - first, len(share), first=first) < share
        return hit


class _Traits(NamedTuple):
    """Node properties that are fixed for a whole run."""

    cumulative: Floats
    hit: Mask
    direction: Floats


@njit(cache=True, nogil=True)
def _draw_flows(
    x: Any, y: Any, origin: Any, first: int, step: int, nodes: int, keys: Any, cumulative: Any,
    bound: Any, active: Any, family: Any, mean: Any, sd: Any, low: Any, high: Any, shift: Any,
) -> None:  # fmt: skip
    """Write the flows of rows from `first` on into x `[n_nodes, n_features, n_flows]`.

    `nodes` is the number of nodes per replicate. Working node by node keeps the random words in the
    CPU cache.
    """
    n_nodes, n_features, n_flows = x.shape
    words = np.empty((1, (n_features + _NORMALS + WORDS - 1) // WORDS, WORDS, n_flows), np.uint32)
    for i in range(n_nodes):
        replicate, node = (first + i) // nodes, (first + i) % nodes
        k0, k1 = keys[replicate, 0], keys[replicate, 1]
        fill_words(words, node, step, k0, k1)
        fill_normals(x[i : i + 1], words, _NORMALS, node, step, k0, k1)
        _choose_origins(y[i], origin[i], words[0, 0], cumulative[i], bound[i], active, family)
        for d in range(n_features):
            add = shift[i, d] if shift.shape[0] > 0 else float32(0)
            lowest, highest = low[d], high[d]
            row, source = x[i, d], origin[i]
            for b in range(n_flows):
                value = mean[source[b], d] + sd[source[b], d] * row[b] + add
                row[b] = min(max(value, lowest), highest)


@njit(cache=True, nogil=True)
def _choose_origins(
    y: Any, origin: Any, words: Any, cumulative: Any, bound: Any, active: Any, family: Any
) -> None:
    """Write the service or campaign, and the label, of each of a node's flows."""
    n_flows, n_above, n_active = y.shape[0], cumulative.shape[0], active.shape[0]
    pick, attack = words[_PICK], words[_ATTACK]
    unit = float32(2.0**-24)
    for b in range(n_flows):
        u = float32(np.int32(pick[b] >> uint32(8))) * unit
        service = 0
        for k in range(n_above):
            service += u >= cumulative[k]
        origin[b] = service
        y[b] = 0
    if n_active == 0 or bound[n_active - 1] == 0:
        return
    for b in range(n_flows):
        u = float32(np.int32(attack[b] >> uint32(8))) * unit
        for k in range(n_active):
            if u < bound[k]:
                origin[b] = n_above + 1 + active[k]
                y[b] = family[active[k]]
                break


@njit(cache=True, nogil=True)
def _describe(
    step: int, first: int, nodes: int, rows: Any, columns: Any, origin: Any, x: Any, protocols: Any,
    n_services: int, bytes_scale: Any, bytes_location: Any, timestamp: Any, source_ip: Any,
    destination_ip: Any, bytes_transferred: Any, protocol: Any,
) -> None:  # fmt: skip
    """Write the records of the flows at (rows, columns)."""
    for k in range(rows.shape[0]):
        i, b = rows[k], columns[k]
        node, row = (first + i) % nodes, origin[i, b]
        noise = mix(mix(mix(np.uint64(0), np.uint64(node)), np.uint64(b)), np.uint64(step))
        offset_ms = (noise >> np.uint64(20)) % np.uint64(STEP_MILLISECONDS)
        timestamp[k] = step * STEP_MILLISECONDS + np.int64(offset_ms)
        if row >= n_services:
            pick = np.int64(noise % np.uint64(ATTACKERS_PER_CAMPAIGN))
            source_ip[k] = ATTACKERS + (row - n_services) * ATTACKERS_PER_CAMPAIGN + pick
        else:
            source_ip[k] = CLIENTS + np.int64(noise % np.uint64(1 << 17))
        destination_ip[k] = NODES + node
        digits = min(float64(x[i, b, 0]) * bytes_scale + bytes_location, 15.0)
        bytes_transferred[k] = np.int64(np.rint(10.0**digits))
        protocol[k] = protocols[row]
