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
    """The number of each node's neighbours on the ring, half of them on each side."""


class LatticeTopology(Frozen):
    """Cells of a torus; neighbours are the nodes in the same cell and the 8 around it (Moore)."""

    kind: Literal["lattice"] = "lattice"
    width: Added[int | None] = Field(None, ge=3, le=1_000_000)
    """The number of cells in a row. The default is the square root of the number of nodes, rounded
    up."""
    walk_rate: Share = 0.0
    """The probability that a node moves to one of the 8 adjacent cells in a step."""


class SmallWorldTopology(Frozen):
    """Ring with rewired edges (Watts and Strogatz 1998)."""

    kind: Literal["small_world"] = "small_world"
    neighbours: int = Field(4, ge=2, le=10_000, multiple_of=2)
    """The number of each node's neighbours on the ring, half of them on each side."""
    rewire: Share = 0.1
    """The probability that an edge is rewired."""


class ScaleFreeTopology(Frozen):
    """Preferential attachment (Barabási and Albert 1999)."""

    kind: Literal["scale_free"] = "scale_free"
    attachments: int = Field(2, ge=1, le=10_000)
    """The number of edges with which each new node attaches to the graph."""


class RandomTopology(Frozen):
    """Every pair is joined with the same probability (Erdős and Rényi 1959; Gilbert 1959)."""

    kind: Literal["random"] = "random"
    mean_degree: float = Field(8.0, gt=0, le=10_000)
    """The expected number of a node's neighbours."""


class EdgeListTopology(Frozen):
    """A graph read from an edge list file."""

    kind: Literal["edge_list"] = "edge_list"
    path: str | None = None
    """A text file with one edge in each line: two node numbers, counted from 0, with a comma or
    spaces between them."""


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
    """A decision spreads for at most so many steps, even if some nodes stay down."""


class LedgerDissemination(DisseminationBase):
    """All nodes read the shared ledger in the next step."""

    kind: Literal["ledger"] = "ledger"


class MessageDissemination(DisseminationBase):
    """Common settings of message-based dissemination."""

    latency: int = Field(0, ge=0, le=1_000)
    """The number of extra steps that a message takes to arrive."""
    loss: float = Field(0.0, ge=0, lt=1)
    """The probability that an exchange between two nodes is lost."""
    batch: int = Field(10, ge=1, le=100_000)
    """The largest number of proposals and decisions in one message."""


class GossipBase(MessageDissemination):
    """Common settings of gossip protocols."""

    fanout: int = Field(1, ge=1, le=1_000)
    """The number of neighbours that a node contacts in a step."""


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
