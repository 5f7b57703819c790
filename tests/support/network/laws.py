"""Theoretical results that the model must reproduce, with exact and measured values.

`python -m docs.write_laws` prints them all, and sums them up in docs/built-in/laws.md.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy import special, stats

from quorumlab.sim_core.built_in.engine.metrics import Metrics
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.runs.simulate import RunSpec, simulate
from tests.support.network import theory

FALSE_ALARMS = 0.001
"""Largest probability that a correct model differs in at least one row of a law."""
Steps = Mapping[str, NDArray[Any]]
"""Columns of a run's metrics by step."""


@dataclass(frozen=True)
class Point:
    """A small network and its theoretical values."""

    parameters: str
    exact: tuple[float, ...]
    """A value per quantity of the law."""
    model: NetworkConfig


Measure = Callable[[Point, Metrics, Steps], tuple[Any, ...]]
"""Returns one (successes, trials) pair or one sample value per quantity of a run."""


@dataclass(frozen=True)
class Law:
    """A theoretical result, its test points and its measurement."""

    title: str
    """Name of its row in docs/built-in/laws.md."""
    quantities: tuple[str, ...]
    replicates: int
    points: Callable[[], Iterator[Point]]
    measure: Measure


@dataclass(frozen=True)
class Row:
    """A measured value beside the exact one."""

    parameters: str
    quantity: str
    exact: float
    measured: float
    low: float
    high: float
    n: str

    @property
    def agrees(self) -> bool:
        return self.low <= self.exact <= self.high


def network(
    nodes: int, steps: int, threshold: float, flows: int = 1, **groups: Any
) -> NetworkConfig:
    """Return a network whose detectors know the moments of benign traffic and never learn."""
    detector = {
        "moments": "known",
        "learn": False,
        "threshold": {"mode": "fixed", "value": threshold},
    }
    values = groups | {
        "simulation": {"nodes": nodes, "flows_per_node": flows, "steps": steps},
        "traffic": {"kind": "gaussian", **groups["traffic"]},
        "detector": groups.get("detector", {"kind": "zscore", "aggregate": "max"}) | detector,
    }
    return NetworkConfig.model_validate(values)


def attack(start: int = 0, duration: int = 1_000_000, **settings: Any) -> dict[str, Any]:
    return {"family": "ddos", "start": start, "duration": duration, "flow_share": 1.0, **settings}


def proposals(
    nodes: int,
    steps: int,
    competence: float,
    count: int = 0,
    *,
    malicious: str = "none",
    campaigns: Sequence[dict[str, Any]] = (attack(intensity=20.0),),
    **groups: Any,
) -> NetworkConfig:
    """Return a network in which each proposal is an independent trial of its voters."""
    return network(
        nodes,
        steps,
        threshold=10.0,
        signature={"min_support": 1, "cooldown_steps": 0, "match_radius": 1e-6},
        response={"blacklist_capacity": 1},
        voting={"mode": "competence", "competence": competence},
        adversary={"kind": malicious, "share": count / nodes} if count else {"kind": "none"},
        traffic={"features": 2, "campaigns": campaigns},
        **groups,
    )


def condorcet() -> Iterator[Point]:
    cases = [(n, 200, p, 0) for n in (3, 11, 21) for p in (0.55, 0.6, 0.8)]
    cases += [
        (21, 21, 0.7, 0),
        (21, 21, 0.7, 4),
        (21, 21, 0.7, 8),
        (21, 21, 0.9, 2),
        (21, 21, 0.9, 6),
    ]
    cases += [(21, 21, 0.9, 10), (4, 200, 0.6, 0), (101, 200, 0.48, 0), (10, 10, 0.8, 3)]
    for n, nodes, p, f in cases:
        consensus = {"kind": "majority", "base": "cast", "min_turnout": 0.0, "vote_deadline": 1}
        consensus |= {"committee": n} if nodes > n else {}
        steps = 20 if nodes > n else 100
        model = proposals(nodes, steps, p, f, malicious="colluder", consensus=consensus)
        exact = theory.jury_right(n, p, always_wrong=f)
        yield Point(f"n={n}, p={p}{f', {f} malicious' if f else ''}", (exact,), model)


BYZANTINE = {"kind": "bft", "min_turnout": 0.0, "vote_deadline": 1}


def bft_confirm() -> Iterator[Point]:
    for n, f, p, steps in (
        (4, 1, 0.95, 800), (10, 3, 0.95, 300), (31, 10, 0.95, 100),
        (7, 2, 0.8, 300), (16, 5, 0.9, 300), (12, 2, 0.9, 300),
    ):  # fmt: skip
        model = proposals(n, steps, p, f, malicious="silent", consensus=BYZANTINE)
        exact = theory.bft_confirms(n, f, p, liars_accept=False)
        yield Point(f"n={n}, p={p}, {f} malicious", (exact,), model)


def bft_false_confirm() -> Iterator[Point]:
    for n, nodes, f, p, steps in (
        (4, 4, 1, 0.95, 2500), (7, 7, 2, 0.95, 2500), (10, 10, 3, 0.95, 2500), (7, 7, 2, 0.7, 1000),
        (10, 10, 3, 0.7, 1000), (31, 31, 10, 0.6, 600), (10, 300, 90, 0.95, 100), (10, 300, 100, 0.8, 100),
    ):  # fmt: skip
        committee = BYZANTINE | ({"committee": n} if nodes > n else {})
        model = proposals(
            nodes, steps, p, f, malicious="colluder", consensus=committee, campaigns=[]
        )
        which = f"of {nodes} nodes, {f} malicious" if nodes > n else f"{f} malicious"
        exact = theory.bft_committee_confirms(n, nodes, f, 1 - p)
        yield Point(f"n={n}, p={p}, {which}", (exact,), model)


def confirmed(name: str) -> Measure:
    """Return a measurement: of all decided proposals, those that count as `name`."""
    ends = ("true_confirmations", "false_confirmations", "rejections", "expirations")
    return lambda _, run, __: ((int(run[name] or 0), sum(int(run[end] or 0) for end in ends)),)


RUMOURS = range(0, 225, 45)
"""Steps in which rumours begin; each is over before the next one."""


def gossip() -> Iterator[Point]:
    sizes = ((8, 1.0), (16, 1.0), (32, 1.0), (128, 0.25), (1024, 0.02))
    for kind, n, share, fanout, loss in (
        *((kind, n, share, 1, 0.0) for kind in ("push", "pull") for n, share in sizes),
        ("push", 64, 1.0, 1, 0.5), ("push", 64, 1.0, 1, 0.1), ("push", 12, 1.0, 2, 0.0),
        ("pull", 24, 1.0, 1, 0.3), ("push_pull", 20, 1.0, 1, 0.0),
    ):  # fmt: skip
        model = proposals(
            n, 225, 1.0,
            dissemination={"kind": kind, "fanout": fanout, "loss": loss},
            consensus={"kind": "supermajority", "share": 1.0, "base": "all", "min_turnout": 0.0,
                       "vote_deadline": 10_000, "committee": 1024},
            campaigns=[attack(start, 1, node_share=share, intensity=20.0) for start in RUMOURS],
        )  # fmt: skip
        which = (
            [kind, f"n={n}"] + [f"p={1 - loss:g}"] * (loss > 0) + [f"{fanout} calls"] * (fanout > 1)
        )
        exact = theory.gossip_rounds(kind, n, fanout=fanout, success=1 - loss)
        yield Point(", ".join(which), exact, model)


def rounds(point: Point, run: Metrics, steps: Steps) -> tuple[Any, ...]:
    """Return the mean of T, and of (T - E[T])^2, over the rumours of a run."""
    starts, step = np.array(RUMOURS), np.arange(len(steps["confirmed"]))
    took = step - starts[np.searchsorted(starts, step, side="right") - 1]
    squares = steps["confirmed"] @ (took - point.exact[0]) ** 2
    return run["decision_steps"], float(squares) / float(steps["confirmed"].sum())


def worms(
    nodes: int, first: int, p: float, starts: Sequence[int], duration: int, **traffic: Any
) -> NetworkConfig:
    worm = {"family": "worm", "spread": "worm", "first_infected": first, "transmission": p}
    campaigns = [worm | {"start": s, "duration": duration, "infectious_steps": 1} for s in starts]
    steps = max(duration, len(set(starts)))
    return network(nodes, steps, 1000.0, traffic={"campaigns": campaigns, **traffic})


def reed_frost() -> Iterator[Point]:
    for n, first, p in ((50, 1, 0.03), (50, 1, 0.05), (20, 1, 0.06), (100, 5, 0.008)):
        chances = theory.new_infections(n, first, p)
        exact = float(chances @ np.arange(n + 1))
        yield Point(outbreak(n, first, p), (exact,), worms(n + first, first, p, [0] * 32, 30))


def reed_frost_zero() -> Iterator[Point]:
    for n, first, p in ((50, 1, 0.03), (50, 1, 0.05), (20, 1, 0.06), (100, 2, 0.008)):
        model = worms(n + first, first, p, range(32), 1)
        yield Point(outbreak(n, first, p), ((1 - p) ** (n * first),), model)


def outbreak(n: int, first: int, p: float) -> str:
    return f"N={n}{f', {first} infective' if first > 1 else ''}, R0={p * n:.3g}"


def large_epidemic() -> Iterator[Point]:
    n = 20_000
    for first, p in ((200, 7.5e-5), (200, 1e-4), (200, 1.5e-4), (1_000, 6e-5)):
        exact = theory.final_share(p * n, first / n)
        model = worms(n, first, p, [0] * 8, 60, warmup_flows=8)
        yield Point(f"i={first / n:.3g}, R0={p * n:.3g}", (exact,), model)


def infected(point: Point, run: Metrics, _: Steps) -> tuple[Any, ...]:
    """Return the mean number of nodes that a worm infects."""
    first = point.model.traffic.campaigns[0].first_infected  # type: ignore[union-attr]
    return (float(run["infected_share"] or 0) * point.model.simulation.nodes - first,)


def chart(
    steps: int, limit: float, shift: float, features: int = 1, **detector: Any
) -> tuple[str, NetworkConfig]:
    """Return parameters and model of 2,000 nodes that each see one flow a step."""
    campaigns = [attack(intensity=shift)] if shift else []
    traffic = {"features": features, "warmup_flows": 8, "campaigns": campaigns}
    model = network(
        2_000, steps, limit, traffic=traffic, detector=detector, signature={"min_support": 2}
    )
    label = [
        f"limit {limit:g}",
        *(f"{k} {v:g}" for k, v in detector.items() if k in ("slack", "weight")),
    ]
    label += [f"{features} features"] * (features > 1) + [
        f"shift {shift:g}" if shift else "in control"
    ]
    return ", ".join(label), model


def shewhart() -> Iterator[Point]:
    for steps, limit, shift, features in (
        (4500, 3.0, 0.0, 1), (600, 3.0, 1.0, 1), (300, 2.0, 0.0, 1), (200, 2.0, 0.5, 1), (300, 2.5, 0.0, 4),
    ):  # fmt: skip
        label, model = chart(steps, limit, shift, features, kind="zscore", aggregate="max")
        yield Point(label, (theory.shewhart_run_length(limit, shift, features),), model)


def cusum() -> Iterator[Point]:
    for steps, limit, slack, shift in (
        (5500, 5.0, 0.5, 0.0), (150, 5.0, 0.5, 1.0), (800, 3.0, 0.5, 0.0), (100, 3.0, 1.0, 1.5), (150, 2.0, 0.25, 0.0),
    ):  # fmt: skip
        label, model = chart(steps, limit, shift, kind="cusum", slack=slack)
        yield Point(label, (theory.cusum_run_length(limit, slack, shift),), model)


def ewma() -> Iterator[Point]:
    for steps, limit, weight, shift in (
        (6000, 2.814, 0.1, 0.0), (150, 2.814, 0.1, 1.0), (900, 2.0, 0.1, 0.0), (180, 2.0, 0.3, 0.5), (300, 2.0, 1.0, 0.0),
    ):  # fmt: skip
        label, model = chart(steps, limit, shift, kind="ewma", weight=weight)
        yield Point(label, (theory.ewma_run_length(limit, weight, shift),), model)


def gaussians(share: float, shift: float, features: int = 1, alarms: float = 0.01) -> NetworkConfig:
    """Return 200 nodes with 100 flows a step, a share of them shifted."""
    campaigns = [attack(intensity=shift) | {"flow_share": share}]
    return network(
        200, 20, -math.log(alarms), flows=100, signature={"min_support": 101},
        traffic={"features": features, "warmup_flows": 8, "campaigns": campaigns},
        detector={"kind": "zscore", "aggregate": "upper_tail"},
    )  # fmt: skip


def auroc() -> Iterator[Point]:
    for d, features in ((1.0, 1), (2.0, 1), (0.5, 1), (3.0, 1), (1.0, 3)):
        label = f"d={d:g}{f', {features} features' if features > 1 else ''}"
        yield Point(label, (theory.gaussian_auroc(d, features),), gaussians(0.5, d, features))


def precision() -> Iterator[Point]:
    for share, shift, alarms in (
        (0.1, 3.607899439585441, 0.01), (0.001, 3.607899439585441, 0.01), (0.01, 3.607899439585441, 0.01), (0.02, 2.0, 0.1),
    ):  # fmt: skip
        recall = float(special.ndtr(shift + special.ndtri(alarms)))
        label = f"base rate {share:g}, recall {recall:.3g}, false alarms {alarms:.3g}"
        exact = theory.precision_at(share, recall, alarms)
        yield Point(label, (exact,), gaussians(share, shift, alarms=alarms))


def right_alarms(_: Point, __: Metrics, steps: Steps) -> tuple[Any, ...]:
    """Return how many of a run's alarms were attacks."""
    true, false = (int(steps[name].sum()) for name in ("honest_tp", "honest_fp"))
    return ((true, true + false),)


def spared(_: Point, __: Metrics, steps: Steps) -> tuple[Any, ...]:
    """Return how many of a run's worms infected no node in their only step."""
    return ((int((steps["infected"] == 0).sum()), len(steps["infected"])),)


def metric(name: str) -> Measure:
    """Return a measurement: a metric of the run."""
    return lambda _, run, __: (run[name],)


TRUE, FALSE = confirmed("true_confirmations"), confirmed("false_confirmations")
RUN_LENGTH = metric("run_length_steps")
LAWS = {
    "condorcet": Law("Condorcet's jury theorem", ("P(right)",), 8, condorcet, TRUE),
    "bft_confirm": Law(
        "Byzantine quorum with silent liars", ("P(confirmed)",), 8, bft_confirm, TRUE
    ),
    "bft_false_confirm": Law(
        "Byzantine quorum with colluding liars", ("P(confirmed)",), 8, bft_false_confirm, FALSE
    ),
    "gossip": Law("Gossip on the complete graph", ("E[T]", "sd[T]"), 40, gossip, rounds),
    "reed_frost": Law("Reed-Frost epidemic", ("E[new]",), 100, reed_frost, infected),
    "reed_frost_zero": Law(
        "Reed-Frost epidemic: no infections", ("P(0)",), 200, reed_frost_zero, spared
    ),
    "large_epidemic": Law(
        "Epidemic in a large network",
        ("share infected",),
        16,
        large_epidemic,
        metric("infected_share"),
    ),
    "shewhart": Law("Run length of a Shewhart chart", ("ARL",), 16, shewhart, RUN_LENGTH),
    "cusum": Law("Run length of a CUSUM chart", ("ARL",), 16, cusum, RUN_LENGTH),
    "ewma": Law("Run length of an EWMA chart", ("ARL",), 16, ewma, RUN_LENGTH),
    "auroc": Law("AUROC of two Gaussians", ("AUROC",), 20, auroc, metric("auroc")),
    "precision": Law("Precision at a base rate", ("precision",), 20, precision, right_alarms),
}


def rows_of(law: Law, points: Sequence[Point] = (), replicates: int | None = None) -> list[Row]:
    """Run a law's points, or some of them, and return measured values beside exact ones.

    All intervals of the law hold at once with the confidence 1 - FALSE_ALARMS (Bonferroni).
    """
    points = points or list(law.points())
    confidence = 1 - FALSE_ALARMS / (len(points) * len(law.quantities))
    rows = []
    for point in points:
        runs = [law.measure(point, *run(point, k)) for k in range(replicates or law.replicates)]
        for quantity, exact, found in zip(
            law.quantities, point.exact, zip(*runs, strict=True), strict=True
        ):
            shown = interval(found, confidence, is_square=quantity.startswith("sd"))
            exact = math.sqrt(exact) if quantity.startswith("sd") else exact
            rows.append(Row(point.parameters, quantity, exact, *shown))
    return rows


def run(point: Point, replicate: int) -> tuple[Metrics, Steps]:
    """Return the summary of a run with seed 1, and its metrics by step."""
    segments = list(simulate(RunSpec("0" * 64, point.model, 1, replicate)))
    rows = np.concatenate([segment.rows["metrics"] for segment in segments])
    summary = segments[-1].metrics
    assert summary is not None
    return summary, {name: rows[name] for name in rows.dtype.names or ()}


def interval(
    found: Sequence[Any], confidence: float, *, is_square: bool
) -> tuple[float, float, float, str]:
    """Return mean, low, high and n: Clopper-Pearson for trials, Student's t for values.

    Means of squares are skewed: their interval is that of their logarithm, and roots are returned.
    """
    if isinstance(found[0], tuple):
        successes, trials = (sum(part) for part in zip(*found, strict=True))
        ci = stats.binomtest(successes, trials).proportion_ci(confidence, "exact")
        return successes / trials, float(ci.low), float(ci.high), f"{trials:,} trials"
    values = np.array([value for value in found if value is not None])
    mean, n = float(values.mean()), len(values)
    half = float(stats.t.ppf((1 + confidence) / 2, n - 1) * stats.sem(values))
    if is_square:
        root, factor = math.sqrt(mean), math.exp(half / mean / 2)
        return root, root / factor, root * factor, f"{n:,} runs"
    return mean, mean - half, mean + half, f"{n:,} runs"
