"""Find the metrics that were asked of an experiment's runs before this command.

For a variable of agents, `max(cash)` could be over the agents or over the steps, so a new experiment
must choose. Release 0.4.0 took it for the agents at the end. An experiment that is continued keeps
that meaning, because its stored numbers have it, and because `resume` cannot change its metrics.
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
    """Return the extremes in the settings that a stored experiment with some of these runs has too.

    Ask before the experiment is written to the ledger. Names cannot tell what it continues, because an
    extension of an unnamed experiment gets a new one.
    """
    wanted = _extremes(config.model_dump(mode="json"))
    found = set[str]()
    if not wanted:
        return frozenset()
    for stored in ledger.experiments():
        common = (wanted - found) & _extremes(stored.config)
        if common and has_any_of(ledger, stored.name, plan.runs.run_keys()):
            found |= common
    return frozenset(found)


def _extremes(config: Mapping[str, Any]) -> set[str]:
    names = (name for own in named_metrics(config).values() for name in own)
    return {name for name in names if "max(" in name or "min(" in name}
