"""Find the metrics that earlier commands requested for an experiment's runs.

If `cash` is an agent variable, `max(cash)` could mean the maximum across agents or across steps, so
a new experiment must specify which. In release 0.4.0, it meant the maximum across agents at the
last step. A continued experiment keeps that meaning, because its stored values were computed that
way, and because `resume` cannot change its metrics.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.metrics import named_metrics
from quorumlab.sim_core.ledger.run_queries import has_any_of
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.runs.plan import Plan


def asked_before(ledger: Ledger, config: ExperimentConfig, plan: Plan) -> frozenset[str]:
    """Return the `min` and `max` metrics that were already requested for these runs.

    The metrics come from a stored experiment that has runs in common with this one.

    Call this function before the experiment is written to the ledger. The continued experiment is
    found by its runs and not by name, because extending an unnamed experiment changes the name.
    """
    wanted = _extremes(config.model_dump(mode="json"))
    already_requested = set[str]()
    if not wanted:
        return frozenset()
    for stored in ledger.experiments():
        common = (wanted - already_requested) & _extremes(stored.config)
        if common and has_any_of(ledger, stored.name, plan.runs.run_keys()):
            already_requested |= common
    return frozenset(already_requested)


def _extremes(config: Mapping[str, Any]) -> set[str]:
    names = (name for group in named_metrics(config).values() for name in group)
    return {name for name in names if "max(" in name or "min(" in name}
