"""What the model collects. The reporters are no lambdas, so that the model can be pickled."""

from __future__ import annotations

import math
from functools import partial
from operator import attrgetter

import mesa
import numpy as np

from .agents import AnomalyAgent
from .ledger import TABLES

COUNTS = (
    *("tp", "fp", "tn", "fn", "honest_tp", "honest_fp", "honest_tn", "honest_fn"),
    *("benign_blocked", "proposals", "supports", "votes_accept", "votes_reject", "votes_abstain"),
    *("confirmed", "rejected", "expired", "true_confirmations", "false_confirmations"),
    *("pending", "messages_sent"),
)
"""Each covers one step."""
RATIOS = {
    "recall": ("honest_tp", ["honest_tp", "honest_fn"]),
    "precision": ("honest_tp", ["honest_tp", "honest_fp"]),
    "benign_blocked_share": ("benign_blocked", ["honest_fp", "honest_tn"]),
}
"""Each is a part of a whole, and covers all steps so far."""


def make_collector() -> mesa.DataCollector:
    """Return a collector with the engine's names for the metrics."""
    return mesa.DataCollector(
        model_reporters={name: partial(_ratio, name) for name in RATIOS}
        | {name: partial(_count, name) for name in COUNTS},
        agent_reporters={name: attrgetter(name) for name in ("is_honest", "reputation", "alarms")}
        | {"signatures": _signatures},
        tables=TABLES,
    )


def count_flows(agent: AnomalyAgent) -> dict[str, int]:
    """Return how many of this step's flows a node judged rightly and wrongly."""
    tn, fp, fn, tp = np.bincount(2 * agent.is_attack + agent.flagged, minlength=4).tolist()
    counts = {"tp": tp, "fp": fp, "tn": tn, "fn": fn}
    if agent.is_honest:
        counts |= {f"honest_{name}": count for name, count in counts.items()}
        counts["benign_blocked"] = int((agent.blocked & ~agent.is_attack).sum())
    return counts


def _count(name: str, model: mesa.Model) -> int:
    return int(model.counts[name])


def _ratio(name: str, model: mesa.Model) -> float:
    part, whole = RATIOS[name]
    total = sum(model.totals[each] for each in whole)
    return float(model.totals[part] / total) if total else math.nan


def _signatures(agent: AnomalyAgent) -> int:
    return len(agent.blacklist)
