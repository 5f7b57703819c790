"""Topology and dissemination settings."""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import Field

from quorumlab.sim_core.schema import Added, Frozen, Share


class CompleteTopology(Frozen):
    """Every node is every other node's neighbour."""

    kind: Literal["complete"] = "complete"


class RingTopology(Frozen):
    """Nodes on a ring."""

    kind: Literal["ring"] = "ring"
    neighbours: int = Field(2, ge=2, le=10_000, multiple_of=2)
    """Neighbours of each node on the ring, half on each side."""


class LatticeTopology(Frozen):
    """Cells of a torus; neighbours are the nodes in the same cell and the 8 around it (Moore)."""

    kind: Literal["lattice"] = "lattice"
    width: Added[int | None] = Field(None, ge=3, le=1_000_000)
    """Cells in a row. Defaults to the square root of the number of nodes, rounded up."""
    walk_rate: Share = 0.0
    """Probability that a node moves to one of the 8 adjacent cells, per step."""


class SmallWorldTopology(Frozen):
    """Ring with rewired edges (Watts and Strogatz 1998)."""

    kind: Literal["small_world"] = "small_world"
    neighbours: int = Field(4, ge=2, le=10_000, multiple_of=2)
    """Neighbours of each node on the ring, half on each side."""
    rewire: Share = 0.1
    """Probability that an edge is rewired."""


class ScaleFreeTopology(Frozen):
    """Preferential attachment (Barabási and Albert 1999)."""

    kind: Literal["scale_free"] = "scale_free"
    attachments: int = Field(2, ge=1, le=10_000)
    """Edges of each new node."""


class RandomTopology(Frozen):
    """Every pair is joined with the same probability (Erdős and Rényi 1959; Gilbert 1959)."""

    kind: Literal["random"] = "random"
    mean_degree: float = Field(8.0, gt=0, le=10_000)
    """Expected neighbours of a node."""


class EdgeListTopology(Frozen):
    """A graph read from an edge list file."""

    kind: Literal["edge_list"] = "edge_list"
    path: str | None = None
    """Text file with two node numbers (from 0) per line, separated by a comma or spaces."""


TopologyConfig = Annotated[
    CompleteTopology
    | RingTopology
    | LatticeTopology
    | SmallWorldTopology
    | ScaleFreeTopology
    | RandomTopology
    | EdgeListTopology,
    Field(discriminator="kind"),
]


class DisseminationBase(Frozen):
    """Common settings of dissemination."""

    lifetime: Added[int] = Field(100, ge=1, le=1_000_000)
    """Maximum number of steps that a decision spreads, even if some nodes stay down."""


class LedgerDissemination(DisseminationBase):
    """All nodes read the shared ledger in the next step."""

    kind: Literal["ledger"] = "ledger"


class MessageDissemination(DisseminationBase):
    """Common settings of message-based dissemination."""

    latency: int = Field(0, ge=0, le=1_000)
    """Extra steps that a message takes to arrive."""
    loss: float = Field(0.0, ge=0, lt=1)
    """Probability that an exchange between two nodes is lost."""
    batch: int = Field(10, ge=1, le=100_000)
    """Maximum number of proposals and decisions per message."""


class GossipBase(MessageDissemination):
    """Common settings of gossip protocols."""

    fanout: int = Field(1, ge=1, le=1_000)
    """Neighbours that a node contacts per step."""


class PushDissemination(GossipBase):
    """Nodes send the updates they have to random neighbours."""

    kind: Literal["push"] = "push"


class PullDissemination(GossipBase):
    """Nodes fetch missing updates from random neighbours."""

    kind: Literal["pull"] = "pull"


class PushPullDissemination(GossipBase):
    """Nodes exchange missing updates with random neighbours, in both directions."""

    kind: Literal["push_pull"] = "push_pull"


class FloodDissemination(MessageDissemination):
    """Nodes forward each new update once to all neighbours, in the next step."""

    kind: Literal["flood"] = "flood"


class NoDissemination(DisseminationBase):
    """Isolated baseline: each node decides on its own signatures and shares nothing."""

    kind: Literal["none"] = "none"


class CentralisedDissemination(DisseminationBase):
    """Centralised baseline: one trusted detector sees all traffic and decides alone."""

    kind: Literal["centralised"] = "centralised"


DisseminationConfig = Annotated[
    LedgerDissemination
    | PushDissemination
    | PullDissemination
    | PushPullDissemination
    | FloodDissemination
    | NoDissemination
    | CentralisedDissemination,
    Field(discriminator="kind"),
]
