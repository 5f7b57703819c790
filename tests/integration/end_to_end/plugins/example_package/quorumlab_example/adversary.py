"""An adversary: rejects all proposals of other nodes."""

from typing import Literal

import numpy as np

from quorumlab import Share
from quorumlab.network import Adversary, AdversaryBase, Ballot, Plugin


class SaboteurAdversary(AdversaryBase):
    """Rejects what others propose, and accepts what it has proposed itself."""

    kind: Literal["saboteur"] = "saboteur"
    spite: Share = 1.0
    """Probability that it rejects what it would have accepted."""


class Saboteur(Adversary):
    def __init__(self, config):
        self.spite = config.spite

    def ballots(self, opinion, *, own, by_malicious, uniforms):
        spiteful = np.where(uniforms < self.spite, Ballot.REJECT, opinion)
        return np.where(own, Ballot.ACCEPT, spiteful).astype(np.uint8)


PLUGIN = Plugin(config=SaboteurAdversary, make=Saboteur)
