"""Settings for consensus, adversaries, signatures, voting and interventions."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from pydantic import Discriminator, Field, SerializeAsAny

from quorumlab.sim_core.built_in.engine.plugins import or_plugin
from quorumlab.sim_core.schema import Added, Frozen, Positive, Share, is_added


class ConsensusBase(Frozen):
    """Common settings of consensus rules."""

    min_turnout: Share = 0.5
    """Minimum share of registered voters that must vote. Below it, the proposal expires."""
    vote_deadline: int = Field(5, ge=1, le=10_000)
    """Maximum number of steps until a proposal is decided."""
    committee: int | None = Field(None, ge=1)
    """Number of voters sampled for each proposal. Defaults to all nodes, or 100 in networks of more
    than 1,000 nodes."""


class ShareBase(ConsensusBase):
    """Common settings of rules based on vote shares."""

    base: Literal["cast", "all"] = "cast"
    """Denominator of the vote share: votes `cast`, or `all` registered voters."""


class MajorityConsensus(ShareBase):
    """More than half accept."""

    kind: Literal["majority"] = "majority"


class SupermajorityConsensus(ShareBase):
    """At least a given share accepts."""

    kind: Literal["supermajority"] = "supermajority"
    share: float = Field(2 / 3, gt=0.5, le=1)
    """Share that must accept."""


class WeightedConsensus(ShareBase):
    """More than half accept, votes weighted by the voters' reputation."""

    kind: Literal["weighted"] = "weighted"


class BftConsensus(ConsensusBase):
    """Byzantine quorum: floor((n + f) / 2) + 1 of n registered voters, f = floor((n - 1) / 3).

    A one-shot quorum without equivocation (Lamport, Shostak and Pease 1982; Malkhi and Reiter 1998),
    not a replicated state machine.
    """

    kind: Literal["bft"] = "bft"


ConsensusConfig = Annotated[
    MajorityConsensus | SupermajorityConsensus | WeightedConsensus | BftConsensus,
    Field(discriminator="kind"),
]


class NoAdversary(Frozen):
    """All nodes are honest."""

    kind: Literal["none"] = "none"


class AdversaryBase(Frozen):
    """Common settings of adversaries."""

    share: Share = 0.2
    """Share of nodes that are malicious."""
    count: Added[int | None] = Field(None, ge=0)
    """Number of malicious nodes. If set, it replaces `share`."""


def malicious_count(adversary: Frozen | None, n_nodes: int) -> int:
    """Return how many nodes are malicious. A `count` that a plug-in declares itself has no part in it."""
    if not isinstance(adversary, AdversaryBase):
        return 0
    if adversary.count is not None and is_added(adversary, "count"):
        return adversary.count
    return round(adversary.share * n_nodes)


class SilentAdversary(AdversaryBase):
    """Never proposes, never votes."""

    kind: Literal["silent"] = "silent"


class RandomVoterAdversary(AdversaryBase):
    """Accepts or rejects at random."""

    kind: Literal["random_voter"] = "random_voter"
    accept_probability: Added[Share] = 0.5
    """Probability that it accepts."""


class FlipperAdversary(AdversaryBase):
    """Votes the opposite of what its own detector says."""

    kind: Literal["flipper"] = "flipper"


class PoisonerAdversary(AdversaryBase):
    """Proposes signatures of its own benign traffic, to get that traffic blocked."""

    kind: Literal["poisoner"] = "poisoner"


class ColluderAdversary(AdversaryBase):
    """Poisoners that accept each other's proposals and reject all others."""

    kind: Literal["colluder"] = "colluder"


class SleeperAdversary(AdversaryBase):
    """Honest until its reputation is high, then colludes permanently."""

    kind: Literal["sleeper"] = "sleeper"
    wake_reputation: float = Field(0.8, gt=0, lt=1)
    """Mean reputation at which a sleeper starts to collude."""


class SybilAdversary(AdversaryBase):
    """Colluders that all join the network at a later step."""

    kind: Literal["sybil"] = "sybil"
    join_step: int = Field(30, ge=1)
    """Step at which the sybils join the network."""


AdversaryConfig = SerializeAsAny[
    Annotated[
        NoAdversary
        | SilentAdversary
        | RandomVoterAdversary
        | FlipperAdversary
        | PoisonerAdversary
        | ColluderAdversary
        | SleeperAdversary
        | SybilAdversary,
        Discriminator("kind"),
        or_plugin("adversary"),
    ]
]


class SignatureConfig(Frozen):
    """Creation and matching of attack signatures."""

    min_support: int = Field(3, ge=1, le=1_000)
    """Minimum number of flagged flows, not already blacklisted, for a proposal."""
    cooldown_steps: int = Field(10, ge=0, le=100_000)
    """Minimum steps between two proposals from one node."""
    match_radius: Positive = 2.0
    """A flow matches if its scaled root mean square distance to the centroid is at most this."""
    min_scale: Added[Positive] = 0.5
    """Minimum scale of a feature. Without it, a few equal flows would give a signature that matches
    nothing else."""


class VotingConfig(Frozen):
    """How honest nodes vote on a signature."""

    mode: Literal["detector", "competence"] = "detector"
    """`detector` uses the node's detector and recent flows; `competence` votes correctly with a
    fixed probability."""
    competence: Share = 0.8
    """Probability of a correct vote in `competence` mode."""
    max_benign_coverage: Share = 0.05
    """A node rejects signatures that match more than this share of its recent flows."""
    unseen: Literal["judge", "abstain"] = "judge"
    """Whether a node votes (`judge`) or abstains when too few recent flows are near the centroid."""
    unseen_neighbours: Added[int] = Field(3, ge=1, le=32)
    """Recent flows that must be near a centroid for it to count as seen."""
    unseen_radius: Added[Positive] = 4.0
    """Largest scaled root mean square distance that counts as near."""
    min_history: Added[int] = Field(8, ge=0, le=32)
    """A node with fewer recent flows abstains."""


SECTIONS = ("consensus", "adversary", "voting", "signature")
"""Sections that an intervention can replace."""


class InterventionConfig(Frozen):
    """A change of policy during a run.

    Each section you set replaces the whole original section.
    """

    step: int | None = Field(None, ge=1, le=10_000_000)
    """First step with the new policy. Null means never. A step at or beyond the horizon takes
    effect only if you extend the run."""
    consensus: ConsensusConfig | None = None
    """New consensus rule, with the same number of voters. Null keeps the original."""
    adversary: AdversaryConfig | None = None
    """New adversary. Null keeps the original. Neither may be `sybil`."""
    voting: VotingConfig | None = None
    """New `voting` section. Null keeps the original."""
    signature: SignatureConfig | None = None
    """New `signature` section. Null keeps the original."""

    @property
    def replaced(self) -> dict[str, Any]:
        """The sections that are replaced, by name."""
        found = {name: getattr(self, name) for name in SECTIONS}
        return {name: section for name, section in found.items() if section is not None}
