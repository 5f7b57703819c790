"""Random small configurations with strong campaigns and low thresholds."""

from __future__ import annotations

from typing import Any

from hypothesis import strategies as st

from quorumlab.sim_core.built_in.engine.adversaries import ADVERSARIES
from quorumlab.sim_core.built_in.engine.consensus import RULES
from quorumlab.sim_core.built_in.engine.detectors import DETECTORS
from quorumlab.sim_core.built_in.engine.dissemination import DISSEMINATIONS
from quorumlab.sim_core.built_in.engine.settings.traffic import ATTACK_FAMILIES
from quorumlab.sim_core.built_in.engine.topology import TOPOLOGIES

Groups = dict[str, Any]
Strategy = st.SearchStrategy[Any]


def shares(low: float, high: float) -> Strategy:
    """Return a strategy of numbers with few digits, both ends included."""
    return st.integers(0, 16).map(lambda k: round(low + (high - low) * k / 16, 3))


def sometimes(common: Any, rare: Strategy) -> Strategy:
    """Return a strategy of a fixed value half of the time."""
    return st.just(common) | rare


def mostly(common: Strategy, rare: Strategy) -> Strategy:
    """Return a strategy that draws from the second one in ten times."""
    return st.integers(0, 9).flatmap(lambda k: common if k else rare)


def group(**values: Any) -> Strategy:
    """Return a strategy of a group of settings, each a strategy or a fixed value."""
    found = {k: v if isinstance(v, st.SearchStrategy) else st.just(v) for k, v in values.items()}
    return st.fixed_dictionaries(found)


CAMPAIGN = group(
    family=st.sampled_from(ATTACK_FAMILIES),
    start=mostly(st.integers(0, 5), st.just(20)),
    duration=st.integers(1, 12),
    node_share=shares(0.2, 1),
    flow_share=shares(0.1, 1),
    intensity=shares(0.5, 8),
    spread=st.sampled_from(("static", "static", "worm")),
    first_infected=st.integers(1, 3),
    transmission=shares(0, 1),
    infectious_steps=st.none() | st.integers(1, 4),
)
TRAFFIC: Groups = {
    "warmup_flows": st.integers(16, 48),
    "campaigns": st.lists(CAMPAIGN, min_size=1, max_size=3),
    "drift": sometimes(0.0, shares(1, 50)),
    "day_amplitude": sometimes(0.0, shares(0.1, 2)),
}
SIGNATURE = group(
    min_support=st.integers(1, 3),
    cooldown_steps=st.integers(0, 4),
    match_radius=shares(0.5, 3.5),
)
VOTING = group(
    mode=st.sampled_from(("detector", "detector", "competence")),
    competence=shares(0.3, 1),
    max_benign_coverage=shares(0, 1),
    unseen=st.sampled_from(("judge", "abstain")),
)
CHURN = group(crash_rate=shares(0.05, 0.6), recovery_rate=shares(0.2, 1))
TYPICAL_SCORE = {
    "zscore": 2.0, "mahalanobis": 2.0, "half_space_trees": 1.0, "isolation_forest": 0.55,
    "ecod": 2.0, "hbos": 2.0, "ewma": 2.0, "cusum": 4.0,
}  # fmt: skip
MOMENTS = {"moments": st.sampled_from(("warmup", "known"))}
RATE = {"learning_rate": shares(0.02, 0.3)}
OF_DETECTORS: dict[str, Groups] = {
    "zscore": {"aggregate": st.sampled_from(("mean_square", "max"))} | MOMENTS | RATE,
    "ewma": {"weight": shares(0.05, 1)} | MOMENTS | RATE,
    "cusum": {"slack": shares(0, 1)} | MOMENTS | RATE,
    "mahalanobis": RATE,
    "hbos": {"bins": st.integers(2, 8)} | RATE,
    "ecod": {"window": st.integers(8, 40)},
    "half_space_trees": {
        "trees": st.integers(1, 4),
        "height": st.integers(1, 4),
        "window": st.integers(8, 40),
    },
    "isolation_forest": {
        "trees": st.integers(1, 6),
        "window": st.integers(8, 40),
        "refit_every": st.integers(1, 4),
    },
}


def detectors(kind: str) -> Strategy:
    threshold = group(
        mode=st.sampled_from(("fixed", "quantile", "calibrated")),
        value=st.sampled_from((0.5, 1.0, 2.0)).map(lambda factor: factor * TYPICAL_SCORE[kind]),
        share=shares(0.02, 0.4),
    )
    learn = st.sampled_from((True, True, True, False))
    return group(kind=kind, learn=learn, threshold=threshold, **OF_DETECTORS[kind])


def topologies(nodes: int) -> Strategy:
    even = st.integers(1, max(1, (nodes - 1) // 2)).map(lambda k: 2 * k)
    own: dict[str, Groups] = {
        "ring": {"neighbours": even},
        "small_world": {"neighbours": even, "rewire": shares(0, 1)},
        "scale_free": {"attachments": st.integers(1, max(1, min(3, nodes - 1)))},
        "random": {"mean_degree": shares(1, 6)},
        "lattice": {"walk_rate": sometimes(0.0, shares(0.2, 1))},
    }
    too_small = ("ring", "small_world", "scale_free") if nodes < 3 else ()
    kinds = st.sampled_from([kind for kind in TOPOLOGIES if kind not in too_small])
    return kinds.flatmap(lambda kind: group(kind=kind, **own.get(kind, {})))


def disseminations(kind: str) -> Strategy:
    own: Groups = {"lifetime": sometimes(100, st.integers(1, 4))}
    if kind in ("push", "pull", "push_pull", "flood"):
        own["latency"] = sometimes(0, st.integers(1, 3))
        own["loss"] = sometimes(0.0, shares(0.1, 0.8))
        own["batch"] = st.integers(1, 4)
    if kind in ("push", "pull", "push_pull"):
        own["fanout"] = st.integers(1, 4)
    return group(kind=kind, **own)


def rules(committee: Any) -> Strategy:
    own: dict[str, Groups] = {kind: {"base": st.sampled_from(("cast", "all"))} for kind in RULES}
    own["bft"] = {}
    own["supermajority"]["share"] = st.sampled_from((0.55, 0.6, 2 / 3, 0.75, 1.0))
    common: Groups = {
        "min_turnout": sometimes(0.0, shares(0, 1)),
        "vote_deadline": st.integers(1, 6),
        "committee": committee,
    }
    return st.sampled_from(list(RULES)).flatmap(lambda k: group(kind=k, **common, **own[k]))


def adversaries(nodes: int, kind: str) -> Strategy:
    own: dict[str, Groups] = {
        "sleeper": {"wake_reputation": shares(0.5, 0.75)},
        "sybil": {
            "join_step": st.integers(1, 9),
            "share": st.integers(1, min(nodes, nodes // 2 + 1)).map(
                lambda k: k / nodes
            ),  # somebody is there before
        },
    }
    if kind == "none":
        return group(kind=kind)
    common = {"share": shares(0, 1)}
    return group(kind=kind, **common | own.get(kind, {}))


@st.composite
def interventions(draw: st.DrawFn, before: Groups) -> Groups:
    """Return another policy for the midst of a run, of one section at least; none beside sybils."""
    if before["adversary"]["kind"] == "sybil":
        return {}
    nodes, committee = before["simulation"]["nodes"], before["consensus"]["committee"]
    kinds = st.sampled_from([kind for kind in ADVERSARIES if kind != "sybil"])
    sections = {
        "consensus": rules(committee),
        "adversary": kinds.flatmap(lambda kind: adversaries(nodes, kind)),
        "voting": VOTING,
        "signature": SIGNATURE,
    }
    names = draw(st.sets(st.sampled_from(sorted(sections)), min_size=1))
    later = {name: draw(sections[name]) for name in sorted(names)}
    return {"step": draw(st.integers(1, before["simulation"]["steps"]))} | later


@st.composite
def configurations(
    draw: st.DrawFn,
    detector: str | None = None,
    adversary: str | None = None,
    dissemination: str | None = None,
) -> Groups:
    """Return the groups of a configuration; kinds that are not given are drawn."""
    nodes = draw(mostly(st.integers(3, 12), st.integers(1, 2)))
    committee = st.sampled_from((None, 1, 2, 3, nodes // 2 + 1, nodes + 1))
    simulation = group(
        nodes=nodes,
        flows_per_node=mostly(st.integers(4, 12), st.just(1)),
        steps=mostly(st.integers(6, 14), st.integers(2, 5)),
        activation=st.sampled_from(("simultaneous", "random", "priority")),
    )
    synthetic = group(kind="synthetic", mixture_alpha=st.sampled_from((0.2, 1.0, 5.0)), **TRAFFIC)
    groups: Groups = draw(
        group(
            simulation=simulation,
            traffic=synthetic | group(kind="gaussian", features=st.integers(1, 6), **TRAFFIC),
            detector=detectors(detector or draw(st.sampled_from(list(DETECTORS)))),
            topology=topologies(nodes),
            dissemination=disseminations(
                dissemination or draw(st.sampled_from(list(DISSEMINATIONS)))
            ),
            consensus=rules(committee),
            adversary=adversaries(nodes, adversary or draw(st.sampled_from(list(ADVERSARIES)))),
            signature=SIGNATURE,
            voting=VOTING,
            response=group(blacklist_capacity=st.integers(1, 4)),
            churn=sometimes({}, CHURN),
            metrics=group(from_step=st.integers(0, 3)),
        )
    )
    return groups | {"intervention": draw(sometimes({}, interventions(groups)))}


@st.composite
def outbreaks(draw: st.DrawFn) -> Groups:
    """Return a configuration in which nodes become immune while a worm still spreads."""
    groups = draw(configurations("zscore", None, "ledger"))
    worm = draw(CAMPAIGN) | {
        "start": 0, "duration": 14, "spread": "worm", "first_infected": 2, "infectious_steps": None,
        "flow_share": 0.5, "intensity": 6.0, "transmission": draw(shares(0.05, 0.4)),
    }  # fmt: skip
    groups |= {
        "simulation": {"nodes": 12, "flows_per_node": 8, "steps": 12},
        "traffic": {"kind": "gaussian", "features": 3, "campaigns": [worm], "warmup_flows": 32},
        "detector": {"kind": "zscore", "threshold": {"mode": "fixed", "value": 4.0}},
        "topology": draw(topologies(12)),
        "consensus": draw(rules(3)) | {"min_turnout": 0.0, "vote_deadline": 2},
        "signature": groups["signature"] | {"match_radius": 3.5},
        "voting": groups["voting"] | {"unseen": "judge"},
        "intervention": {},
    }
    return groups


@st.composite
def slow_links(draw: st.DrawFn) -> Groups:
    """Return an outbreak in which a decision can be on its way for longer than it lives."""
    groups = draw(outbreaks())
    kind = draw(st.sampled_from(("push", "push_pull", "flood")))
    delays = draw(group(latency=st.integers(2, 3), lifetime=st.integers(1, 2)))
    groups["dissemination"] = draw(disseminations(kind)) | delays
    groups["consensus"] |= {"vote_deadline": 6}
    return groups
