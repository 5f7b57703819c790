"""The settings of the network model. `NetworkConfig` has all sections, and checks that they fit.

A section with several choices, such as `detector`, has a class for each choice. The key `kind`
selects the class, and the file in `conf/` sets that key. All these values are in the run key, so a
new field must be marked as `Added` (`sim_core/schema.py`).
"""

from __future__ import annotations

from typing import Literal

from pydantic import Field, model_validator

from quorumlab.sim_core.built_in.engine.settings.communication import (
    CompleteTopology,
    DisseminationConfig,
    LedgerDissemination,
    TopologyConfig,
)
from quorumlab.sim_core.built_in.engine.settings.detectors import (
    DetectorBase,
    DetectorConfig,
    ZScoreDetector,
)
from quorumlab.sim_core.built_in.engine.settings.protocol import (
    SECTIONS,
    AdversaryBase,
    AdversaryConfig,
    ConsensusConfig,
    InterventionConfig,
    MajorityConsensus,
    NoAdversary,
    SignatureConfig,
    VotingConfig,
    malicious_count,
)
from quorumlab.sim_core.built_in.engine.settings.traffic import SyntheticTraffic, TrafficConfig
from quorumlab.sim_core.schema import (
    Added,
    Frozen,
    ModelSettings,
    PositiveShare,
    Share,
    StepsSection,
)

__all__ = ["AdversaryBase", "DetectorBase", "InterventionConfig", "NetworkConfig"]
MAX_FLOODED_CLIQUE = 5_000


class SimulationConfig(StepsSection):
    """The size of one run."""

    nodes: int = Field(100, ge=1, le=1_000_000)
    """The number of nodes in the network."""
    flows_per_node: int = Field(20, ge=1, le=100_000)
    """The number of flows that each node sees in a step."""
    activation: Literal["simultaneous", "random", "priority"] = "simultaneous"
    """The order in which the model processes the proposals of one step: by node number
    (`simultaneous`), in a new `random` order in each step, or with the highest reputation first
    (`priority`)."""


class ResponseConfig(Frozen):
    """Blocking of traffic that matches confirmed signatures."""

    blacklist_capacity: int = Field(16, ge=1, le=4_096)
    """The largest number of signatures in a node's blacklist. If the blacklist is full, the node
    drops its oldest signature."""


class ChurnConfig(Frozen):
    """Node crashes and recoveries. A node keeps its state across a crash."""

    crash_rate: Share = 0.0
    """The probability that a node crashes in a step."""
    recovery_rate: PositiveShare = 0.1
    """The probability that a crashed node recovers in a step."""


class MetricsConfig(Frozen):
    """Measurement period of a run."""

    from_step: int = Field(0, ge=0)
    """The first step that counts in a run's metrics."""
    auroc_every: Added[int] = Field(10, ge=1)
    """The model computes the AUROC of a step only every so many steps, because that needs a
    histogram of all scores."""


class NetworkConfig(ModelSettings):
    """Network settings. Together with seed and replicate, they determine a run's result."""

    model: Literal["network"] = "network"
    """Name of the model."""
    simulation: SimulationConfig = SimulationConfig()
    traffic: TrafficConfig = SyntheticTraffic()
    detector: DetectorConfig = ZScoreDetector()
    topology: TopologyConfig = CompleteTopology()
    dissemination: DisseminationConfig = LedgerDissemination()
    consensus: ConsensusConfig = MajorityConsensus()
    adversary: AdversaryConfig = NoAdversary()
    signature: SignatureConfig = SignatureConfig()
    voting: VotingConfig = VotingConfig()
    response: ResponseConfig = ResponseConfig()
    churn: ChurnConfig = ChurnConfig()
    metrics: MetricsConfig = MetricsConfig()
    intervention: InterventionConfig = InterventionConfig()

    @property
    def n_voters(self) -> int:
        """Maximum voters per proposal: the committee size, or 1 if isolated or centralised."""
        if self.dissemination.kind in ("none", "centralised"):
            return 1
        n_nodes = self.simulation.nodes
        return min(n_nodes, self.consensus.committee or (100 if n_nodes > 1_000 else n_nodes))

    def at_step(self, step: int) -> NetworkConfig:
        """Return the settings in effect at a step, with the intervention applied if it has started.

        The returned settings have no intervention.
        """
        change = self.intervention
        if change.step is None:
            return self
        replaced = change.replaced if step >= change.step else {}
        return self.model_copy(update={**replaced, "intervention": InterventionConfig()})

    @model_validator(mode="after")
    def _check_sizes(self) -> NetworkConfig:
        n_nodes, topology = self.simulation.nodes, self.topology
        flooded = topology.kind == "complete" and self.dissemination.kind == "flood"
        if flooded and n_nodes > MAX_FLOODED_CLIQUE:
            raise ValueError(
                f"dissemination=flood over topology=complete sends {n_nodes} x {n_nodes - 1} "
                f"messages per proposal. Above {MAX_FLOODED_CLIQUE} nodes, choose another topology"
            )
        for name in ("neighbours", "attachments"):
            wanted = getattr(topology, name, 0)
            if wanted >= n_nodes and n_nodes > 1:
                raise ValueError(
                    f"topology.{name} is {wanted}, but a node of simulation.nodes={n_nodes} has "
                    f"only {n_nodes - 1} others"
                )
        return self

    @model_validator(mode="after")
    def _check_malicious_count(self) -> NetworkConfig:
        n_nodes = self.simulation.nodes
        sections = {
            "adversary": self.adversary,
            "intervention.adversary": self.intervention.adversary,
        }
        for key, adversary in sections.items():
            if (count := malicious_count(adversary, n_nodes)) > n_nodes:
                raise ValueError(f"{key}.count={count} is more than simulation.nodes={n_nodes}")
        return self

    @model_validator(mode="after")
    def _check_intervention_complete(self) -> NetworkConfig:
        change = self.intervention
        names = ", ".join(f"intervention.{name}" for name in SECTIONS)
        if change.step is not None and not change.replaced:
            raise ValueError(
                f"intervention.step={change.step} replaces nothing: set one of {names}"
            )
        if change.step is None and change.replaced:
            given = ", ".join(f"intervention.{name}" for name in change.replaced)
            raise ValueError(f"{given} has no start step: set intervention.step")
        return self

    @model_validator(mode="after")
    def _check_intervention_compatible(self) -> NetworkConfig:
        change = self.intervention
        kinds = [self.adversary.kind, change.adversary.kind if change.adversary else None]
        if "sybil" in kinds and (change.replaced or change.step is not None):
            raise ValueError(
                "adversary=sybil has its own join_step and cannot be combined with an intervention. "
                "Use adversary=colluder, which behaves like sybils that have joined"
            )
        if change.consensus is not None:
            after = self.model_copy(update={"consensus": change.consensus})
            if after.n_voters != self.n_voters:
                raise ValueError(
                    f"intervention.consensus changes the voters per proposal from {self.n_voters} to "
                    f"{after.n_voters}, but open proposals keep their committees. "
                    f"Set intervention.consensus.committee={self.n_voters}"
                )
        return self
