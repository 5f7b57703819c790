"""Settings for consensus, adversaries, signatures, voting and interventions."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from pydantic import Discriminator, Field, SerializeAsAny

from quorumlab.sim_core.built_in.engine.plugins import or_plugin
from quorumlab.sim_core.schema import Added, Frozen, Positive, Share, is_added


class ConsensusBase(Frozen):
    """Common settings of consensus rules."""

    min_turnout: Share = 0.5
    """The share of the registered voters that must vote. If fewer vote, the proposal expires."""
    vote_deadline: int = Field(5, ge=1, le=10_000)
    """A proposal is decided after at most so many steps."""
    committee: int | None = Field(None, ge=1)
    """The number of voters that the model draws for each proposal. By default, all nodes vote, or
    100 nodes if the network has more than 1,000."""


class ShareBase(ConsensusBase):
    """Common settings of rules based on vote shares."""

    base: Literal["cast", "all"] = "cast"
    """Whether the share of accepting votes refers to the votes that were `cast`, or to `all`
    registered voters."""


class MajorityConsensus(ShareBase):
    """More than half accept."""

    kind: Literal["majority"] = "majority"


class SupermajorityConsensus(ShareBase):
    """At least a given share accepts."""

    kind: Literal["supermajority"] = "supermajority"
    share: float = Field(2 / 3, gt=0.5, le=1)
    """The share of the votes that must accept a proposal."""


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
    """The share of the nodes that are malicious."""
    count: Added[int | None] = Field(None, ge=0)
    """The number of malicious nodes. If you set it, `share` has no effect."""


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
    """The probability that a malicious node accepts a proposal."""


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
    """The mean reputation at which a sleeper starts to collude."""


class SybilAdversary(AdversaryBase):
    """Colluders that all join the network at a later step."""

    kind: Literal["sybil"] = "sybil"
    join_step: int = Field(30, ge=1)
    """The step at which the sybils join the network."""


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
    """A node proposes a signature only if it has flagged at least so many flows that its blacklist
    does not match."""
    cooldown_steps: int = Field(10, ge=0, le=100_000)
    """A node waits at least so many steps between two proposals."""
    match_radius: Positive = 2.0
    """A flow matches a signature if its scaled root mean square distance to the signature's
    centroid is at most this."""
    min_scale: Added[Positive] = 0.5
    """The smallest scale that a feature of a signature can have. Without this limit, a few equal
    flows would give a signature that matches nothing else."""


class VotingConfig(Frozen):
    """How honest nodes vote on a signature."""

    mode: Literal["detector", "competence"] = "detector"
    """With `detector`, a node judges a signature by its own detector and its recent flows. With
    `competence`, it votes correctly with a fixed probability."""
    competence: Share = 0.8
    """The probability of a correct vote in the mode `competence`."""
    max_benign_coverage: Share = 0.05
    """A node rejects signatures that match more than this share of its recent flows."""
    unseen: Literal["judge", "abstain"] = "judge"
    """Whether a node still votes (`judge`) or does not (`abstain`), if too few of its recent flows
    are near the signature's centroid."""
    unseen_neighbours: Added[int] = Field(3, ge=1, le=32)
    """A node counts a centroid as seen if at least so many of its recent flows are near it."""
    unseen_radius: Added[Positive] = 4.0
    """A flow counts as near a centroid up to this scaled root mean square distance."""
    min_history: Added[int] = Field(8, ge=0, le=32)
    """A node abstains if it has fewer recent flows than this."""


SECTIONS = ("consensus", "adversary", "voting", "signature")
"""Sections that an intervention can replace."""


class InterventionConfig(Frozen):
    """A change of policy during a run.

    Each section you set replaces the whole original section.
    """

    step: int | None = Field(None, ge=1, le=10_000_000)
    """The first step with the new policy. With null, the policy never changes. A step at or beyond
    the horizon takes effect only if you extend the run."""
    consensus: ConsensusConfig | None = None
    """The new consensus rule, which must have the same number of voters. Null keeps the original
    rule."""
    adversary: AdversaryConfig | None = None
    """The new adversary. Null keeps the original adversary. Neither of the two may be `sybil`."""
    voting: VotingConfig | None = None
    """The new section `voting`. Null keeps the original section."""
    signature: SignatureConfig | None = None
    """The new section `signature`. Null keeps the original section."""

    @property
    def replaced(self) -> dict[str, Any]:
        """The sections that are replaced, by name."""
        found = {name: getattr(self, name) for name in SECTIONS}
        return {name: section for name, section in found.items() if section is not None}
